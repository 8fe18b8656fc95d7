# Alert rules for Prometheus. A cluster is one combination of the target labels "namespace" and "job"; either may be missing.
# A target is a node if its job or its container is named after Walnut, or if it had the metrics of one within the last day.
groups:
  - name: walnut.availability
    rules:
      - alert: WalnutClusterDown
        expr: >-
          max by (namespace, job) (up{job=~".*walnut.*"} or up{container="walnut"} or up and on (namespace, job, instance) last_over_time(walnut_build_info[1d])) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot scrape any node of a cluster.
          description: No node of {{ $labels.job }} answers on its HTTP port.
          runbook_url: docs/operate/runbooks.md#walnutclusterdown
      - alert: WalnutNodeDown
        expr: >-
          (up{job=~".*walnut.*"} or up{container="walnut"} or up and on (namespace, job, instance) last_over_time(walnut_build_info[1d])) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape a node.
          description: Node {{ $labels.instance }} has not answered on its HTTP port for 2 minutes.
          runbook_url: docs/operate/runbooks.md#walnutnodedown
      - alert: WalnutNoLeader
        expr: max by (namespace, job) (walnut_has_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The cluster has no leader.
          description: No node of {{ $labels.job }} knows a leader. Appends fail.
          runbook_url: docs/operate/runbooks.md#walnutnoleader
      - alert: WalnutNodeNotReady
        expr: walnut_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is not ready.
          description: Node {{ $labels.instance }} has not been ready for 5 minutes. Its /readyz says why.
          runbook_url: docs/operate/runbooks.md#walnutnodenotready
      - alert: WalnutFrequentElections
        expr: max by (namespace, job) (increase(walnut_leader_changes_total[15m])) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The leader changes often.
          description: The leader of {{ $labels.job }} has changed more than 5 times in 15 minutes.
          runbook_url: docs/operate/runbooks.md#walnutfrequentelections
      - alert: WalnutFollowerLag
        expr: max by (namespace, job, member) (walnut_follower_lag_entries * (1 - walnut_follower_standby) or walnut_follower_lag_entries) > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A follower stays behind the leader.
          description: Member {{ $labels.member }} lacks {{ $value }} committed entries.
          runbook_url: docs/operate/runbooks.md#walnutfollowerlag
      - alert: WalnutStandbyLag
        expr: max by (namespace, job, member) (walnut_follower_lag_seconds * walnut_follower_standby) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A standby stays behind the leader.
          description: A takeover by standby {{ $labels.member }} would lose the records of the last {{ $value | humanizeDuration }}.
          runbook_url: docs/operate/runbooks.md#walnutstandbylag
      - alert: WalnutAppendsRefused
        expr: sum by (namespace, job) (rate(walnut_append_refused_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The leader refuses appends.
          description: The leader of {{ $labels.job }} keeps refusing appends because of overload or their deadlines.
          runbook_url: docs/operate/runbooks.md#walnutappendsrefused
      # Some senders give their password only after a 401, so each request with a password excuses one without credentials.
      - alert: WalnutWebHooksRefused
        expr: |
          sum by (namespace, job, reason) (increase(walnut_webhook_refused_total{reason!="no_credentials"}[15m])) > 0
          or sum by (namespace, job, reason) (increase(walnut_webhook_refused_total{reason="no_credentials"}[15m]))
            > on (namespace, job) group_left () 1.1 * sum by (namespace, job) (increase(walnut_webhook_requests_total{auth="basic"}[15m]))
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Web hooks are refused.
          description: Nodes of {{ $labels.job }} have refused web hooks ({{ $labels.reason }}). Some senders do not deliver them again.
          runbook_url: docs/operate/runbooks.md#walnutwebhooksrefused
      - alert: WalnutCertificateExpiring
        expr: walnut_tls_expiry_timestamp_seconds > 0 and walnut_tls_expiry_timestamp_seconds < time() + 7 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A certificate expires within a week.
          description: The certificate of node {{ $labels.instance }} or of its CA expires at {{ $value | humanizeTimestamp }}.
          runbook_url: docs/operate/runbooks.md#walnutcertificateexpiring
  - name: walnut.performance
    rules:
      - alert: WalnutAppendLatencyHigh
        expr: histogram_quantile(0.99, sum by (namespace, job, le) (rate(walnut_append_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Appends are slow.
          description: The 99th percentile of appends to {{ $labels.job }} is {{ $value | humanizeDuration }}.
          runbook_url: docs/operate/runbooks.md#walnutappendlatencyhigh
      - alert: WalnutSyncLatencyHigh
        expr: histogram_quantile(0.99, rate(walnut_wal_sync_duration_seconds_bucket[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A node's disk is slow.
          description: The 99th percentile of syncs on node {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          runbook_url: docs/operate/runbooks.md#walnutsynclatencyhigh
      - alert: WalnutBufferPoolMisses
        expr: |
          rate(walnut_wal_buffers_allocated_total[5m])
            / (rate(walnut_wal_buffers_allocated_total[5m]) + rate(walnut_wal_buffers_reused_total[5m])) > 0.1
          and rate(walnut_wal_buffers_allocated_total[5m]) > 1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: The WAL allocates many buffers.
          description: On node {{ $labels.instance }}, {{ $value | humanizePercentage }} of the WAL's buffers do not come from its pool.
          runbook_url: docs/operate/runbooks.md#walnutbufferpoolmisses
      - alert: WalnutLockContention
        expr: |
          rate(walnut_wal_contended_appends_total[5m]) / rate(walnut_wal_appended_batches_total[5m]) > 0.05
          and rate(walnut_wal_contended_appends_total[5m]) > 1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: Appends wait for the WAL's lock.
          description: On node {{ $labels.instance }}, {{ $value | humanizePercentage }} of appends wait for the WAL's lock.
          runbook_url: docs/operate/runbooks.md#walnutlockcontention
  - name: walnut.storage
    rules:
      - alert: WalnutDiskSpaceLow
        expr: walnut_disk_free_bytes / walnut_disk_size_bytes < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node's disk is almost full.
          description: Only {{ $value | humanizePercentage }} of the disk of node {{ $labels.instance }} is free.
          runbook_url: docs/operate/runbooks.md#walnutdiskspacelow
      - alert: WalnutCorruptionFound
        expr: |
          increase(walnut_wal_corrupt_ranges_total[1h]) > 0
          or delta(walnut_wal_repaired_entries[1h]) > 0
          or delta(walnut_index_repaired_files[1h]) > 0
          or walnut_wal_damaged_places > 0
        labels:
          severity: warning
        annotations:
          summary: A node has found damaged bytes in its log.
          description: Node {{ $labels.instance }} has found damage within the last hour. Check its disk, even if the damage is repaired.
          runbook_url: docs/operate/runbooks.md#walnutcorruptionfound
  # Every node reports the alarms of all members.
  - name: walnut.alarms
    rules:
      - alert: WalnutAlarmNoSpace
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="no-space"}) > 0
        labels:
          severity: critical
        annotations:
          summary: A member's disk is full.
          description: Member {{ $labels.member }} has no free space for the next segment. Add disk space, or trim or remove logs.
          runbook_url: docs/operate/runbooks.md#walnutalarmnospace
      - alert: WalnutAlarmDamage
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="damage"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A member's log has damage that is not repaired.
          description: Member {{ $labels.member }} has damaged or missing entries in its log. Keep all members running.
          runbook_url: docs/operate/runbooks.md#walnutalarmdamage
      - alert: WalnutAlarmLostRecords
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="lost-records"}) > 0
        labels:
          severity: critical
        annotations:
          summary: Records are lost.
          description: Member {{ $labels.member }} lacks records of which no member has a good copy. Restore a backup, or accept the loss.
          runbook_url: docs/operate/runbooks.md#walnutalarmlostrecords
      - alert: WalnutAlarmSlowDisk
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="slow-disk"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A member's disk hangs or is much slower than the others.
          description: Member {{ $labels.member }} has a slow disk. Check the device.
          runbook_url: docs/operate/runbooks.md#walnutalarmslowdisk
      - alert: WalnutAlarmClock
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="clock"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member's clock is wrong.
          description: Member {{ $labels.member }} has a clock that differs from the others by more than 5 s. Check time synchronisation.
          runbook_url: docs/operate/runbooks.md#walnutalarmclock
      - alert: WalnutAlarmFutureTime
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="future-time"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The time of the logs is in the future, so records do not age.
          description: The leader {{ $labels.member }} cannot set the time of the logs back. Start and upgrade all members, and check their clocks.
          runbook_url: docs/operate/runbooks.md#walnutalarmfuturetime
      - alert: WalnutAlarmArchive
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="archive"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member cannot use the store of archived records.
          description: Member {{ $labels.member }} cannot archive records or read archived ones. Its log says why.
          runbook_url: docs/operate/runbooks.md#walnutalarmarchive
      - alert: WalnutAlarmArchiveDamage
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="archive-damage"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: An object with archived records is damaged or missing.
          description: The log of member {{ $labels.member }} names the object. Put back a good copy.
          runbook_url: docs/operate/runbooks.md#walnutalarmarchivedamage
      - alert: WalnutAlarmArchiveShared
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="archive-shared"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Another copy of the cluster has used its archive.
          description: Member {{ $labels.member }} deletes no packs. Check that the cluster runs on its newest data directories.
          runbook_url: docs/operate/runbooks.md#walnutalarmarchiveshared
      - alert: WalnutAlarmErasure
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="erasure"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Removed records may not be erased in time.
          description: The log of member {{ $labels.member }} says what keeps them in its files.
          runbook_url: docs/operate/runbooks.md#walnutalarmerasure
      - alert: WalnutAlarmSharedMachine
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="shared-machine"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The failure of one machine would stop the cluster.
          description: At least half of the voters share the machine of member {{ $labels.member }}.
          runbook_url: docs/operate/runbooks.md#walnutalarmsharedmachine
      - alert: WalnutAlarmSharedZone
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="shared-zone"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The failure of one zone would stop the cluster.
          description: At least half of the voters share the zone of member {{ $labels.member }}.
          runbook_url: docs/operate/runbooks.md#walnutalarmsharedzone
      - alert: WalnutAlarmMayBootstrap
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="may-bootstrap"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Members that lose their disks could bootstrap a new, empty cluster.
          description: Member {{ $labels.member }} runs without cluster.join set to always.
          runbook_url: docs/operate/runbooks.md#walnutalarmmaybootstrap
      - alert: WalnutAlarmHeap
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="heap"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member's heap is nearly full of logs, cursors or producers.
          description: The state takes over 80 % of its limit on member {{ $labels.member }}. Delete what is no longer used, or raise the heap.
          runbook_url: docs/operate/runbooks.md#walnutalarmheap
      - alert: WalnutHeapFull
        expr: increase(walnut_state_heap_refused_total[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: Requests are refused because a member's heap is full.
          description: The leader {{ $labels.instance }} refuses new logs, cursors, producers or compactions. Delete what is no longer used, or raise the heap.
          runbook_url: docs/operate/runbooks.md#walnutheapfull
      - alert: WalnutStateInvariantBroken
        expr: walnut_state_broken_invariants > 0
        labels:
          severity: critical
        annotations:
          summary: A node has found its state inconsistent.
          description: The state of the logs on {{ $labels.instance }} breaks an invariant, which is a bug in Walnut. The node continues. Keep your backups, and report the bug.
          runbook_url: docs/operate/runbooks.md#walnutstateinvariantbroken
      - alert: WalnutKafkaGroupsHeapHigh
        expr: walnut_kafka_groups_heap_bytes > 0.8 * walnut_kafka_groups_heap_limit_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Kafka's consumer groups have nearly used up their share of the heap.
          description: Groups take over 80 % of their limit on the leader {{ $labels.instance }}. Delete unused groups, or raise the heap.
          runbook_url: docs/operate/runbooks.md#walnutkafkagroupsheaphigh
      - alert: WalnutAlarmLagging
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="lagging"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member is more than 10 s behind.
          description: Member {{ $labels.member }} is behind the leader. Run 'walnut explain why-lagging'.
          runbook_url: docs/operate/runbooks.md#walnutalarmlagging
      - alert: WalnutAlarmUnreachable
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="unreachable"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A member does not answer the leader.
          description: Member {{ $labels.member }} does not answer. Start it, or check its disk and the network to its peer port.
          runbook_url: docs/operate/runbooks.md#walnutalarmunreachable
      - alert: WalnutAlarmSecurity
        expr: max by (namespace, job, member) (walnut_alarm_active{alarm="security"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A member's access file or certificates need attention.
          description: Member {{ $labels.member }} has a different access file, cannot reload its credentials, or has an expiring certificate. See its log.
          runbook_url: docs/operate/runbooks.md#walnutalarmsecurity
  # Without the labels "cursor" and "log", an alert is about the worst cursor that has no series of its own.
  - name: walnut.consumers
    rules:
      - alert: WalnutConsumerStuck
        expr: max by (namespace, job, log, cursor) (walnut_cursor_stalled_seconds) > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A consumer makes no progress although records are waiting.
          description: >-
            {{ if $labels.cursor }}Cursor {{ $labels.cursor }} of log {{ $labels.log }}{{ else }}A cursor that the metrics do not name{{ end }}
            has not moved for {{ $value | humanizeDuration }}.
          runbook_url: docs/operate/runbooks.md#walnutconsumerstuck
      - alert: WalnutWorkerFailing
        expr: max by (namespace, job, log, cursor, error_type) (walnut_worker_failing_offset) > -1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A worker cannot get past a record.
          description: >-
            Group {{ $labels.cursor }} fails at offset {{ $value | printf "%.0f" }} of log {{ $labels.log }} with {{ $labels.error_type }}.
            Run 'walnut group describe {{ $labels.cursor }}' for the whole error.
          runbook_url: docs/operate/runbooks.md#walnutworkerfailing
      - alert: WalnutConsumerLagHigh
        expr: max by (namespace, job, log, cursor) (walnut_cursor_lag_seconds) > 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A consumer is more than an hour behind.
          description: >-
            {{ if $labels.cursor }}Cursor {{ $labels.cursor }} of log {{ $labels.log }}{{ else }}A cursor that the metrics do not name{{ end }}
            is {{ $value | humanizeDuration }} behind.
          runbook_url: docs/operate/runbooks.md#walnutconsumerlaghigh
      - alert: WalnutJobsFailing
        expr: >-
          max by (namespace, job, log, cursor)
          (increase(walnut_queue_dead_letters_total[15m]) + increase(walnut_queue_trimmed_jobs_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Jobs have ended without being acknowledged.
          description: Jobs of queue {{ $labels.cursor }} of log {{ $labels.log }} have become dead letters, or were trimmed.
          runbook_url: docs/operate/runbooks.md#walnutjobsfailing
      # A series begins with its first dead letter, which increase() does not see.
      - alert: WalnutWorkerDeadLetters
        expr: |
          sum by (namespace, job, log, cursor) (
            (walnut_worker_dead_letters_total unless last_over_time(walnut_worker_dead_letters_total[5m] offset 15m))
            or increase(walnut_worker_dead_letters_total[15m])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: Workers have given up records.
          description: >-
            {{ if $labels.cursor }}Group {{ $labels.cursor }} of log {{ $labels.log }}{{ else }}A group that the metrics do not name{{ end }}
            has moved records to its dead-letter log.
          runbook_url: docs/operate/runbooks.md#walnutworkerdeadletters
      - alert: WalnutRetentionWaits
        expr: max by (namespace, job, log, cursor) (walnut_queue_kept_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A log is outgrowing its retention, and can fill the disks.
          description: >-
            {{ if $labels.cursor }}Queue {{ $labels.cursor }} of log {{ $labels.log }}{{ else }}A queue that the metrics do not name{{ end }}
            keeps {{ $value }} records that retention would have removed.
          runbook_url: docs/operate/runbooks.md#walnutretentionwaits
      - alert: WalnutDeadLettersStuck
        expr: max by (namespace, job, log, cursor) (walnut_queue_dead_pending_jobs) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The leader cannot write dead letters.
          description: >-
            {{ if $labels.cursor }}Queue {{ $labels.cursor }} of log {{ $labels.log }}{{ else }}A queue that the metrics do not name{{ end }}
            has {{ $value }} failed jobs without a dead letter.
          runbook_url: docs/operate/runbooks.md#walnutdeadlettersstuck
