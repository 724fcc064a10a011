# Each alert of Ark has to fire for the job called bad, and none for the other.
# For: promtool test rules
rule_files: [../../chart/ark/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: ArkSilent
    interval: 1m
    input_series:
      - {series: 'ark_ready{job="bad"}', values: 1x4 stale _x90}
      - {series: 'ark_ready{job="good"}', values: 1x95}
    promql_expr_test:
      - {expr: &firing 'count by (alertname, job) (ALERTS{alertstate="firing"})', eval_time: 90m, exp_samples: [{labels: '{alertname="ArkSilent", job="bad"}', value: 1}]}

  - name: ArkUnhealthy
    interval: 1m
    input_series:
      - {series: 'ark_findings{job="bad", level="error", kind="metadata_server"}', values: 1x95}
      - {series: 'ark_findings{job="good", level="warning", kind="trash"}', values: 1x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkUnhealthy", job="bad"}', value: 1}]}

  - name: ArkImpaired
    interval: 1m
    input_series:
      - {series: 'ark_findings{job="bad", level="warning", kind="slow_disk"}', values: 1x95}
      - {series: 'ark_findings{job="good", level="warning", kind="slow_disk"}', values: _x84 1x2 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkImpaired", job="bad"}', value: 1}]}

  - name: ArkUpgradeUnfinished
    interval: 1m
    input_series:
      - {series: 'ark_upgrade_waiting_servers{job="bad"}', values: 1x95}
      - {series: 'ark_upgrade_waiting_servers{job="good"}', values: 0x60 1x34}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkUpgradeUnfinished", job="bad"}', value: 1}]}

  - name: ArkNoLeader
    interval: 1m
    input_series:
      - {series: 'ark_metadata_leader{job="bad"}', values: 0x95}
      - {series: 'ark_metadata_leader{job="good"}', values: 1x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkNoLeader", job="bad"}', value: 1}]}

  - name: ArkDataUnavailable
    interval: 1m
    input_series:
      - {series: 'ark_chains_unavailable{job="bad"}', values: 2x95}
      - {series: 'ark_chains_unavailable{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDataUnavailable", job="bad"}', value: 1}]}

  - name: ArkDataReadOnly
    interval: 1m
    input_series:
      - {series: 'ark_chains_read_only{job="bad"}', values: 2x95}
      - {series: 'ark_chains_read_only{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDataReadOnly", job="bad"}', value: 1}]}

  - name: ArkFilesDamaged
    interval: 1m
    input_series:
      - {series: 'ark_damaged_files{job="bad"}', values: 1x95}
      - {series: 'ark_damaged_files{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkFilesDamaged", job="bad"}', value: 1}]}

  - name: ArkDataDegraded
    interval: 1m
    input_series:
      - {series: 'ark_chains_degraded{job="bad"}', values: 8x95}
      - {series: 'ark_chains_degraded{job="good"}', values: 0x85 8x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDataDegraded", job="bad"}', value: 1}]}

  - name: ArkServerDown
    interval: 1m
    input_series:
      - {series: 'ark_server_up{job="bad"}', values: 0x95}
      - {series: 'ark_server_up{job="good"}', values: 1x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkServerDown", job="bad"}', value: 1}]}

  - name: ArkMassOutage
    interval: 1m
    input_series:
      - {series: 'ark_chains_blocked{job="bad", cause="mass_outage"}', values: 9x95}
      - {series: 'ark_chains_blocked{job="good", cause="mass_outage"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkMassOutage", job="bad"}', value: 1}]}

  - name: ArkMovesBlocked
    interval: 1m
    input_series:
      - {series: 'ark_chains_blocked{job="bad", cause="no_space"}', values: 9x95}
      - {series: 'ark_chains_blocked{job="good", cause="maintenance"}', values: 9x95}
      - {series: 'ark_chains_blocked{job="good", cause="degraded"}', values: 0x85 9x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkMovesBlocked", job="bad"}', value: 1}]}

  - name: ArkDiskFailed
    interval: 1m
    input_series:
      - {series: 'ark_disk_up{job="bad"}', values: 0x95}
      - {series: 'ark_disk_up{job="good"}', values: 1x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDiskFailed", job="bad"}', value: 1}]}

  - name: ArkDiskRefilling
    interval: 1m
    input_series:
      - {series: 'ark_disk_refilling{job="bad"}', values: 1x95}
      - {series: 'ark_disk_refilling{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDiskRefilling", job="bad"}', value: 1}]}

  - name: ArkDiskCorrupting
    interval: 1m
    input_series:
      - {series: 'ark_disk_corruptions_total{job="bad"}', values: 0x70 1x24}
      - {series: 'ark_disk_corruptions_total{job="good"}', values: 3x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDiskCorrupting", job="bad"}', value: 1}]}

  - name: ArkDiskFilling
    interval: 1m
    input_series:
      - {series: 'ark_disk_free_bytes{job="bad"}', values: 5x95}
      - {series: 'ark_disk_free_bytes{job="good"}', values: 50x95}
      - {series: 'ark_disk_stored_bytes{job="bad"}', values: 95x95}
      - {series: 'ark_disk_stored_bytes{job="good"}', values: 50x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkDiskFilling", job="bad"}', value: 1}]}

  - name: ArkScrubOverdue
    interval: 1m
    input_series:
      - {series: 'ark_disk_last_scrub_timestamp_seconds{job="bad"}', values: -3000000x95}
      - {series: 'ark_disk_last_scrub_timestamp_seconds{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkScrubOverdue", job="bad"}', value: 1}]}

  - name: ArkOrphansQuarantined
    interval: 1m
    input_series:
      - {series: 'ark_orphaned_bytes{job="bad"}', values: 9x95}
      - {series: 'ark_orphaned_bytes{job="good"}', values: 0x95}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: [{labels: '{alertname="ArkOrphansQuarantined", job="bad"}', value: 1}]}

  - name: ArkCertificateExpiring # one certificate on two ports, 14 days and 5 minutes before its end
    interval: 1m
    input_series:
      - {series: 'ark_tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="certificate", subject="CN=a", use="clients"}', values: 1209900x10}
      - {series: 'ark_tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="certificate", subject="CN=a", use="members"}', values: 1209900x10}
      - {series: 'ark_tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="ca", subject="CN=CA", use="members"}', values: 9000000x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="ArkCertificateExpiring", job="bad"}', value: 1}]}
    alert_rule_test:
      - alertname: ArkCertificateExpiring
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: bad, instance: a, kind: certificate, subject: CN=a, severity: warning}
            exp_annotations:
              summary: The certificate CN=a on a expires in 13d 23h 59m 0s.
              description: 'Renew it, or remove a CA that is no longer needed; the server reloads the file by itself. "gopherwood ark status" names the file.'

  - name: ArkCertificateExpiryImminent # it replaces the warning, and lasts beyond the end
    interval: 1m
    input_series:
      - {series: 'ark_tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="ca", subject="CN=CA"}', values: 173100x7 60x4 9000000x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="ArkCertificateExpiring", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="ArkCertificateExpiryImminent", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 15m}
    alert_rule_test:
      - alertname: ArkCertificateExpiryImminent
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: bad, instance: a, kind: ca, subject: CN=CA, severity: critical}
            exp_annotations:
              summary: The certificate CN=CA on a has expired, or will within 2 days.
              description: 'New connections that depend on it fail once it has expired. Renew it, or remove a CA that is no longer needed.'
