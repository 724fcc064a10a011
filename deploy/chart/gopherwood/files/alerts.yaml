# Prometheus alert rules. List this file under rule_files, and use one job per ensemble:
# docs/operations/monitoring.md#prometheus-and-grafana.
groups:
  - name: gopherwood
    rules:
      - alert: GopherwoodSilent
        # Fires for a day; after that the ensemble counts as removed.
        expr: group by (job) (present_over_time(quorum_size[1d])) unless on (job) quorum_size
        for: 2m # a standalone server restarts in seconds
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape any server of {{ $labels.job }}.
          description: >-
            Check that the servers are running, and read their logs. If they are up, Prometheus cannot reach their
            metrics port. If the ensemble was removed on purpose, silence this alert for a day.

      - alert: GopherwoodNoLeader
        # Servers without a quorum still export metrics. A standalone server reports no leader.
        expr: max by (job) (quorum_size) > 1 unless on (job) leader_uptime
        for: 1m # an election takes 1 to 2 seconds, so this is four scrapes in a row
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader; writes are failing."
          description: >-
            A majority of its {{ $value }} voters must be running and connected. "gopherwood cluster doctor" lists the
            servers to start, or the disks that are stalled. If a majority has lost its disks, see
            docs/operations/backup-restore.md#recover-from-quorum-loss.

      - alert: GopherwoodServerMissing
        expr: max by (job) (quorum_size) - max by (job) (synced_followers) - 1 > 0
        for: 5m # restarts and moves to another node take less
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters of {{ $labels.job }} are down or lagging."
          description: >-
            The ensemble is serving with reduced fault tolerance. "gopherwood cluster members" shows which server is
            affected. Restart it, or see docs/operations/membership.md#replace-a-dead-server.

      - alert: GopherwoodServerListDiffers
        expr: max by (job) (server_list_differences) > 0
        for: 30m # lists differ during the rolling restart of a resize
        labels: {severity: warning}
        annotations:
          summary: A configured server list of {{ $labels.job }} differs from the ensemble's membership.
          description: >-
            The ensemble may tolerate fewer failures than its configuration suggests. "gopherwood cluster doctor" prints
            each difference and the command that resolves it; see docs/operations/membership.md.

      - alert: GopherwoodLeaderChanges
        # A rolling restart of five servers makes up to five elections.
        expr: max by (job) (changes(raft_term[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} had at least {{ $value }} leader elections in 15 minutes."
          description: >-
            Writes pause during each election. Look for a server in a restart loop, CPU or memory starvation, or packet
            loss.

      - alert: GopherwoodStateDisputed
        expr: raft_state_disputed == 1 # the server has already waited for a majority
        labels: {severity: critical}
        annotations:
          summary: The state of {{ $labels.instance }} differs from the leader's.
          description: >-
            No majority decides which is correct. Start all voters; if they are running, restart one server at a time.

      - alert: GopherwoodDiskFull
        expr: disk_full == 1 # writes are already blocked
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full.
          description: >-
            Writes and new sessions are blocked. Free some space or expand the volume; the server resumes automatically.

      - alert: GopherwoodDiskSlow
        # An SSD takes 1 ms and a hard disk 10. With 100 a server writes ten batches a second.
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Disk syncs on {{ $labels.instance }} take {{ printf "%.0f" $value }} ms.
          description: >-
            Every write waits for a disk sync on a quorum. Check for other I/O (iostat -x 1) and for IOPS limits on the
            volume.

      - alert: GopherwoodDiskStalled
        # fsynctime counts a sync only when it has ended.
        expr: raft_disk_latency_ms > 10000 unless disk_full == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} is stalled.
          description: >-
            The server keeps serving while a quorum of the other disks works, but it adds no redundancy. Check its storage.

      - alert: GopherwoodWritesStalled
        expr: max by (job) (raft_commit_wait_ms) > 10000
        labels: {severity: critical}
        annotations:
          summary: No write of {{ $labels.job }} has been committed for more than 10 s.
          description: >-
            "gopherwood cluster doctor" names stalled disks and slow links. Leave the servers running: they resume by
            themselves.

      - alert: GopherwoodLinkSlow
        # Raise this for an ensemble that spans continents.
        expr: max by (job, instance) (raft_round_trip_ms) > 200
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A round trip from {{ $labels.instance }} to another server takes {{ $value }} ms.
          description: >-
            A write takes up to two round trips. Check the network's latency and bandwidth, and the servers' load.

      - alert: GopherwoodClockWrong
        expr: abs(raft_clock_offset_ms) > 1000
        for: 5m # NTP corrects a clock sooner after a boot
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} differs from the other servers' by {{ $value }} ms.
          description: >-
            Timestamps follow the majority's clocks meanwhile. Synchronize the clock, for example with NTP.

      - alert: GopherwoodRequestsSlow
        # One second is also what the log calls a slow request.
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(op_latency_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The p99 request latency of {{ $labels.instance }} is {{ printf "%.1f" $value }} s.
          description: >-
            The "slow request" log lines show the time per stage; see docs/operations/monitoring.md#slow-requests.
            "gopherwood top" shows the busiest clients.

      - alert: GopherwoodClientsRejected
        expr: rate(connection_rejected[5m]) > 0
        for: 10m # an election briefly rejects clients
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting client connections."
          description: >-
            The log has the reason. Usually one address exceeds maxClientCnxns: raise the limit if many clients share
            that address, or look for a client that leaks connections.

      - alert: GopherwoodFilesLow
        # Each connection uses a file descriptor. At the limit, new clients are rejected.
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptors."
          description: >-
            Raise the limit (LimitNOFILE or ulimit -n) and restart the server, or find the clients that leak
            connections.

      - alert: GopherwoodClientPortFull
        expr: num_alive_connections / max_connections > 0.9 or increase(connection_limit_refusals_total[5m]) > 0
        for: 1m # clients crowd onto a server while another one restarts
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its connection limit, or is refusing clients at a limit."
          description: >-
            "gopherwood cluster doctor" names the limit. Look for a client that leaks connections, or raise maxCnxns,
            maxClientCnxns or the limit of open files.

      - alert: GopherwoodMemoryHigh
        # A limit of 0 is none.
        expr: >-
          (max by (job) (memory_data_bytes / (memory_data_limit_bytes > 0)) > 0.8 or max by (job) (memory_high) == 1)
          unless on (job) memory_full == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server of {{ $labels.job }} uses over 80% of what the memory limit allows.
          description: >-
            At 100% writes that add data are refused. Delete znodes ("gopherwood du" shows where the data is), or raise
            the memory limit of the server that "gopherwood cluster doctor" names.

      - alert: GopherwoodMemoryFull
        expr: max by (job) (memory_full) == 1 # writes are already refused
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is at a memory limit, and refuses writes that add data."
          description: >-
            Reads, deletes and sessions still work. Delete znodes ("gopherwood du" shows where the data is), or raise
            the memory limit of the server that "gopherwood cluster doctor" names.

      - alert: GopherwoodCertificateExpiring
        # A certificate that several ports use is one alert.
        expr: min by (job, instance, kind, subject) (tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400 >= 2 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate {{ $labels.subject }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: >-
            Renew it, or remove a CA that is no longer needed; the server reloads the file by itself.
            "gopherwood cluster doctor" names the file.

      - alert: GopherwoodCertificateExpiryImminent
        expr: min by (job, instance, kind, subject) (tls_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: The certificate {{ $labels.subject }} on {{ $labels.instance }} has expired, or will within 2 days.
          description: >-
            New connections that depend on it fail once it has expired. Renew it, or remove a CA that is no longer
            needed; the server reloads the file by itself.

      - alert: GopherwoodQuotaHigh
        expr: max by (job, path, limit) ((quota_used or rate(quota_spent_total[5m])) / (quota_limit > 0)) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} in {{ $labels.job }} uses {{ $value | humanizePercentage }} of its limit on {{ $labels.limit }}."
          description: >-
            At the limit its requests wait or fail. Find the client with gopherwood top, or raise the limit with gopherwood quota set.

      - alert: GopherwoodSequenceHigh
        # A znode has 2^31 sequence numbers. Every create of a child uses one, sequential or not.
        expr: max by (job, path) (sequence_counter) / 2^31 >= 0.75 < 0.99
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} in {{ $labels.job }} has used {{ $value | humanizePercentage }} of its sequence numbers."
          description: >-
            At 100% sequential creates under it fail. Move the application to a new parent znode, or stop it and delete and recreate this one.

      - alert: GopherwoodSequenceExhausted
        expr: max by (job, path) (sequence_counter) / 2^31 >= 0.99
        labels: {severity: critical}
        annotations:
          summary: "Sequential creates under {{ $labels.path }} in {{ $labels.job }} fail, or are about to."
          description: >-
            Its sequence counter is at {{ $value | humanizePercentage }}. Move the application to a new parent znode, or stop it and delete and
            recreate this one.

      - alert: GopherwoodLogTimeAhead
        # The leader corrects it within seconds, unless a server is down or older.
        expr: min by (job) (log_time_ahead_ms) / 1000 > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Writes in {{ $labels.job }} get a time that is {{ $value | humanizeDuration }} ahead, and TTL nodes do not expire."
          description: >-
            A clock was or is wrong. Check the clocks, then start and upgrade all servers: the leader then corrects the time by itself.

      - alert: GopherwoodNamesStale
        expr: max by (job, instance) (names_stale) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is partitioned from the quorum, and its DNS responses may be stale."
          description: >-
            Lookups of roles such as primary and the HTTP feeds fail; other names may resolve to instances that no
            longer exist. Restore its connectivity, or stop it.

      - alert: GopherwoodNameConflict
        expr: max by (job) (names_conflicts) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Several services in {{ $labels.job }} have the same DNS name.
          description: >-
            At most one of them resolves. "gopherwood services" lists the conflicts; rename those services.

      - alert: GopherwoodSecondZooKeeper
        # After a migration, the leader probes the old servers every 5 seconds.
        expr: max by (job, key) (standby_rival) == 1
        labels: {severity: critical}
        annotations:
          summary: "Split brain: old ZooKeeper server {{ $labels.key }} is a leader again, alongside {{ $labels.job }}."
          description: >-
            It was probably restarted with its old configuration. Stop it: its data is stale, and writes to it are lost.
            "gopherwood migrate status" shows its address.

      - alert: GopherwoodStandbyMissing
        # Only if a standby was in sync within the last day, so that it ends after the old servers are decommissioned.
        expr: >-
          max by (job) (standby_voters) - sum by (job) (standby_synced_voters) > 0
          and on (job) max by (job) (max_over_time(standby_synced_voters[1d])) > 0
        for: 5m # a restart that fetches the whole state takes less
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ZooKeeper standby voters of {{ $labels.job }} are disconnected or lagging."
          description: >-
            A live rollback needs a majority of them. "gopherwood cluster doctor" lists them with a remedy. If you no
            longer need a rollback, run "gopherwood migrate finish".
