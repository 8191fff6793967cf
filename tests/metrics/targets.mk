.PHONY: metrics-check bench-scrape

## make metrics-check   Prometheus discovers and scrapes a secure cluster; promtool; the required names; ONLY=tasks
metrics-check: $(PROGRAMS) $(O)/tests/security/issue
	@$(PROVE) tests/metrics/run.py

## make bench-scrape   the time of a scrape of one agent; TASKS=1000
bench-scrape: $(PROGRAMS)
	@$(PROVE) tests/metrics/bench_scrape.py
