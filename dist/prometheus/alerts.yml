# Alert rules for Ashlar. Add this file to `rule_files` in prometheus.yml.
# AshlarDown expects a scrape job whose name starts with "ashlar". Each cluster needs its own job.
groups:
  - name: ashlar-server
    rules:
      - alert: AshlarDown
        expr: up{job=~"ashlar.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
      - alert: AshlarNotReady
        expr: ashlar_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its /readyz gives the reason."
      - alert: AshlarConnectionsNearLimit
        expr: ashlar_connected_clients / ashlar_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of maxclients."
      - alert: AshlarClientsDropped
        expr: >
          increase(ashlar_rejected_connections_total[5m])
          + increase(ashlar_evicted_clients_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops clients because of maxclients or client-memory."
      - alert: AshlarMemoryOverBudget
        expr: ashlar_memory_used_bytes / ashlar_memory_budget_bytes > 1.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is over 20% above its memory budget."
      - alert: AshlarFailedLogins
        expr: increase(ashlar_failed_logins_total[10m]) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused over 20 logins in ten minutes."
      - alert: AshlarCertificateExpiring
        expr: ashlar_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than 14 days left."

  - name: ashlar-storage
    rules:
      - alert: AshlarWritesFailed
        expr: min by (job, instance) (ashlar_writable) == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} accepts no writes. Check its log and disk, and restart it."
      - alert: AshlarDiskFull
        expr: max by (job, instance) (ashlar_disk_full) == 1
        labels: {severity: critical}
        annotations:
          summary: "Writes on {{ $labels.instance }} fail because its disk is full."
      - alert: AshlarDiskSpaceLow
        expr: >-
          ashlar_disk_available_bytes / ashlar_disk_size_bytes < 0.1
          or ashlar_disk_available_inodes / ashlar_disk_inodes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 10% of its disk space or inodes left."
      - alert: AshlarStorageUnhealthy
        expr: min by (job, instance) (ashlar_healthy) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Flushes or compactions fail on {{ $labels.instance }}. Check its log."
      - alert: AshlarCorruptionFound
        expr: max by (job, instance) (ashlar_scrub_problems_total) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file. Run ASH.VERIFY."
      - alert: AshlarWriteStalls
        expr: max by (job, instance) (rate(ashlar_write_stall_seconds_total[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes on {{ $labels.instance }} are stalled over 25% of the time."
      - alert: AshlarSlowCommits
        expr: histogram_quantile(0.99, rate(ashlar_commit_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 commit time on {{ $labels.instance }} is over 0.5 s."

  - name: ashlar-replication
    rules:
      - alert: AshlarReplicaDisconnected
        expr: ashlar_primary_link_up + ashlar_full_copy_in_progress == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no link to its primary."
      - alert: AshlarReplicaLagging
        expr: ashlar_replica_lag_seconds > 30 and ashlar_replica_streaming == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.replica }} is over 30 s behind {{ $labels.instance }}."
      - alert: AshlarTooFewReplicas
        expr: ashlar_connected_replicas < ashlar_required_replicas and ashlar_is_replica == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: it has fewer replicas than it requires."

  - name: ashlar-cluster
    rules:
      # A node that is cut off sees all others as down, so these three need all nodes to agree.
      - alert: AshlarShardWithoutLeader
        expr: max by (job, shard) (ashlar_cluster_shard_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has no leader."
      - alert: AshlarNodeDown
        expr: max by (job, node) (ashlar_cluster_node_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.job }} is down."
      - alert: AshlarShardWithoutRedundancy
        expr: >
          max by (job, shard) (ashlar_cluster_shard_tolerated_failures) == 0
          and max by (job, shard) (ashlar_cluster_shard_voters) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "One more failure stops shard {{ $labels.shard }} of {{ $labels.job }}."
      - alert: AshlarShardDependsOnOneZone
        expr: max by (job, shard) (ashlar_cluster_shard_survives_zone_loss) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The loss of one zone stops shard {{ $labels.shard }} of {{ $labels.job }}."
      - alert: AshlarShardReplicaFailed
        expr: ashlar_raft_replica_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica of shard {{ $labels.shard }} on {{ $labels.instance }} has failed."
      - alert: AshlarFrequentElections
        expr: max by (job, shard) (increase(ashlar_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} keeps changing its leader."
      - alert: AshlarShardReplicaBehind
        expr: >
          max by (job, shard) (ashlar_raft_commit_index offset 1m)
          > on (job, shard) group_right ashlar_raft_applied_index
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} on {{ $labels.instance }} is over a minute behind."
      - alert: AshlarTransactionInDoubt
        expr: ashlar_cluster_oldest_prepared_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "Keys on {{ $labels.instance }} are locked by a transaction that awaits another shard."
      - alert: AshlarBackupFailed
        expr: ashlar_backup_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "The last backup that {{ $labels.instance }} knows of has failed."
      - alert: AshlarBackupTooOld
        expr: time() - ashlar_backup_timestamp_seconds > 2 * (ashlar_backup_interval_seconds > 0) + 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old."
      - alert: AshlarBackupUploadTooOld
        expr: >-
          time() - ashlar_backup_upload_timestamp_seconds > 2 * (ashlar_backup_interval_seconds > 0) + 300
          and ashlar_backup_upload_enabled == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest uploaded backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old."
