## make discovery-check   names and load balancing, with real DNS clients, HAProxy and etcd; ONLY=dns,lb-labels
.PHONY: discovery-check
discovery-check: $(PROGRAMS)
	@$(PROVE) tests/services/discovery/run.py

## make certificates-check   the balancer's certificates from secrets and from Pebble, an ACME server; ONLY=from-secrets
.PHONY: certificates-check
certificates-check: $(PROGRAMS)
	@$(PROVE) tests/services/discovery/certificates.py
