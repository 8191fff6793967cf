.PHONY: overlay-check overlay-churn bench-overlay

## make overlay-check   the overlay on three test hosts: subnets, repairs, security, both containerizers and pods; needs root
overlay-check: $(PROGRAMS) $(O)/tests/security/issue
	@$(PROVE) tests/services/network/overlay_run.py

## make overlay-churn   the scenario tasks with an Engine on every host, after which 200 containers must leave nothing behind
overlay-churn: $(PROGRAMS)
	@ONLY=tasks CHURN=200 ENGINES=3 VIPS=1 $(PROVE) tests/services/network/overlay_run.py

## make bench-overlay   throughput across the overlay, against a VXLAN set up by hand; ROUNDS=9 DURATION=3 ENCRYPTED=1
bench-overlay: $(PROGRAMS)
	@$(PROVE) tests/services/network/overlay_bench.py
