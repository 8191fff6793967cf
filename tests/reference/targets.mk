## make reference-NAME   the scenarios of tests/reference/NAME.py, on the package that make deb has built
reference-%: tests/reference/%.py $(PROGRAMS)
	@$(PROVE) $<
reference-disasters: $(O)/jepsen-clock.so
