# Checks that this machine can run test machines, and builds their Debian once. It needs the package of make deb.
.PHONY: machine-programs
machine-programs:
	@$(PROVE) -m lab.machines
$(patsubst tests/reference/%.py,reference-%,$(wildcard tests/reference/*.py)) packaged-check logs-packaged \
	store-machines-check migrate-secure-check jepsen-cluster jepsen-cluster-mutants jepsen-cluster-growth \
	jepsen-cluster-busy: machine-programs
