## make ci-check      .ci/run itself: its verdict, the record of the long tier, and repeated steps
.PHONY: ci-check
ci-check: $(PROGRAMS)
	@$(PROVE) tests/ci/run.py
