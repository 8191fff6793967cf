.PHONY: libmesos-check bench-libmesos
## make libmesos-check   Mesos's jar on libmesos.so, under -Xcheck:jni; ONLY=state, LOADER=system, MESOS_JAR=class:path
libmesos-check: $(PROGRAMS) libmesos
	@$(PROVE) tests/mesosproto/libmesos/run.py

## make bench-libmesos   status updates a second to a Java scheduler, and its memory; UPDATES=1000000
bench-libmesos: $(PROGRAMS) libmesos
	@$(PROVE) tests/mesosproto/libmesos/bench.py
