.PHONY: takeover-check takeover-mesos-check

## make takeover-check   our agent on work directories like those of Mesos, with played executors; ONLY=refusals
takeover-check: $(addprefix $(O)/paddock-,store master agent executor fetcher container)
	@$(PROVE) tests/agent/takeover/run.py

## make takeover-mesos-check MESOS=DIR   takes over from the real mesos-agent in DIR and goes back, as root; ONLY=posix
takeover-mesos-check: programs
	@MESOS='$(MESOS)' $(PROVE) tests/agent/takeover/real.py
