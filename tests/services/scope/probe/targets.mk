.PHONY: probe-check probe-churn

## make probe-check   the map's probe, controls and plugins, with a Docker Engine on a test host; ONLY=report,control,plugin
probe-check: $(PROGRAMS) $(O)/tests/security/issue
	@$(PROVE) tests/services/scope/probe/run.py

## make probe-churn   the probe's memory and descriptors after CONTAINERS=10000 have come and gone, and a cut network
probe-churn: $(PROGRAMS)
	@$(PROVE) tests/services/scope/probe/churn.py
