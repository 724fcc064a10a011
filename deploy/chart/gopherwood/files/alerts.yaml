# Alerts for Prometheus: name this file under rule_files. Each ensemble needs a job of its own; docs/install/kubernetes.md has
# an example.
groups:
  - name: gopherwood
    rules:
      - alert: GopherwoodSilent
        # For a day: from then on the ensemble counts as removed.
        expr: group by (job) (present_over_time(quorum_size[1d])) unless on (job) quorum_size
        for: 2m # a server alone restarts in seconds
        labels: {severity: critical}
        annotations:
          summary: No server of {{ $labels.job }} answers Prometheus.
          description: >-
            See whether the servers run and what the ends of their logs say; "gopherwood cluster doctor --admin a:8080,b:8080,c:8080" tells more.
            If they do run, Prometheus can't reach their port for metrics. If they were removed on purpose, silence this for a day.

      - alert: GopherwoodNoLeader
        # Servers without a majority still answer. One that is alone has no leader and needs none.
        expr: max by (job) (quorum_size) > 1 unless on (job) leader_uptime
        for: 1m # an election takes 1 to 2 seconds, so this is four scrapes in a row
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: nobody can write."
          description: >-
            A majority of its {{ $value }} voters has to run and to reach each other. Start those that are down; "gopherwood cluster doctor" says
            which. If a majority has lost its disks, rebuild the ensemble from a survivor with "gopherwood cluster recover":
            see docs/operations/backup-restore.md.

      - alert: GopherwoodServerMissing
        expr: max by (job) (quorum_size) - max by (job) (synced_followers) - 1 > 0
        for: 5m # restarts and moves to another node take less
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the voters of {{ $labels.job }} are gone or behind."
          description: >-
            Clients notice nothing, but if a majority is lost nobody can write. "gopherwood cluster members" names the server. Start it again; if its
            disk is lost, with an empty data directory. If it will not come back: "gopherwood cluster remove".

      - alert: GopherwoodServerListDiffers
        expr: max by (job) (server_list_differences) > 0
        for: 30m # lists differ during the rolling restart of a resize
        labels: {severity: warning}
        annotations:
          summary: A configured server list of {{ $labels.job }} differs from the ensemble's members.
          description: >-
            The ensemble may tolerate fewer failures than its configuration suggests. "gopherwood cluster doctor" names each difference and the
            command that resolves it; see docs/operations/membership.md.

      - alert: GopherwoodLeaderChanges
        # A rolling restart of five servers makes up to five elections.
        expr: max by (job) (changes(raft_term[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} had at least {{ $value }} elections in 15 minutes."
          description: >-
            Writes wait during each. Look for "there is no leader" in the logs, and for what happened just before: a server that restarts again and
            again, one without processor time or memory, a network that loses packets.

      - alert: GopherwoodDiskFull
        expr: disk_full == 1 # writes wait already
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full.
          description: Writes and new sessions wait until there is space in its data directory. Make some, or enlarge the volume; it then goes on by itself.

      - alert: GopherwoodDiskSlow
        # An SSD takes 1 ms and a hard disk 10. With 100 a server writes ten batches a second.
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ printf "%.0f" $value }} ms for a sync.
          description: >-
            Each write waits for the disks of a majority. See who else uses this one (iostat -x 1), and whether the volume's operations per second are
            used up. Until it is better, "gopherwood cluster transfer" makes another server the leader.

      - alert: GopherwoodRequestsSlow
        # One second is also what the log calls a slow request.
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(op_latency_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One of 100 requests to {{ $labels.instance }} takes longer than {{ printf "%.1f" $value }} s.
          description: >-
            Its log has lines "slow request" with the time of each stage, and docs/operations/monitoring.md says what makes each grow. "gopherwood top" shows
            who sends the most.

      - alert: GopherwoodClientsRejected
        expr: rate(connection_rejected[5m]) > 0
        for: 10m # an election turns some away, for a moment
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} turns clients away."
          description: >-
            Its log says why. Mostly one address has more connections than maxClientCnxns allows: raise it if many clients share the address, else look
            for one that opens connections and doesn't close them ("gopherwood top").

      - alert: GopherwoodFilesLow
        # Each connection is an open file. Beyond the limit no client gets in.
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its open files."
          description: Raise the limit (LimitNOFILE= of its unit, or ulimit -n) and restart it, or find the clients that don't close their connections.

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

      - alert: GopherwoodNamesStale
        expr: max by (job, instance) (names_stale) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is cut off from the quorum, and its DNS answers may be stale."
          description: >-
            It fails names of roles, such as primary, and the HTTP feeds. Other names may lead to instances that are gone. Restore its
            connection, or stop it.

      - alert: GopherwoodNameConflict
        expr: max by (job) (names_conflicts) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Several services in {{ $labels.job }} have the same DNS name.
          description: >-
            At most one of them can be found. "gopherwood services" lists the others; rename them.

      - alert: GopherwoodSecondZooKeeper
        # After a move from ZooKeeper. The leader asks the old servers every 5 seconds.
        expr: max by (job, key) (standby_rival) == 1
        labels: {severity: critical}
        annotations:
          summary: ZooKeeper's old server {{ $labels.key }} leads again, beside {{ $labels.job }}.
          description: >-
            Stop it: it has old data, and what clients write there is lost. "gopherwood migrate status" has its address. Somebody has started it with
            its old configuration.

      - alert: GopherwoodStandbyMissing
        # Only if some have followed within a day: who stops the old servers for good has no standby.
        expr: >-
          max by (job) (standby_voters) - sum by (job) (standby_synced_voters) > 0
          and on (job) max by (job) (max_over_time(standby_synced_voters[1d])) > 0
        for: 5m # a restart that fetches the whole state takes less
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of ZooKeeper's old voters do not follow {{ $labels.job }}, or are behind."
          description: >-
            Clients of the others notice nothing, but the way back to ZooKeeper needs a majority of them. "gopherwood cluster doctor" names them and says
            what to do. If you will not go back: "gopherwood migrate finish".
