# Alerts for Ark: name this file under rule_files in prometheus.yml. Scrape /metrics on the admin port of every server,
# with one job for each cluster.
groups:
  - name: ark
    rules:
      - alert: ArkSilent
        expr: group by (job) (present_over_time(ark_ready[1d])) unless on (job) ark_ready
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'No server of {{ $labels.job }} responds to Prometheus.'
          description: 'Check that the servers are running, and that Prometheus can reach their admin ports. With TLS it needs a client certificate.'

      - alert: ArkNoLeader
        expr: max by (job) (ark_metadata_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no metadata leader: no file can be read or written.'
          description: 'Start a majority of the servers in --masters. "gopherwood cluster doctor" shows which are missing.'

      - alert: ArkDataUnavailable
        expr: max by (job) (ark_chains_unavailable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} chains of {{ $labels.job }} have no serving replica.'
          description: 'Start the missing servers with their original disks. If those are permanently lost, see "gopherwood ark promote".'

      - alert: ArkDataReadOnly
        expr: max by (job) (ark_chains_read_only) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} chains of {{ $labels.job }} have one replica left, and are read-only.'
          description: 'Start the missing servers, with empty disks if necessary. "gopherwood ark status" lists them.'

      - alert: ArkFilesDamaged
        expr: max by (job) (ark_damaged_files) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} files of {{ $labels.job }} have missing or corrupt data.'
          description: '"gopherwood ark fsck" lists them. Start any server that is down; otherwise upload the files again.'

      - alert: ArkDataDegraded
        expr: max by (job) (ark_chains_degraded) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} chains of {{ $labels.job }} lack a replica.'
          description: '"gopherwood ark status" shows why. Do not stop any other server meanwhile.'

      # This covers every error of "gopherwood ark status" that has no rule of its own, also those of later versions.
      - alert: ArkUnhealthy
        expr: >-
          max by (job, kind) (ark_findings{level="error",
          kind!~"unavailable|read_only|damaged_files|degraded|foreign_servers|files_deleted|server_down|disk_failed|disk_full|certificate"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has an error of the kind {{ $labels.kind }}.'
          description: '"gopherwood ark status" names the server, and shows the remedy. Do not stop any other server meanwhile.'
      - alert: ArkImpaired
        expr: >-
          max by (job, kind) (max_over_time(ark_findings{level="warning",
          kind=~"slow_disk|slow_server|unreachable|client_unreachable|client_certificate|reload_refused|metadata_disk_low|small_files|one_rack"}[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has a warning of the kind {{ $labels.kind }}.'
          description: '"gopherwood ark status" names the server, disk or client, and shows the remedy.'
      - alert: ArkUpgradeUnfinished
        expr: max by (job) (ark_upgrade_waiting_servers) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The upgrade of {{ $labels.job }} is waiting for {{ $value }} servers.'
          description: '"gopherwood ark status" lists them. Start them with the new version.'
      - alert: ArkMassOutage
        expr: max by (job) (ark_chains_blocked{cause="mass_outage"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'So many servers of {{ $labels.job }} are down that self-healing of {{ $value }} chains is suspended.'
          description: 'Check power and network, and start the servers. If they will not return, run "gopherwood ark remove" on them.'

      - alert: ArkMovesBlocked
        expr: max by (job, cause) (ark_chains_blocked{cause!~"maintenance|mass_outage"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} chains of {{ $labels.job }} cannot be healed or moved: {{ $labels.cause }}.'
          description: '"gopherwood ark rebalance" shows the remedy.'

      - alert: ArkBackupOverdue
        expr: max by (job) (ark_backup_age_seconds) and on (job) max by (job) (ark_backup_failing) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Metadata backups of {{ $labels.job }} are failing; the last one is {{ $value | humanizeDuration }} old.'
          description: '"gopherwood ark status" shows why. Without the metadata, no file can be recovered from the disks.'

      - alert: ArkForeignServers
        expr: max by (job) (ark_foreign_servers) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} servers of {{ $labels.job }} have the disks of another file system.'
          description: 'If the metadata servers have lost their data, see "gopherwood ark recover". Otherwise stop those servers.'

      - alert: ArkServerFilesDeleted
        expr: max by (job, server) (ark_server_deleted_files) > 0
        labels: {severity: critical}
        annotations:
          summary: Files of Ark server {{ $labels.server }} have been deleted, and its data will not survive a restart.
          description: 'Do not stop any server before you have read "gopherwood ark status".'

      - alert: ArkServerDown
        expr: max by (job, server) (ark_server_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Server {{ $labels.server }} of {{ $labels.job }} is down.'
          description: 'Start it. If its disks are lost, give it empty directories and the same --id. If it will not return, run "gopherwood ark remove".'

      - alert: ArkDiskFailed
        expr: ark_disk_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.dir }} on {{ $labels.instance }} has failed or is unresponsive.'
          description: 'Repair the disk, or replace it with an empty one, and restart the server. Or retire it with "gopherwood ark remove".'

      - alert: ArkDiskRefilling
        expr: ark_disk_refilling == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.dir }} on {{ $labels.instance }} was empty or stale when its server started.'
          description: 'This is expected after a replacement. Otherwise check that the right disk is mounted there.'

      - alert: ArkDiskCorrupting
        expr: increase(ark_disk_corruptions_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.dir }} on {{ $labels.instance }} has corrupted chunks.'
          description: 'They are repaired from other replicas. Check the drive and the kernel log, and replace the drive if it happens again.'

      - alert: ArkDiskFilling
        expr: ark_disk_full == 1 or ark_disk_free_bytes < 0.1 * (ark_disk_free_bytes + ark_disk_stored_bytes)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.dir }} on {{ $labels.instance }} is full, or over 90 % full.'
          description: 'Add a server or a disk, or remove files. Writes are refused when less than 256 MiB are free.'

      - alert: ArkScrubOverdue
        expr: time() - (ark_disk_last_scrub_timestamp_seconds != 0) > 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.dir }} on {{ $labels.instance }} has not been scrubbed in full for 30 days.'
          description: 'Raise --scrub-rate.'

      - alert: ArkOrphansQuarantined
        expr: max by (job) (ark_orphaned_bytes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has orphaned chunks, which will be deleted when their quarantine ends.'
          description: '"gopherwood ark fsck --salvage" keeps them, and --delete-orphans frees their space now.'

      - alert: ArkCertificateExpiring
        expr: min by (job, instance, kind, subject) (ark_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400 >= 2 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'The certificate {{ $labels.subject }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          description: 'Renew it, or remove a CA that is no longer needed; the server reloads the file by itself. "gopherwood ark status" names the file.'

      - alert: ArkCertificateExpiryImminent
        expr: min by (job, instance, kind, subject) (ark_tls_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: 'The certificate {{ $labels.subject }} on {{ $labels.instance }} has expired, or will within 2 days.'
          description: 'New connections that depend on it fail once it has expired. Renew it, or remove a CA that is no longer needed.'
