# Rules for Prometheus that escalate a critical alert which has fired without a break. alertmanager.yml routes them.
groups:
  - name: paddock-escalation
    rules:
      - alert: StillCritical
        expr: |
          count by (job, cause) (label_replace(ALERTS{severity="critical", alertstate="firing"}, "cause", "$1", "alertname", "(.*)"))
        for: 15m
        labels: {escalate_to: lead}
        annotations: &annotations
          summary: '{{ $labels.cause }} is still firing.'
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#{{ $labels.cause | toLower }}'
      - alert: StillCritical
        # Prometheus reads a YAML alias here as the name of a metric, so the expression is repeated.
        expr: |
          count by (job, cause) (label_replace(ALERTS{severity="critical", alertstate="firing"}, "cause", "$1", "alertname", "(.*)"))
        for: 30m
        labels: {escalate_to: director}
        annotations: *annotations
