## make node-check   seeds, joining, updates and the node's API, in folders on loopback; ONLY=waiting,flash
.PHONY: node-check
node-check: $(PROGRAMS)
	@$(PROVE) tests/image/node/run.py

## make node-upgrade-check   paddock cluster update from the last release and back waits for the apps after each node
.PHONY: node-upgrade-check
node-upgrade-check: $(PROGRAMS)
	@$(PROVE) tests/image/node/upgrade.py

## make placement-check   DNS on every node of an open cluster, and the balancer on public nodes or on all workers
.PHONY: placement-check
placement-check: $(PROGRAMS)
	@$(PROVE) tests/image/node/placement.py

## make image-try    paddock image try without root, and settings that go back on a booted node; ONLY=one,three
.PHONY: image-try
image-try: image-staged
	@$(PROVE) tests/image/trying.py
