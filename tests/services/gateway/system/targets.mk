## make dcos-check   DC/OS's routes for logs, metrics, health and diagnostics, and the recorded requests of the dcos program
## make dcos-cli-check DCOS=PROGRAM PLUGIN=ZIP   the real dcos program, which you build from its public source
.PHONY: dcos-check dcos-cli-check
dcos-check: $(SECURE_LAB)
	@$(PROVE) tests/services/gateway/system/run.py
dcos-cli-check: $(SECURE_LAB)
	@DCOS=$(abspath $(DCOS)) PLUGIN=$(abspath $(PLUGIN)) $(PROVE) tests/services/gateway/system/commands.py
