# Each alert of the chart's files/alerts.yaml: a job or server called bad, for which it has to fire, and others for which none may.
# For: promtool test rules
rule_files: [../../chart/gopherwood/files/alerts.yaml]
evaluation_interval: 15s
tests:
  - name: GopherwoodSilent
    interval: 15s
    input_series:
      - {series: 'quorum_size{job="bad", instance="a"}', values: 1x20 stale _x39}
      - {series: 'quorum_size{job="half", instance="a"}', values: 1x20 stale _x39}
      - {series: 'quorum_size{job="half", instance="b"}', values: 1x60}
    promql_expr_test:
      - {expr: &firing 'count by (alertname, job, instance) (ALERTS{alertstate="firing"})', eval_time: 5m}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="GopherwoodSilent", job="bad"}', value: 1}]}

  - name: GopherwoodNoLeader
    interval: 15s
    input_series:
      - {series: 'quorum_size{job="bad", instance="a"}', values: 3x60}
      - {series: 'leader_uptime{job="bad", instance="b"}', values: 1x20 stale _x39}
      - {series: 'quorum_size{job="elects", instance="a"}', values: 3x60}
      - {series: 'leader_uptime{job="elects", instance="b"}', values: 1x35 stale _x2 1x20}
      - {series: 'quorum_size{job="alone", instance="a"}', values: 1x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - {expr: *firing, eval_time: 9m45s, exp_samples: [{labels: '{alertname="GopherwoodNoLeader", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="GopherwoodNoLeader", job="bad"}', value: 1}]}

  - name: GopherwoodServerMissing
    interval: 15s
    input_series:
      - {series: 'quorum_size{job="bad", instance="a"}', values: 3x60}
      - {series: 'leader_uptime{job="bad", instance="a"}', values: 1x60}
      - {series: 'synced_followers{job="bad", instance="a"}', values: 2x10 1x50}
      - {series: 'quorum_size{job="restarted", instance="a"}', values: 3x60}
      - {series: 'leader_uptime{job="restarted", instance="a"}', values: 1x60}
      - {series: 'synced_followers{job="restarted", instance="a"}', values: 2x10 1x10 2x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - {expr: *firing, eval_time: 9m, exp_samples: [{labels: '{alertname="GopherwoodServerMissing", job="bad"}', value: 1}]}

  - name: GopherwoodServerListDiffers
    interval: 1m
    input_series:
      - {series: 'server_list_differences{job="bad", instance="a"}', values: 2x40}
      - {series: 'server_list_differences{job="bad", instance="b"}', values: 0x40}
      - {series: 'server_list_differences{job="resized", instance="a"}', values: 0x15 2x20 0x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m}
      - {expr: *firing, eval_time: 35m, exp_samples: [{labels: '{alertname="GopherwoodServerListDiffers", job="bad"}', value: 1}]}

  - name: GopherwoodLeaderChanges
    interval: 15s
    input_series:
      - {series: 'raft_term{job="bad", instance="a"}', values: 7x20 8+1x10 18x60}
      - {series: 'raft_term{job="upgraded", instance="a"}', values: 7x20 8+1x4 12x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="GopherwoodLeaderChanges", job="bad"}', value: 1}]}

  - name: GopherwoodStateDisputed
    interval: 15s
    input_series:
      - {series: 'raft_state_disputed{job="j", instance="bad"}', values: 0x20 1x20 0x20}
      - {series: 'raft_state_disputed{job="j", instance="b"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodStateDisputed", job="j", instance="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodDiskFull
    interval: 15s
    input_series:
      - {series: 'disk_full{job="j", instance="bad"}', values: 0x20 1x20 0x20}
      - {series: 'disk_full{job="j", instance="b"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodDiskFull", job="j", instance="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodDiskSlow # 300 and 30 ms for each of 15 syncs in 15 s; and no syncs at all
    interval: 15s
    input_series:
      - {series: 'fsynctime_sum{job="j", instance="bad"}', values: 0+4500x60}
      - {series: 'fsynctime_count{job="j", instance="bad"}', values: 0+15x60}
      - {series: 'fsynctime_sum{job="j", instance="busy"}', values: 0+450x60}
      - {series: 'fsynctime_count{job="j", instance="busy"}', values: 0+15x60}
      - {series: 'fsynctime_sum{job="j", instance="idle"}', values: 9000x60}
      - {series: 'fsynctime_count{job="j", instance="idle"}', values: 9x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="GopherwoodDiskSlow", job="j", instance="bad"}', value: 1}]}

  - name: GopherwoodDiskStalled
    interval: 15s
    input_series:
      - {series: 'raft_disk_latency_ms{job="bad", instance="a"}', values: 2x10 5000+15000x30}
      - {series: 'raft_disk_latency_ms{job="brief", instance="a"}', values: 2x18 13000 13000 2x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="GopherwoodDiskStalled", job="bad", instance="a"}', value: 1}]}

  - name: GopherwoodWritesStalled
    interval: 15s
    input_series:
      - {series: 'raft_commit_wait_ms{job="bad", instance="a"}', values: 0x10 5000+15000x30}
      - {series: 'raft_commit_wait_ms{job="brief", instance="a"}', values: 4000x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="GopherwoodWritesStalled", job="bad"}', value: 1}]}

  - name: GopherwoodLinkSlow
    interval: 15s
    input_series:
      - {series: 'raft_round_trip_ms{job="bad", instance="a", key="2"}', values: 300x60}
      - {series: 'raft_round_trip_ms{job="brief", instance="a", key="2"}', values: 1x20 900x10 80x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m}
      - {expr: *firing, eval_time: 7m, exp_samples: [{labels: '{alertname="GopherwoodLinkSlow", job="bad", instance="a"}', value: 1}]}

  - name: GopherwoodClockWrong
    interval: 15s
    input_series:
      - {series: 'raft_clock_offset_ms{job="bad", instance="a"}', values: -28800000x60}
      - {series: 'raft_clock_offset_ms{job="brief", instance="a"}', values: 28800000x8 0x52}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m}
      - {expr: *firing, eval_time: 7m, exp_samples: [{labels: '{alertname="GopherwoodClockWrong", job="bad", instance="a"}', value: 1}]}

  - name: GopherwoodRequestsSlow # 5 of 100 requests take 1 to 2.5 s, or 5 of 1,000
    interval: 15s
    input_series:
      - {series: 'op_latency_seconds_bucket{job="j", instance="bad", op="create", le="1"}', values: 0+95x60}
      - {series: 'op_latency_seconds_bucket{job="j", instance="bad", op="create", le="2.5"}', values: 0+100x60}
      - {series: 'op_latency_seconds_bucket{job="j", instance="bad", op="create", le="+Inf"}', values: 0+100x60}
      - {series: 'op_latency_seconds_bucket{job="j", instance="b", op="create", le="1"}', values: 0+995x60}
      - {series: 'op_latency_seconds_bucket{job="j", instance="b", op="create", le="2.5"}', values: 0+1000x60}
      - {series: 'op_latency_seconds_bucket{job="j", instance="b", op="create", le="+Inf"}', values: 0+1000x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="GopherwoodRequestsSlow", job="j", instance="bad"}', value: 1}]}

  - name: GopherwoodClientsRejected
    interval: 15s
    input_series:
      - {series: 'connection_rejected{job="j", instance="bad"}', values: 0+3x80}
      - {series: 'connection_rejected{job="j", instance="elected"}', values: 0x10 50x70}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m}
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="GopherwoodClientsRejected", job="j", instance="bad"}', value: 1}]}

  - name: GopherwoodFilesLow
    interval: 15s
    input_series:
      - {series: 'open_file_descriptor_count{job="j", instance="bad"}', values: 900x60}
      - {series: 'max_file_descriptor_count{job="j", instance="bad"}', values: 1024x60}
      - {series: 'open_file_descriptor_count{job="j", instance="b"}', values: 900x60}
      - {series: 'max_file_descriptor_count{job="j", instance="b"}', values: 65536x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="GopherwoodFilesLow", job="j", instance="bad"}', value: 1}]}

  - name: GopherwoodQuotaHigh
    interval: 15s
    input_series:
      - {series: 'quota_limit{job="bad", instance="a", path="/app", limit="watches"}', values: 100x60}
      - {series: 'quota_used{job="bad", instance="a", path="/app", limit="watches"}', values: 80x60}
      - {series: 'quota_limit{job="bad", instance="a", path="/app", limit="request-rate"}', values: 100x60}
      - {series: 'quota_spent_total{job="bad", instance="a", path="/app", limit="request-rate"}', values: 0+1500x60}
      - {series: 'quota_limit{job="j", instance="a", path="/app", limit="request-rate"}', values: 100x60}
      - {series: 'quota_spent_total{job="j", instance="a", path="/app", limit="request-rate"}', values: 0+1000x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="GopherwoodQuotaHigh", job="bad"}', value: 2}]

  - name: GopherwoodSequenceHigh
    interval: 15s
    input_series:
      - {series: 'sequence_counter{job="bad", instance="a", path="/log"}', values: 1610612735x20 1610612736x40}
      - {series: 'sequence_counter{job="j", instance="a", path="/log"}', values: 1000x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodSequenceHigh", job="bad"}', value: 1}]}

  - name: GopherwoodSequenceExhausted
    interval: 15s
    input_series:
      - {series: 'sequence_counter{job="bad", instance="a", path="/log"}', values: 1610612735x20 2147483648x40}
      - {series: 'sequence_counter{job="j", instance="a", path="/log"}', values: 1000x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodSequenceExhausted", job="bad"}', value: 1}]}

  - name: GopherwoodLogTimeAhead
    interval: 15s
    input_series:
      - {series: 'log_time_ahead_ms{job="bad", instance="a"}', values: 0x20 7200000x40}
      - {series: 'log_time_ahead_ms{job="j", instance="a"}', values: 0x20 7200000x2 0x37}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="GopherwoodLogTimeAhead", job="bad"}', value: 1}]}

  - name: GopherwoodNamesStale
    interval: 15s
    input_series:
      - {series: 'names_stale{job="bad", instance="a"}', values: 0x20 1x20 0x20}
      - {series: 'names_stale{job="bad", instance="b"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodNamesStale", instance="a", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodNameConflict
    interval: 15s
    input_series:
      - {series: 'names_conflicts{job="bad", instance="a"}', values: 0x20 2x20 0x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodNameConflict", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodSecondZooKeeper
    interval: 15s
    input_series:
      - {series: 'standby_rival{job="bad", instance="a", key="1"}', values: 0x20 1x20 0x20}
      - {series: 'standby_rival{job="bad", instance="a", key="2"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="GopherwoodSecondZooKeeper", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodStandbyMissing # two servers, over which three follow; a move without a standby; one whose ZooKeeper goes from one server to another
    interval: 15s
    input_series:
      - {series: 'standby_voters{job="bad", instance="a"}', values: 3x60}
      - {series: 'standby_voters{job="bad", instance="b"}', values: 3x60}
      - {series: 'standby_synced_voters{job="bad", instance="a"}', values: 2x20 0x40}
      - {series: 'standby_synced_voters{job="bad", instance="b"}', values: 1x20 0x40}
      - {series: 'standby_voters{job="stopped", instance="a"}', values: 3x60}
      - {series: 'standby_synced_voters{job="stopped", instance="a"}', values: 0x60}
      - {series: 'standby_voters{job="moved", instance="a"}', values: 1x60}
      - {series: 'standby_synced_voters{job="moved", instance="a"}', values: 1x20 0x40}
      - {series: 'standby_synced_voters{job="moved", instance="b"}', values: 0x21 1x39}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="GopherwoodStandbyMissing", job="bad"}', value: 1}]}

  - name: GopherwoodClientPortFull
    interval: 15s
    input_series:
      - {series: 'num_alive_connections{job="bad", instance="near"}', values: 90x20 91x40}
      - {series: 'max_connections{job="bad", instance="near"}', values: 100x60}
      - {series: 'connection_limit_refusals_total{job="bad", instance="refuses"}', values: 7x20 8+1x39}
      - {series: 'num_alive_connections{job="burst", instance="a"}', values: 10x30 99x1 10x28}
      - {series: 'max_connections{job="burst", instance="a"}', values: 100x60}
      - {series: 'connection_limit_refusals_total{job="burst", instance="a"}', values: 7x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GopherwoodClientPortFull", job="bad", instance="near"}', value: 1}
          - {labels: '{alertname="GopherwoodClientPortFull", job="bad", instance="refuses"}', value: 1}

  - name: GopherwoodMemoryHigh
    interval: 15s
    input_series:
      - {series: 'memory_data_bytes{job="bad", instance="a"}', values: 80x20 81x40}
      - {series: 'memory_data_limit_bytes{job="bad", instance="a"}', values: 100x60}
      - {series: 'memory_full{job="bad", instance="a"}', values: 0x60}
      - {series: 'memory_high{job="heap", instance="a"}', values: 0x20 1x40}
      - {series: 'memory_data_bytes{job="unlimited", instance="a"}', values: 81x60}
      - {series: 'memory_data_limit_bytes{job="unlimited", instance="a"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="GopherwoodMemoryHigh", job="bad"}', value: 1}
          - {labels: '{alertname="GopherwoodMemoryHigh", job="heap"}', value: 1}

  - name: GopherwoodMemoryFull # it replaces the warning
    interval: 15s
    input_series:
      - {series: 'memory_data_bytes{job="bad", instance="a"}', values: 50x10 100x40 50x10}
      - {series: 'memory_data_limit_bytes{job="bad", instance="a"}', values: 100x60}
      - {series: 'memory_full{job="bad", instance="a"}', values: 0x10 1x40 0x10}
      - {series: 'memory_full{job="bad", instance="b"}', values: 0x10 1x40 0x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="GopherwoodMemoryFull", job="bad"}', value: 1}]}
      - {expr: *firing, eval_time: 14m}

  - name: GopherwoodCertificateExpiring # one certificate on two ports, 14 days and 5 minutes before its end
    interval: 1m
    input_series:
      - {series: 'tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="certificate", subject="CN=a", use="clients"}', values: 1209900x10}
      - {series: 'tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="certificate", subject="CN=a", use="members"}', values: 1209900x10}
      - {series: 'tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="ca", subject="CN=CA", use="members"}', values: 9000000x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="GopherwoodCertificateExpiring", job="bad", instance="a"}', value: 1}]}
    alert_rule_test:
      - alertname: GopherwoodCertificateExpiring
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: bad, instance: a, kind: certificate, subject: CN=a, severity: warning}
            exp_annotations:
              summary: The certificate CN=a on a expires in 13d 23h 59m 0s.
              description: 'Renew it, or remove a CA that is no longer needed; the server reloads the file by itself. "gopherwood cluster doctor" names the file.'

  - name: GopherwoodCertificateExpiryImminent # it replaces the warning, and lasts beyond the end
    interval: 1m
    input_series:
      - {series: 'tls_certificate_expiry_timestamp_seconds{job="bad", instance="a", kind="ca", subject="CN=CA"}', values: 173100x7 60x4 9000000x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="GopherwoodCertificateExpiring", job="bad", instance="a"}', value: 1}]}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="GopherwoodCertificateExpiryImminent", job="bad", instance="a"}', value: 1}]}
      - {expr: *firing, eval_time: 15m}
    alert_rule_test:
      - alertname: GopherwoodCertificateExpiryImminent
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: bad, instance: a, kind: ca, subject: CN=CA, severity: critical}
            exp_annotations:
              summary: The certificate CN=CA on a has expired, or will within 2 days.
              description: 'New connections that depend on it fail once it has expired. Renew it, or remove a CA that is no longer needed; the server reloads the file by itself.'
