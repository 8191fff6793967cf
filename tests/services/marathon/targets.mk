$(O)/marathon-clients/package-lock.json: $(wildcard tests/services/marathon/package*.json)
	@mkdir -p $(@D) && cp $^ $(@D) && npm ci --prefix $(@D) --no-audit --no-fund --ignore-scripts --loglevel=error

.PHONY: marathon-check
## make marathon-check   services and jobs on a real cluster: clients, examples, rollouts, fail-over; ONLY=client
marathon-check: programs $(O)/marathon-clients/package-lock.json
	@$(PROVE) tests/services/marathon/run.py

.PHONY: marathon-java-check
## make marathon-java-check   the Java marathon-client from Maven's repository, through the gateway of a secure cluster
marathon-java-check: programs
	@$(PROVE) tests/services/marathon/java_client.py

.PHONY: application-check
## make application-check   config files, names, published ports and volumes with real images under paddock up; needs root
application-check: programs
	@$(PROVE) tests/services/marathon/application.py

.PHONY: bench-marathon
## make bench-marathon   launches, an update, a listing, memory and takeover on simulated agents; PERCENT=10
bench-marathon: programs $(O)/tests/master/swarm/swarm
	@$(PROVE) tests/services/marathon/bench_marathon.py

.PHONY: autoscale-check
## make autoscale-check   apps of a secure cluster follow a real load, by cpu and by requests
autoscale-check: programs
	@$(PROVE) tests/services/marathon/autoscaling.py

.PHONY: sim-members members-check
## make sim-members   the budget for planned stops under random operations and faults; SEEDS=1000, or SEED=7 for one history
sim-members: $(O)/tests/services/marathon/test_member_sim
	@$<

## make members-check   a numbered app with real daemons: updates, shrinking, drains, moves and replacements; needs root
members-check: programs
	@$(PROVE) tests/services/marathon/members.py
