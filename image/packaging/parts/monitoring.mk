# The configuration for Prometheus and Alertmanager, and Grafana's dashboards.
USER_FILES += $(sort $(wildcard examples/monitoring/*.yml examples/monitoring/dashboards/*.json))
