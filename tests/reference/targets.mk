## make reference-NAME   the scenarios of tests/reference/NAME.py, on the package that make deb has built
reference-%: tests/reference/%.py $(PROGRAMS)
	@$(PROVE) $<
reference-systems: rpm
reference-disasters reference-health: $(O)/jepsen-clock.so

## make bench-idle   CPU time, wake-ups, memory and disk writes of a secure cluster without apps, after make deb; DURATION=120
.PHONY: bench-idle
bench-idle:
	@$(PROVE) tests/bench/idle.py

## make bench-headline   the README's figures, on three machines that paddock cluster init has set up, after make deb; ROUNDS=3
.PHONY: bench-headline
bench-headline:
	@$(PROVE) tests/bench/nomad/headline.py

## make bench-fleet  a control machine's CPU time with simulated workers, after make deb; SIZES=500,2000 ONLY=released
.PHONY: bench-fleet
bench-fleet: $(O)/tests/reference/fleet
	@$(PROVE) tests/bench/bench_fleet.py
reference-scale: $(O)/tests/reference/fleet
$(O)/tests/reference/fleet: $(wildcard tests/reference/fleet/*)
	@cd tests/reference/fleet && go build -buildvcs=false -o $(abspath $@)

## make reference-pairs  every workload through every operation, after make deb; WORKLOADS=app,redis OPERATIONS=scale,move
## make reference-pairs-short pairs-check  a few of those pairs on two machines; the tables and the rule without a cluster
## make reference-members  the logins of kafka and cassandra, and a first member that is alone
.PHONY: reference-pairs reference-pairs-short pairs-check reference-members
reference-members:
	@$(PROVE) tests/reference/pairs/members.py
reference-pairs:
	@$(PROVE) tests/reference/pairs/run.py
reference-pairs-short:
	@$(PROVE) tests/reference/pairs/run.py short
pairs-check:
	@$(PROVE) tests/reference/pairs/tables.py
