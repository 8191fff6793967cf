# make jepsen TIME=s [WORKLOAD= NEMESIS= SERVERS= SEED= PAIRS=short J= TLS=1 PEER=1]: real servers under real faults.
$(O)/jepsen-clock.so: jepsen/clock_shim_io.c
	@$(SAY) "  LD   $@" && $(CC) $(CPPFLAGS) -std=c17 -O2 -fPIC -shared $(WARN) -o $@ $<
.PHONY: jepsen
jepsen: $(PROGRAMS) $(O)/jepsen-clock.so
	@$(PROVE) jepsen/run

## make false-alarms-check   200 short runs of paddock consistency, a tenth with power cuts; RUNS=n
## make porcupine-check   Porcupine judges the registers' histories under kills and pauses; needs Go
## make store-faults-check   packaged machines: --hard-faults, a hung disk and a full disk
.PHONY: false-alarms-check porcupine-check store-faults-check
store-faults-check: $(PROGRAMS) $(if $(PACKAGE),,deb)
	@$(PROVE) tests/store/owners/bad_day.py
false-alarms-check: $(PROGRAMS)
	@$(PROVE) tests/store/owners/false_alarms.py
porcupine-check: $(PROGRAMS)
	@$(PROVE) tests/store/owners/linearizable.py

## make jepsen-cluster   the reference cluster under faults, after make deb; SEED=1-20, TIME=180, SCHEDULE='10:power:m1:45'
.PHONY: jepsen-cluster
jepsen-cluster: $(PROGRAMS) $(O)/jepsen-clock.so
	@$(PROVE) jepsen/cluster/run.py

## make jepsen-cluster-check   the checker on made-up histories, and one fixed schedule
FIXED_SCHEDULE := 5:disk:m4:60 12:deploy:m1:0 62:kill:m2:0:lb 65:secret:m1:0 70:partition:m1:50:isolated \
	75:clock:m3:20:28800 80:update:m1:0 125:power:m4:30
.PHONY: jepsen-cluster-check
jepsen-cluster-check:
	@$(PROVE) tests/jepsen/cluster_rules.py
	@$(MAKE) --no-print-directory jepsen-cluster SCHEDULE='$(FIXED_SCHEDULE)'

## make jepsen-cluster-mutants   each rule of the checker catches a planted defect; M=name, CONTROL=1 without the defects
.PHONY: jepsen-cluster-mutants
jepsen-cluster-mutants: $(PROGRAMS) $(MODULES:%=$(O)/lib%.a)
	@$(MAKE) --no-print-directory MUTANTS=1 O=build/mutants UNMUTATED=$(O) $(PROGRAMS:$(O)/%=build/mutants/%) build/mutants/jepsen-clock.so
	@FRESH=1 $(subst O=$(O),O=build/mutants,$(PROVE)) jepsen/cluster/mutants.py

## make jepsen-cluster-growth   memory, descriptors, disk and znodes level off under deployments and crashes; TIME=3600
## make jepsen-cluster-busy   a busy loop on each core changes no leader and ends no task; TIME=600
.PHONY: jepsen-cluster-growth jepsen-cluster-busy
jepsen-cluster-growth jepsen-cluster-busy: jepsen-cluster-%: $(PROGRAMS)
	@$(PROVE) jepsen/cluster/$*.py
