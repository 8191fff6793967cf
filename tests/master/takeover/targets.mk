.PHONY: takeover-check bench-takeover
## make takeover-check  a leading master and scheduler die together with the store's leader, or only seem to
takeover-check: $(PROGRAMS)
	@$(PROVE) tests/master/takeover/run.py

## make bench-takeover  seconds from that joint kill -9 until the standbys serve; ROUNDS=5
bench-takeover: $(PROGRAMS)
	@$(PROVE) tests/master/takeover/bench_takeover.py
