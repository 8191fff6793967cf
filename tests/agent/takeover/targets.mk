.PHONY: agent-takeover-check agent-takeover-mesos-check

## make agent-takeover-check   our agent on work directories like those of Mesos, with played executors; ONLY=refusals
agent-takeover-check: $(addprefix $(O)/paddock-,store master agent executor fetcher container) $(O)/tests/security/issue
	@$(PROVE) tests/agent/takeover/run.py

## make agent-takeover-mesos-check MESOS=DIR   takes over from the real mesos-agent in DIR and goes back, as root; ONLY=posix
agent-takeover-mesos-check: programs
	@MESOS='$(MESOS)' $(PROVE) tests/agent/takeover/real.py
