.PHONY: takeover-check bench-takeover succession-check
## make takeover-check  a leading master and scheduler die together with the store's leader, or only seem to
takeover-check: $(PROGRAMS)
	@$(PROVE) tests/master/takeover/run.py

## make bench-takeover  seconds from that joint kill -9 until the standbys serve; ROUNDS=5
bench-takeover: $(PROGRAMS)
	@$(PROVE) tests/master/takeover/bench_takeover.py

## make succession-check  MESOS=DIR: our masters copy the registry of a real Apache Mesos master, and take over
succession-check: $(PROGRAMS)
	@MESOS=$(MESOS) $(PROVE) tests/master/takeover/real_mesos.py
