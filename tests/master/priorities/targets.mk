## make priorities-check  priorities and eviction with real daemons; OLD=FOLDER takes the agents from another build
.PHONY: priorities-check
priorities-check: $(PROGRAMS)
	@$(PROVE) tests/master/priorities/run.py
