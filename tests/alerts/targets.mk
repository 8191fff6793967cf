.PHONY: alerts-check
## make alerts-check   the dashboards' queries and the alert rules, on Prometheus and Alertmanager; ONLY=every
alerts-check: $(PROGRAMS) $(O)/tests/security/issue
	@O=$(O) PYTHONPATH=$(CURDIR)/tests:$(CURDIR)/tests/migrate PYTHONDONTWRITEBYTECODE=1 $(PYTHON) tests/alerts/run.py
