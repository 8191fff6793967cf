## make reference-NAME   the scenarios of tests/reference/NAME.py, on the package that make deb has built
reference-%: tests/reference/%.py $(PROGRAMS)
	@$(PROVE) $<
reference-systems: rpm
reference-disasters reference-health: $(O)/jepsen-clock.so

## make bench-idle   CPU time, wake-ups, memory and disk writes of a secure cluster without apps, after make deb; DURATION=120
.PHONY: bench-idle
bench-idle:
	@$(PROVE) tests/bench/idle.py
