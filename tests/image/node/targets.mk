## make node-check   seeds, joining, updates and the node's API, in folders on loopback; ONLY=waiting,flash
.PHONY: node-check
node-check: $(PROGRAMS)
	@$(PROVE) tests/image/node/run.py

## make placement-check   DNS on every node of an open cluster, and the balancer on public nodes or on all workers
.PHONY: placement-check
placement-check: $(PROGRAMS)
	@$(PROVE) tests/image/node/placement.py
