# For "promtool test rules". In each case, the series with "bad" in a label are just beyond a limit, and the others are just within it.
rule_files:
  - ../../../../deploy/helm/walnut/files/alerts.yaml

tests:
  - name: a node that is down, but not a target of another kind
    interval: 1m
    input_series:
      - {series: 'up{instance="bad"}', values: 1 0x20}
      - {series: 'walnut_build_info{instance="bad"}', values: 1 stale}
      - {series: 'up{instance="good"}', values: 1x20}
      - {series: 'walnut_build_info{instance="good"}', values: 1x20}
      - {series: 'up{job="database", instance="a"}', values: 0x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="WalnutNodeDown", instance="bad"}', value: 1}
  - name: consumers that are stuck or far behind, once for all nodes
    interval: 1m
    input_series:
      - {series: 'walnut_cursor_stalled_seconds{instance="a", log="l", cursor="bad"}', values: 601x15 stale}
      - {series: 'walnut_cursor_stalled_seconds{instance="b", log="l", cursor="bad"}', values: 601x16}
      - {series: 'walnut_cursor_stalled_seconds{instance="b", log="l", cursor="good"}', values: 600x16}
      - {series: 'walnut_cursor_stalled_seconds{instance="b", job="bad-unnamed"}', values: 601x16}
      - {series: 'walnut_worker_failing_offset{instance="b", log="l", cursor="bad", error_type="E"}', values: 0x16}
      - {series: 'walnut_worker_failing_offset{instance="b"}', values: -1x16}
      - {series: 'walnut_cursor_lag_seconds{instance="b", log="l", cursor="bad-slow"}', values: 3601x16}
      - {series: 'walnut_cursor_lag_seconds{instance="b", log="l", cursor="good"}', values: 3600x16}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="WalnutConsumerStuck", log="l", cursor="bad"}', value: 1}
          - {labels: '{alertname="WalnutConsumerStuck", job="bad-unnamed"}', value: 1}
          - {labels: '{alertname="WalnutWorkerFailing", log="l", cursor="bad", error_type="E"}', value: 1}
          - {labels: '{alertname="WalnutConsumerLagHigh", log="l", cursor="bad-slow"}', value: 1}
  - name: queues whose jobs fail, or whose dead letters are not written
    interval: 1m
    input_series:
      - {series: 'walnut_queue_dead_letters_total{log="l", cursor="bad-letters"}', values: 3x5 4x5}
      - {series: 'walnut_queue_trimmed_jobs_total{log="l", cursor="bad-letters"}', values: 0x11}
      - {series: 'walnut_queue_dead_letters_total{log="l", cursor="bad-trim"}', values: 0x11}
      - {series: 'walnut_queue_trimmed_jobs_total{log="l", cursor="bad-trim"}', values: 0x5 1x5}
      - {series: 'walnut_queue_dead_letters_total{log="l", cursor="good"}', values: 3x11}
      - {series: 'walnut_queue_trimmed_jobs_total{log="l", cursor="good"}', values: 3x11}
      - {series: 'walnut_queue_dead_pending_jobs{log="l", cursor="bad"}', values: 1x11}
      - {series: 'walnut_queue_dead_pending_jobs{log="l", cursor="good"}', values: 0x7 1x3}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutJobsFailing", log="l", cursor="bad-letters"}', value: 1}
          - {labels: '{alertname="WalnutJobsFailing", log="l", cursor="bad-trim"}', value: 1}
          - {labels: '{alertname="WalnutDeadLettersStuck", log="l", cursor="bad"}', value: 1}
  - name: queues that hold back retention for long
    interval: 1m
    input_series:
      - {series: 'walnut_queue_kept_records{log="l", cursor="bad"}', values: 0x3 5+5x8}
      - {series: 'walnut_queue_kept_records{log="l", cursor="good"}', values: 0x7 9x3}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutRetentionWaits", log="l", cursor="bad"}', value: 1}
  - name: dead letters of workers, including the first ones of a series, but not old ones or a missed scrape
    interval: 1m
    input_series:
      - {series: 'walnut_worker_dead_letters_total{log="l", cursor="bad-more"}', values: 3x25 4x5}
      - {series: 'walnut_worker_dead_letters_total{log="l", cursor="bad-first"}', values: _x25 1x5}
      - {series: 'walnut_worker_dead_letters_total{job="bad-unnamed"}', values: 0x25 1x5}
      - {series: 'walnut_worker_dead_letters_total{job="good-new-node"}', values: _x25 0x5}
      - {series: 'walnut_worker_dead_letters_total{log="l", cursor="good"}', values: 3x14 stale 3x15}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="WalnutWorkerDeadLetters", log="l", cursor="bad-more"}', value: 1}
          - {labels: '{alertname="WalnutWorkerDeadLetters", log="l", cursor="bad-first"}', value: 1}
          - {labels: '{alertname="WalnutWorkerDeadLetters", job="bad-unnamed"}', value: 1}
  - name: a single refused web hook, but not a sender that gives its password to another node after a 401
    interval: 1m
    input_series:
      - {series: 'walnut_webhook_refused_total{job="bad", reason="too_large"}', values: 0x5 1x5}
      - {series: 'walnut_webhook_refused_total{job="bad", reason="no_credentials"}', values: 0x5 1x5}
      - {series: 'walnut_webhook_requests_total{job="bad", auth="basic"}', values: 0x11}
      - {series: 'walnut_webhook_requests_total{job="bad", auth="other"}', values: 0+100x11}
      - {series: 'walnut_webhook_refused_total{job="good", instance="a", reason="invalid"}', values: 7x11}
      - {series: 'walnut_webhook_refused_total{job="good", instance="a", reason="no_credentials"}', values: 0+3x11}
      - {series: 'walnut_webhook_requests_total{job="good", instance="b", auth="basic"}', values: 0+3x11}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutWebHooksRefused", job="bad", reason="too_large"}', value: 1}
          - {labels: '{alertname="WalnutWebHooksRefused", job="bad", reason="no_credentials"}', value: 1}
  - name: clusters of which no node answers, also if none ever has
    interval: 1m
    input_series:
      - {series: 'up{job="bad", instance="a"}', values: 1 0x5}
      - {series: 'walnut_build_info{job="bad", instance="a"}', values: 1 stale}
      - {series: 'up{job="bad-walnut", instance="a"}', values: 0x6}
      - {series: 'up{job="bad-chart", container="walnut", instance="a"}', values: 0x6}
      - {series: 'up{job="good-walnut", instance="a"}', values: 0x6}
      - {series: 'up{job="good-walnut", instance="b"}', values: 1x6}
      - {series: 'up{job="database", instance="a"}', values: 0x6}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="WalnutClusterDown", job="bad"}', value: 1}
          - {labels: '{alertname="WalnutClusterDown", job="bad-walnut"}', value: 1}
          - {labels: '{alertname="WalnutClusterDown", job="bad-chart"}', value: 1}
      - expr: count(ALERTS{alertstate="firing", alertname="WalnutNodeDown"})
        eval_time: 5m
        exp_samples:
          - {labels: '{}', value: 4}
  - name: a cluster without a leader, but not one with a node that is cut off
    interval: 1m
    input_series:
      - {series: 'walnut_has_leader{namespace="bad", instance="a"}', values: 0x5}
      - {series: 'walnut_has_leader{namespace="good", instance="a"}', values: 0x5}
      - {series: 'walnut_has_leader{namespace="good", instance="b"}', values: 1x5}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="WalnutNoLeader", namespace="bad"}', value: 1}
  - name: a node that is not ready, but not a restart
    interval: 1m
    input_series:
      - {series: 'walnut_ready{instance="bad"}', values: 0x10}
      - {series: 'walnut_ready{instance="good"}', values: 0x3 1x7}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WalnutNodeNotReady", instance="bad"}', value: 1}
  - name: frequent elections, but not a rolling restart
    interval: 1m
    input_series:
      - {series: 'walnut_leader_changes_total{job="bad"}', values: 1+1x20}
      - {series: 'walnut_leader_changes_total{job="good"}', values: 1 2 3 1 2x16}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="WalnutFrequentElections", job="bad"}', value: 1}
  - name: follower lag
    interval: 1m
    input_series:
      - {series: 'walnut_follower_lag_entries{member="bad"}', values: 1001x10}
      - {series: 'walnut_follower_lag_entries{member="good"}', values: 1000x10}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WalnutFollowerLag", member="bad"}', value: 1}
  - name: the lag of a standby counts in seconds
    interval: 1m
    input_series:
      - {series: 'walnut_follower_standby{member="bad"}', values: 1x10}
      - {series: 'walnut_follower_lag_seconds{member="bad"}', values: 61x10}
      - {series: 'walnut_follower_standby{member="good"}', values: 1x10}
      - {series: 'walnut_follower_lag_seconds{member="good"}', values: 60x10}
      - {series: 'walnut_follower_lag_entries{member="good"}', values: 5000x10}
      - {series: 'walnut_follower_standby{member="voter"}', values: 0x10}
      - {series: 'walnut_follower_lag_seconds{member="voter"}', values: 61x10}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WalnutStandbyLag", member="bad"}', value: 1}
  - name: refusals that go on, but not a single burst
    interval: 1m
    input_series:
      - {series: 'walnut_append_refused_total{job="bad"}', values: 0+1x20}
      - {series: 'walnut_append_refused_total{job="good"}', values: 0 500x19}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="WalnutAppendsRefused", job="bad"}', value: 1}
  - name: a certificate that expires, but not a node without TLS
    interval: 1m
    input_series:
      - {series: 'walnut_tls_expiry_timestamp_seconds{instance="bad"}', values: 600000x20}
      - {series: 'walnut_tls_expiry_timestamp_seconds{instance="good"}', values: 610000x20}
      - {series: 'walnut_tls_expiry_timestamp_seconds{instance="plain"}', values: 0x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="WalnutCertificateExpiring", instance="bad"}', value: 1}
  - name: append latency
    interval: 1m
    input_series:
      - {series: 'walnut_append_duration_seconds_bucket{job="bad", le="0.1"}', values: 0+985x20}
      - {series: 'walnut_append_duration_seconds_bucket{job="bad", le="0.25"}', values: 0+1000x20}
      - {series: 'walnut_append_duration_seconds_bucket{job="bad", le="+Inf"}', values: 0+1000x20}
      - {series: 'walnut_append_duration_seconds_bucket{job="good", le="0.1"}', values: 0+995x20}
      - {series: 'walnut_append_duration_seconds_bucket{job="good", le="0.25"}', values: 0+1000x20}
      - {series: 'walnut_append_duration_seconds_bucket{job="good", le="+Inf"}', values: 0+1000x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="WalnutAppendLatencyHigh", job="bad"}', value: 1}
  - name: sync latency
    interval: 1m
    input_series:
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="bad", le="0.05"}', values: 0+985x20}
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="bad", le="0.1"}', values: 0+1000x20}
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="bad", le="+Inf"}', values: 0+1000x20}
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="good", le="0.05"}', values: 0+995x20}
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="good", le="0.1"}', values: 0+1000x20}
      - {series: 'walnut_wal_sync_duration_seconds_bucket{instance="good", le="+Inf"}', values: 0+1000x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="WalnutSyncLatencyHigh", instance="bad"}', value: 1}
  - name: buffer pool misses, but not on an idle node
    interval: 1m
    input_series:
      - {series: 'walnut_wal_buffers_allocated_total{instance="bad"}', values: 0+110x20}
      - {series: 'walnut_wal_buffers_reused_total{instance="bad"}', values: 0+890x20}
      - {series: 'walnut_wal_buffers_allocated_total{instance="good"}', values: 0+90x20}
      - {series: 'walnut_wal_buffers_reused_total{instance="good"}', values: 0+910x20}
      - {series: 'walnut_wal_buffers_allocated_total{instance="idle"}', values: 0+1x20}
      - {series: 'walnut_wal_buffers_reused_total{instance="idle"}', values: 0+1x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="WalnutBufferPoolMisses", instance="bad"}', value: 1}
  - name: lock contention, but not on an idle node
    interval: 1m
    input_series:
      - {series: 'walnut_wal_contended_appends_total{instance="bad"}', values: 0+110x20}
      - {series: 'walnut_wal_appended_batches_total{instance="bad"}', values: 0+2000x20}
      - {series: 'walnut_wal_contended_appends_total{instance="good"}', values: 0+90x20}
      - {series: 'walnut_wal_appended_batches_total{instance="good"}', values: 0+2000x20}
      - {series: 'walnut_wal_contended_appends_total{instance="idle"}', values: 0+1x20}
      - {series: 'walnut_wal_appended_batches_total{instance="idle"}', values: 0+2x20}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="WalnutLockContention", instance="bad"}', value: 1}
  - name: disk space
    interval: 1m
    input_series:
      - {series: 'walnut_disk_free_bytes{instance="bad"}', values: 14x10}
      - {series: 'walnut_disk_size_bytes{instance="bad"}', values: 100x10}
      - {series: 'walnut_disk_free_bytes{instance="good"}', values: 16x10}
      - {series: 'walnut_disk_size_bytes{instance="good"}', values: 100x10}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WalnutDiskSpaceLow", instance="bad"}', value: 1}
  - name: damage that was read, repaired or is still there, but not a restart after an old repair
    interval: 1m
    input_series:
      - {series: 'walnut_wal_corrupt_ranges_total{instance="bad-read"}', values: 0 1x70}
      - {series: 'walnut_wal_repaired_entries{instance="bad-repaired"}', values: 0 7x70}
      - {series: 'walnut_wal_damaged_places{instance="bad-still"}', values: 0 1x70}
      - {series: 'walnut_wal_corrupt_ranges_total{instance="good"}', values: 3 0x70}
      - {series: 'walnut_wal_repaired_entries{instance="good"}', values: 7 0x70}
      - {series: 'walnut_wal_damaged_places{instance="good"}', values: 0x70}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="WalnutCorruptionFound", instance="bad-read"}', value: 1}
          - {labels: '{alertname="WalnutCorruptionFound", instance="bad-repaired"}', value: 1}
          - {labels: '{alertname="WalnutCorruptionFound", instance="bad-still"}', value: 1}
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="WalnutCorruptionFound", instance="bad-still"}', value: 1}
  - name: refusals for lack of heap fire while they go on
    interval: 1m
    input_series:
      - {series: 'walnut_state_heap_refused_total{instance="bad"}', values: 0+1x12}
      - {series: 'walnut_state_heap_refused_total{instance="good"}', values: 0 3x12}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutHeapFull", instance="bad"}', value: 1}
  - name: a broken invariant fires at once
    interval: 1m
    input_series:
      - {series: 'walnut_state_broken_invariants{instance="bad"}', values: 0 1}
      - {series: 'walnut_state_broken_invariants{instance="good"}', values: 0 0}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="WalnutStateInvariantBroken", instance="bad"}', value: 1}
  - name: consumer groups come close to their limit
    interval: 1m
    input_series:
      - {series: 'walnut_kafka_groups_heap_bytes{instance="bad"}', values: 81x12}
      - {series: 'walnut_kafka_groups_heap_limit_bytes{instance="bad"}', values: 100x12}
      - {series: 'walnut_kafka_groups_heap_bytes{instance="without-port"}', values: 0x12}
      - {series: 'walnut_kafka_groups_heap_limit_bytes{instance="without-port"}', values: 0x12}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutKafkaGroupsHeapHigh", instance="bad"}', value: 1}
  - name: each alarm fires once for its member, however many nodes report it
    interval: 1m
    input_series:
      - {series: 'walnut_alarm_active{instance="a", alarm="no-space", member="bad-no-space"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="damage", member="bad-damage"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="lost-records", member="bad-lost-records"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="slow-disk", member="bad-slow-disk"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="clock", member="bad-clock"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="future-time", member="bad-future-time"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="heap", member="bad-heap"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="archive", member="bad-archive"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="archive-damage", member="bad-archive-damage"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="archive-shared", member="bad-archive-shared"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="erasure", member="bad-erasure"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="shared-machine", member="bad-shared-machine"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="shared-zone", member="bad-shared-zone"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="may-bootstrap", member="bad-may-bootstrap"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="lagging", member="bad-lagging"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="unreachable", member="bad-unreachable"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="security", member="bad-security"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="b", alarm="no-space", member="bad-no-space"}', values: 1x12}
      - {series: 'walnut_alarm_active{instance="a", alarm="no-space", member="good"}', values: 0x12}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="WalnutAlarmNoSpace", member="bad-no-space"}', value: 1}
          - {labels: '{alertname="WalnutAlarmLostRecords", member="bad-lost-records"}', value: 1}
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WalnutAlarmNoSpace", member="bad-no-space"}', value: 1}
          - {labels: '{alertname="WalnutAlarmDamage", member="bad-damage"}', value: 1}
          - {labels: '{alertname="WalnutAlarmLostRecords", member="bad-lost-records"}', value: 1}
          - {labels: '{alertname="WalnutAlarmSlowDisk", member="bad-slow-disk"}', value: 1}
          - {labels: '{alertname="WalnutAlarmClock", member="bad-clock"}', value: 1}
          - {labels: '{alertname="WalnutAlarmFutureTime", member="bad-future-time"}', value: 1}
          - {labels: '{alertname="WalnutAlarmHeap", member="bad-heap"}', value: 1}
          - {labels: '{alertname="WalnutAlarmArchive", member="bad-archive"}', value: 1}
          - {labels: '{alertname="WalnutAlarmArchiveDamage", member="bad-archive-damage"}', value: 1}
          - {labels: '{alertname="WalnutAlarmArchiveShared", member="bad-archive-shared"}', value: 1}
          - {labels: '{alertname="WalnutAlarmErasure", member="bad-erasure"}', value: 1}
          - {labels: '{alertname="WalnutAlarmSharedMachine", member="bad-shared-machine"}', value: 1}
          - {labels: '{alertname="WalnutAlarmSharedZone", member="bad-shared-zone"}', value: 1}
          - {labels: '{alertname="WalnutAlarmMayBootstrap", member="bad-may-bootstrap"}', value: 1}
          - {labels: '{alertname="WalnutAlarmLagging", member="bad-lagging"}', value: 1}
          - {labels: '{alertname="WalnutAlarmUnreachable", member="bad-unreachable"}', value: 1}
          - {labels: '{alertname="WalnutAlarmSecurity", member="bad-security"}', value: 1}
