# For `promtool test rules`. Each alert must fire for the instance "bad", and none for "good".
rule_files: [../../dist/prometheus/alerts.yml]
tests:
  - name: server
    interval: 1m
    input_series:
      - {series: 'up{job="ashlar", instance="bad"}', values: 0x20}
      - {series: 'up{job="ashlar", instance="good"}', values: 1x20}
      - {series: 'ashlar_ready{instance="bad"}', values: 0x20}
      - {series: 'ashlar_ready{instance="good"}', values: 1x15 0x4}
      - {series: 'ashlar_connected_clients{instance="bad"}', values: 95x20}
      - {series: 'ashlar_connected_clients{instance="good"}', values: 85x20}
      - {series: 'ashlar_max_clients{instance="bad"}', values: 100x20}
      - {series: 'ashlar_max_clients{instance="good"}', values: 100x20}
      - {series: 'ashlar_rejected_connections_total{instance="bad"}', values: 0x20}
      - {series: 'ashlar_rejected_connections_total{instance="good"}', values: 7x20}
      - {series: 'ashlar_evicted_clients_total{instance="bad"}', values: 0+1x20}
      - {series: 'ashlar_evicted_clients_total{instance="good"}', values: 0x20}
      - {series: 'ashlar_memory_used_bytes{instance="bad"}', values: 130x20}
      - {series: 'ashlar_memory_used_bytes{instance="good"}', values: 101x20}
      - {series: 'ashlar_memory_budget_bytes{instance="bad"}', values: 100x20}
      - {series: 'ashlar_memory_budget_bytes{instance="good"}', values: 100x20}
      - {series: 'ashlar_failed_logins_total{instance="bad"}', values: 0+3x20}
      - {series: 'ashlar_failed_logins_total{instance="good"}', values: 0+1x20}
      - series: 'ashlar_tls_certificate_expiry_timestamp_seconds{instance="bad"}'
        values: 1100000x20
      - series: 'ashlar_tls_certificate_expiry_timestamp_seconds{instance="good"}'
        values: 1300000x20
    promql_expr_test:
      - expr: count by (alertname, instance, shard, node) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AshlarDown", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarNotReady", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarConnectionsNearLimit", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarClientsDropped", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarMemoryOverBudget", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarFailedLogins", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarCertificateExpiring", instance="bad"}', value: 1}
  - name: storage
    interval: 1m
    input_series:
      - {series: 'ashlar_writable{instance="bad"}', values: 0x20}
      - {series: 'ashlar_writable{instance="good"}', values: 1x20}
      - {series: 'ashlar_disk_full{instance="bad"}', values: 1x20}
      - {series: 'ashlar_disk_full{instance="good"}', values: 0x20}
      - {series: 'ashlar_disk_available_bytes{instance="bad"}', values: 5x20}
      - {series: 'ashlar_disk_available_bytes{instance="good"}', values: 15x20}
      - {series: 'ashlar_disk_size_bytes{instance="bad"}', values: 100x20}
      - {series: 'ashlar_disk_size_bytes{instance="good"}', values: 100x20}
      - {series: 'ashlar_healthy{instance="bad"}', values: 0x20}
      - {series: 'ashlar_healthy{instance="good"}', values: 1x20}
      - {series: 'ashlar_scrub_problems_total{instance="bad"}', values: 1x20}
      - {series: 'ashlar_scrub_problems_total{instance="good"}', values: 0x20}
      - {series: 'ashlar_write_stall_seconds_total{instance="bad"}', values: 0+20x20}
      - {series: 'ashlar_write_stall_seconds_total{instance="good"}', values: 0+10x20}
      - series: 'ashlar_commit_duration_seconds_bucket{instance="bad", le="0.268435456"}'
        values: 0+90x20
      - series: 'ashlar_commit_duration_seconds_bucket{instance="good", le="0.268435456"}'
        values: 0+100x20
      - series: 'ashlar_commit_duration_seconds_bucket{instance="bad", le="1.073741824"}'
        values: 0+100x20
      - series: 'ashlar_commit_duration_seconds_bucket{instance="good", le="1.073741824"}'
        values: 0+100x20
      - series: 'ashlar_commit_duration_seconds_bucket{instance="bad", le="+Inf"}'
        values: 0+100x20
      - series: 'ashlar_commit_duration_seconds_bucket{instance="good", le="+Inf"}'
        values: 0+100x20
    promql_expr_test:
      - expr: count by (alertname, instance, shard, node) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AshlarWritesFailed", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarDiskFull", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarDiskSpaceLow", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarStorageUnhealthy", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarCorruptionFound", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarWriteStalls", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarSlowCommits", instance="bad"}', value: 1}
  - name: replication
    interval: 1m
    input_series:
      - {series: 'ashlar_primary_link_up{instance="bad"}', values: 0x20}
      - {series: 'ashlar_primary_link_up{instance="good"}', values: 0x20}
      - {series: 'ashlar_full_copy_in_progress{instance="bad"}', values: 0x20}
      - {series: 'ashlar_full_copy_in_progress{instance="good"}', values: 1x20}
      - {series: 'ashlar_replica_lag_seconds{instance="bad", replica="r"}', values: 60x20}
      - {series: 'ashlar_replica_lag_seconds{instance="good", replica="r"}', values: 60x20}
      - {series: 'ashlar_replica_streaming{instance="bad", replica="r"}', values: 1x20}
      - {series: 'ashlar_replica_streaming{instance="good", replica="r"}', values: 0x20}
      - {series: 'ashlar_connected_replicas{instance="bad"}', values: 0x20}
      - {series: 'ashlar_connected_replicas{instance="good"}', values: 0x20}
      - {series: 'ashlar_required_replicas{instance="bad"}', values: 1x20}
      - {series: 'ashlar_required_replicas{instance="good"}', values: 1x20}
      - {series: 'ashlar_is_replica{instance="bad"}', values: 0x20}
      - {series: 'ashlar_is_replica{instance="good"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, instance, shard, node) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AshlarReplicaDisconnected", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarReplicaLagging", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarTooFewReplicas", instance="bad"}', value: 1}
  - name: cluster
    interval: 1m
    input_series:
      - {series: 'ashlar_cluster_shard_leader{instance="bad", shard="1"}', values: 0x20}
      - {series: 'ashlar_cluster_shard_leader{instance="good", shard="1"}', values: 0x20}
      - {series: 'ashlar_cluster_shard_leader{instance="bad", shard="2"}', values: 0x20}
      - {series: 'ashlar_cluster_shard_leader{instance="good", shard="2"}', values: 2x20}
      - {series: 'ashlar_cluster_node_up{instance="bad", node="2"}', values: 0x20}
      - {series: 'ashlar_cluster_node_up{instance="good", node="2"}', values: 1x20}
      - {series: 'ashlar_cluster_node_up{instance="bad", node="3"}', values: 0x20}
      - {series: 'ashlar_cluster_node_up{instance="good", node="3"}', values: 0x20}
      - {series: 'ashlar_raft_replica_failed{instance="bad", shard="1"}', values: 1x20}
      - {series: 'ashlar_raft_replica_failed{instance="good", shard="1"}', values: 0x20}
      - {series: 'ashlar_raft_leader_changes_total{instance="bad", shard="1"}', values: 0+1x20}
      - {series: 'ashlar_raft_leader_changes_total{instance="good", shard="1"}', values: 0+1x20}
      - {series: 'ashlar_raft_leader_changes_total{instance="bad", shard="2"}', values: 9x20}
      - {series: 'ashlar_raft_leader_changes_total{instance="good", shard="2"}', values: 9x20}
      - {series: 'ashlar_raft_commit_index{instance="bad", shard="2"}', values: 50x20}
      - {series: 'ashlar_raft_commit_index{instance="good", shard="2"}', values: 0+100x20}
      - {series: 'ashlar_raft_applied_index{instance="bad", shard="2"}', values: 50x20}
      - {series: 'ashlar_raft_applied_index{instance="good", shard="2"}', values: 0+99x20}
    promql_expr_test:
      - expr: count by (alertname, instance, shard, node) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AshlarShardWithoutLeader", shard="1"}', value: 1}
          - {labels: '{alertname="AshlarNodeDown", node="3"}', value: 1}
          - {labels: '{alertname="AshlarShardReplicaFailed", instance="bad", shard="1"}', value: 1}
          - {labels: '{alertname="AshlarFrequentElections", shard="1"}', value: 1}
          - {labels: '{alertname="AshlarShardReplicaBehind", instance="bad", shard="2"}', value: 1}
  - name: redundancy
    interval: 1m
    input_series:
      - {series: 'ashlar_cluster_shard_voters{shard="bad"}', values: 3x40}
      - {series: 'ashlar_cluster_shard_voters{shard="good"}', values: 3x40}
      - {series: 'ashlar_cluster_shard_voters{shard="single"}', values: 1x40}
      - {series: 'ashlar_cluster_shard_tolerated_failures{shard="bad"}', values: 0x40}
      - {series: 'ashlar_cluster_shard_tolerated_failures{shard="good"}', values: 1x30 0x9}
      - {series: 'ashlar_cluster_shard_tolerated_failures{shard="single"}', values: 0x40}
      - {series: 'ashlar_cluster_shard_survives_zone_loss{shard="bad"}', values: 0x40}
      - {series: 'ashlar_cluster_shard_survives_zone_loss{shard="good"}', values: 1x20 0x19}
    promql_expr_test:
      - expr: count by (alertname, shard) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="AshlarShardWithoutRedundancy", shard="bad"}', value: 1}
          - {labels: '{alertname="AshlarShardDependsOnOneZone", shard="bad"}', value: 1}
  - name: transactions and backups
    interval: 1m
    input_series:
      - {series: 'ashlar_cluster_oldest_prepared_seconds{instance="bad"}', values: 0+60x2}
      - {series: 'ashlar_cluster_oldest_prepared_seconds{instance="good"}', values: 4x2}
      - {series: 'ashlar_backup_failed{instance="bad"}', values: 0 1 1}
      - {series: 'ashlar_backup_failed{instance="good"}', values: 1 0 0}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="AshlarTransactionInDoubt", instance="bad"}', value: 1}
          - {labels: '{alertname="AshlarBackupFailed", instance="bad"}', value: 1}
  - name: the age of backups
    interval: 1m
    input_series:
      - {series: 'ashlar_backup_timestamp_seconds{instance="stopped"}', values: 60x20}
      - {series: 'ashlar_backup_interval_seconds{instance="stopped"}', values: 1x20}
      - {series: 'ashlar_backup_timestamp_seconds{instance="daily"}', values: 60x20}
      - {series: 'ashlar_backup_interval_seconds{instance="daily"}', values: 86400x20}
      - {series: 'ashlar_backup_timestamp_seconds{instance="none"}', values: 0x20}
      - {series: 'ashlar_backup_interval_seconds{instance="none"}', values: 0x20}
      - {series: 'ashlar_backup_timestamp_seconds{instance="outage"}', values: 0+60x20}
      - {series: 'ashlar_backup_interval_seconds{instance="outage"}', values: 1x20}
      - {series: 'ashlar_backup_upload_timestamp_seconds{instance="outage"}', values: 60x20}
      - {series: 'ashlar_backup_upload_enabled{instance="outage"}', values: 1x20}
      - {series: 'ashlar_backup_upload_timestamp_seconds{instance="stopped"}', values: 0x20}
      - {series: 'ashlar_backup_upload_enabled{instance="stopped"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AshlarBackupTooOld", instance="stopped"}', value: 1}
          - {labels: '{alertname="AshlarBackupUploadTooOld", instance="outage"}', value: 1}
