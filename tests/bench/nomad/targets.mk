## make bench-nomad   starts, deployments, failures and idle cost beside Nomad; ROUNDS=3, SIDES=paddock, MODES=secure, ROWS=frozen
.PHONY: bench-nomad
bench-nomad: $(PROGRAMS)
	@$(PROVE) tests/bench/nomad/run.py
