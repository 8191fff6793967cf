.PHONY: scope-cluster-check

## make scope-cluster-check   the map of `paddock up`: a broken link, the past, saved views, controls of tasks; ONLY=moved-port
scope-cluster-check: $(PROGRAMS)
	@$(PROVE) tests/services/scope/cluster/run.py
