## make discovery-check   names and load balancing, with real DNS clients, HAProxy and etcd; ONLY=dns,lb-labels
.PHONY: discovery-check
discovery-check: $(PROGRAMS) $(O)/jepsen-clock.so
	@$(PROVE) tests/services/discovery/run.py

## make certificates-check   the balancer's certificates from secrets and from Pebble, an ACME server; ONLY=from-secrets
.PHONY: certificates-check
certificates-check: $(PROGRAMS)
	@$(PROVE) tests/services/discovery/certificates.py

## make discovery-servers   the balancer with Consul, and with a gRPC client and server; ONLY=real-grpc
.PHONY: discovery-servers
discovery-servers: $(PROGRAMS)
	@$(PROVE) tests/services/discovery/servers.py

## make oldest-haproxy-check   the balancer with the HAProxy of Debian 11; ONLY=lb-labels
.PHONY: oldest-haproxy-check
oldest-haproxy-check: $(PROGRAMS) $(O)/jepsen-clock.so
	@$(PROVE) tests/services/discovery/oldest.py

## make feeds-check   balancers and nodes follow schedulers of this version and of the last release; ONLY=released
.PHONY: feeds-check
feeds-check: $(PROGRAMS) $(O)/tests/security/issue
	@$(PROVE) tests/services/discovery/feeds.py
