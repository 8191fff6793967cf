# Acceptance runs with real servers and the load generator. They take minutes, so make check has none.
.PHONY: accept-fill accept-catchup

# NODES=1000000 FEW=10000 ROUNDS=5 SERVERS=1,3
accept-fill: $(PROGRAMS)
	@$(PROVE) tests/store/accept/fill.py

# WRITES=200000 NODES=20000 ONLY=paused,killed,emptied
accept-catchup: $(PROGRAMS)
	@$(PROVE) tests/store/accept/catchup.py

# Ours and the reference in turn, every row, into build/bench/RESULTS.md and its plots; goes on where it was when cut short.
# ROWS=get,create-64x16 ROUNDS=3 BENCH_MINUTES=28 HEAP=2g FRESH=1; ROWS=? lists them
.PHONY: bench-store
bench-store: $(PROGRAMS)
	@tests/lib/deps
	@$(PROVE) tests/bench/bench.py

## make bench-mixes   records the requests of Kafka, Solr and Curator, for the rows of make bench
.PHONY: bench-mixes
bench-mixes: $(PROGRAMS)
	@$(PROVE) tests/bench/mixes.py

## make bench-growth   commands and routes on a usual input and on ten times that; PARTS=znodes,apps
.PHONY: bench-growth
bench-growth: $(PROGRAMS)
	@$(PROVE) tests/bench/growth.py

## make bench-released   the rows of make bench beside the released version; fails if one is worse; ROUNDS=5
.PHONY: bench-released
bench-released: $(PROGRAMS)
	@ROUNDS=$(or $(ROUNDS),5) $(PROVE) tests/bench/released.py

# Our servers alone, with much in them, into build/bench/RESULTS.md: tree children herd values memory snapshots, about 12 minutes.
# PARTS=tree,herd NODES=10000000 CHILDREN=1000000 SESSIONS=10000 MEMORY_NODES=3000000 SPREAD_NODES=1000000 LARGE_MS=6000
.PHONY: bench-large
bench-large: $(PROGRAMS)
	@tests/lib/deps
	@$(PROVE) tests/bench/large.py

## make bench-large-beside   random sets, a fetch of the state and a list of a million children, beside ZooKeeper
.PHONY: bench-large-beside
bench-large-beside: $(PROGRAMS)
	@$(PROVE) tests/bench/large_beside.py

# Instructions for each operation beside those recorded. ROWS=get PROFILE=30; RECORD=1 records
.PHONY: bench-guard
bench-guard: $(PROGRAMS)
	@$(PROVE) tests/bench/guard.py

## make bench-profile   where the store's servers spend their CPU time, into build/bench/RESULTS.md; needs perf
.PHONY: bench-profile
bench-profile: $(PROGRAMS)
	@$(PROVE) tests/bench/cpu_profile.py

# A few rows of these in a moment. ROWS=create,get SHAPES=1x1,64x16 TIME=1s ROUNDS=3
.PHONY: bench-quick
bench-quick: $(PROGRAMS)
	@$(PROVE) tests/store/accept/quick.py
