# Alert rules for Prometheus, on the /metrics of `zk-migrate serve`. Name this file under rule_files.
groups:
  - name: zk-migrate
    rules:
      - alert: MigrationSyncLagHigh
        expr: zk_sync_lag_milliseconds > zk_sync_lag_threshold_milliseconds and migration_phase_current < 6
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The target of {{ $labels.migration_id }} is {{ $value }} ms behind."
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#migrationsynclaghigh'
      - alert: MigrationSyncStalled
        expr: zk_sync_operations_pending > 0 and increase(zk_sync_znodes_synced_total[5m]) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Changes wait in {{ $labels.migration_id }}, and none is copied. See zk-migrate sync status."
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#migrationsyncstalled'
      - alert: MigrationConflicts
        expr: increase(zk_sync_conflicts_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Both sides of {{ $labels.migration_id }} changed the same znodes. See zk-migrate sync conflicts."
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#migrationconflicts'
      - alert: MigrationPhaseFailed
        expr: migration_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "A phase of {{ $labels.migration_id }} has failed or timed out. See zk-migrate status."
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#migrationphasefailed'
      - alert: MigrationAlarm
        expr: migration_alarms > 0
        labels: {severity: critical}
        annotations:
          summary: "The two trees of {{ $labels.migration_id }} have diverged. See zk-migrate status."
          runbook_url: '{{ or $externalLabels.runbook "file:///usr/share/doc/paddock/docs/reference/runbook.md" }}#migrationalarm'
