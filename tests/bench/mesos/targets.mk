## make bench-mesos   launches, short tasks, /state and memory beside Apache Mesos; MESOS=DIR, ONLY=launch
.PHONY: bench-mesos
bench-mesos: $(addprefix $(O)/paddock-,store master agent executor fetcher container)
	@$(PROVE) tests/bench/mesos/run.py
