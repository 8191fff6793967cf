.PHONY: logs-check logs-outage logs-packaged logs-servers bench-logs

## make logs-check   forwarding to rsyslog and by HTTP, retention, compression and search; ONLY=syslog,search
logs-check: $(PROGRAMS)
	@$(PROVE) tests/services/logs/run.py

## make logs-outage   the scenario of logs-check in which rsyslog is down and the agent is killed, for a whole minute
logs-outage: $(PROGRAMS)
	@ONLY=syslog-outage OUTAGE_SECONDS=60 $(PROVE) tests/services/logs/run.py

## make logs-packaged   forwarding on a machine under systemd with the package: the unit, its rights, and the real journal
logs-packaged: $(if $(PACKAGE),,deb)
	@$(PROVE) tests/services/logs/under_systemd.py

## make logs-servers   forwarding to syslog-ng, to rsyslog by RELP behind a proxy, and to OpenSearch; ONLY=relp
logs-servers: $(PROGRAMS)
	@$(PROVE) tests/services/logs/servers.py

## make bench-logs   lines a second that one agent's forwarder delivers in each format; LINES_PER_SECOND=50000 DURATION=10 TASKS=4
bench-logs: $(PROGRAMS)
	@$(PROVE) tests/services/logs/bench.py
