# Prometheus alert rules for Millrace (docs/operating/monitoring.md). They expect one scrape job for each cluster, with a name that
# begins with "millrace". tests/e2e/operations/test_alerts.py makes each one fire. It shortens the durations, which must therefore be written
# in minutes: `5m`, or `5 * 60`.
groups:
  - name: millrace-cluster
    rules:
      - alert: MillraceNodeDown
        expr: up{job=~"millrace.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: "Read the node's log. A node that is still starting shows at /health what it waits for."

      # Every problem of /health that has no rule of its own, also those that a later release adds.
      - alert: MillraceProblem
        expr: >-
          millrace_problem{kind!~"storage_failed|partitions_offline|refusing_writes|deletion_suspended|tiering_failing|mirror_failing|certificate|unauthenticated_listener"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports the problem {{ $labels.kind }}."
          description: "/health and `millrace cluster status` give the reason."

      - alert: MillraceDeletionSuspended
        expr: millrace_problem{kind="deletion_suspended"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has suspended retention and compaction, so disks may fill."
          description: "Its clock disagrees with the other nodes, or the brokers have different defaults. /health says which."

      - alert: MillraceMirrorFailing
        expr: millrace_mirror_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror {{ $labels.mirror }} does not copy everything."
          description: "`millrace mirror status` says why."

      - alert: MillraceMirrorLag
        expr: millrace_mirror_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.topic }} is more than 15 minutes behind its source."
          description: "A failover would lose these records. Check the mirror's throttle, and whether it is paused."

      - alert: MillraceTieringFailing
        expr: millrace_problem{kind="tiering_failing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its object store, so old records may be unreadable and disks may fill."
          description: "/health and `millrace tier status` say why."

      - alert: MillraceUploadLag
        expr: millrace_tier_upload_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The uploads of {{ $labels.topic }} on {{ $labels.instance }} are more than 15 minutes late."
          description: "Check the object store, remote.log.manager.copier.thread.pool.size and the rate limit for uploads."

      - alert: MillraceBackupOld
        expr: min by (job) (millrace_backup_age_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The newest restore point of {{ $labels.job }} is more than an hour old."
          description: "`millrace backup now` says why no new one can be made."

      - alert: MillraceBrokerFenced
        expr: max by (job) (millrace_cluster_brokers{state="fenced"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are stopped or cannot reach the controller."
          description: "`millrace cluster status` names them. Decommission a broker that will not return."

      - alert: MillraceRestarting
        expr: changes(process_start_time_seconds{job=~"millrace.*"}[60m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started at least three times within an hour."
          description: "Look for the exit code and for the OOM killer in the journal."

      - alert: MillraceNoActiveController
        expr: sum by (job) (millrace_active_controller) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has {{ $value }} active controllers instead of one."
          description: "No leader can be elected until a majority of the voters is running and connected."

      - alert: MillracePartitionsOffline
        expr: max by (job) (millrace_cluster_leaderless_partitions) > 0 or sum by (job) (millrace_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither read nor written."
          description: "`millrace partition list --leaderless` shows which brokers must return."

      - alert: MillraceUnderMinIsr
        expr: sum by (job) (millrace_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse writes with acks=all."
          description: "Too few replicas are in sync. See `millrace cluster status`."

      - alert: MillraceUnderReplicated
        expr: sum by (job) (millrace_under_replicated_partitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have replicas that are not in sync."
          description: "See `millrace partition list --under-replicated`."

      - alert: MillraceIsrFlapping
        expr: changes(millrace_isr_shrinks_total[60m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "Followers of {{ $labels.instance }} keep leaving the ISR."
          description: "Unless brokers are being restarted, check the network and the followers' disks."

      - alert: MillraceUncleanElection
        expr: max by (job) (increase(millrace_cluster_unclean_elections_total[30m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica outside the ISR has become leader."
          description: "Acknowledged records may be lost. Check which topics have unclean.leader.election.enable."

  - name: millrace-storage
    rules:
      - alert: MillraceDiskFilling
        expr: millrace_log_dir_free_bytes < millrace_log_dir_floor_bytes + 0.1 * millrace_log_dir_total_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} is within 10 % of refusing writes."
          description: "Shorten retention, move partitions or add space."

      - alert: MillraceDiskFull
        expr: millrace_log_dir_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} is full and refuses writes."
          description: "Writes continue by themselves when there is space again."

      - alert: MillraceDirectoryFailed
        expr: millrace_log_dir_offline == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} has failed."
          description: "Repair or replace the disk, then restart the broker."

      - alert: MillraceDamagedData
        expr: millrace_damaged_ranges > 0 or increase(millrace_damaged_batches_total[30m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damaged records."
          description: "The broker's log names the file and the position. Check the disk."

      - alert: MillraceCompactionFailing
        expr: millrace_cleaner_uncleanable_partitions > 0 or increase(millrace_cleaner_failed_runs_total[30m]) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact some partitions."
          description: "They grow without limit. The lines of the logger `cleaner` give the reason."

  - name: millrace-requests
    rules:
      - alert: MillraceSlowProduce
        expr: histogram_quantile(0.99, rate(millrace_request_seconds_bucket{api="Produce"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1 % of the produce requests to {{ $labels.instance }} take over a second."
          description: "Compare millrace_sync_seconds of all brokers, because acks=all waits for the slowest replica."

      - alert: MillraceProduceErrors
        expr: rate(millrace_produce_rejected_total[5m]) > 0.05 * rate(millrace_produced_batches_total[5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects more than one batch for every 20 that it accepts."
          description: "The producers' logs have the error codes."

      - alert: MillraceLoopBlocked
        expr: max by (job, instance) (millrace_loop_longest_turn_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An event loop of {{ $labels.instance }} is repeatedly blocked for over a second."
          description: "Look for a stalling disk, for swapping and for CPU limits."

      - alert: MillraceRequestMemoryFull
        expr: rate(millrace_request_memory_stops_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} pauses connections because their requests do not fit in memory."
          description: "Raise queued.max.request.bytes, or give the producers a quota."

      - alert: MillraceConnectionsRefused
        expr: rate(millrace_connections_refused_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections ({{ $labels.reason }})."
          description: "Look for a client that leaks connections before you raise the limit."

      - alert: MillraceClientsThrottled
        expr: count by (job, instance, quota) (millrace_quota_client_throttle_seconds)
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} delays {{ $value }} clients because of their {{ $labels.quota }} quota."
          description: "millrace_quota_client_throttle_seconds names them."

  - name: millrace-groups
    rules:
      - alert: MillraceGroupStalled
        expr: >-
          max by (job, group) (millrace_group_lag_records > 1 and changes(millrace_group_committed_offset[5m]) == 0)
          and on (job, group) millrace_group_state{state!="Empty"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has members, but makes no progress on a partition."
          description: "Run `millrace group explain {{ $labels.group }}`."

      - alert: MillraceGroupLagGrowing
        expr: >-
          sum by (job, group) (millrace_group_lag_records) > 10000
          and sum by (job, group) (deriv(millrace_group_lag_records[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind, and its lag grows."
          description: "Run `millrace group explain {{ $labels.group }}`. Delete the group if it is no longer used."

      - alert: MillraceGroupRebalancing
        expr: max by (job, group) (millrace_group_state{state!~"Stable|Empty|Dead"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The rebalance of group {{ $labels.group }} does not end."
          description: "Look for members that restart or do not call poll()."

      - alert: MillraceGroupsOmitted
        expr: millrace_groups_omitted > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} exports no lag for {{ $value }} groups."
          description: "Raise metrics.group.series.max, or delete unused groups."

      - alert: MillraceTransactionOpen
        expr: millrace_open_transaction_seconds > 20 * 60
        labels: {severity: warning}
        annotations:
          summary: "A transaction has blocked read_committed consumers of {{ $labels.topic }}-{{ $labels.partition }} for 20 minutes."
          description: "That is longer than the default of transaction.max.timeout.ms. Run `millrace transaction find-hanging`."

  - name: millrace-security
    rules:
      - alert: MillraceCertificateExpiring
        expr: millrace_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days."
          description: "Replace the file. The broker needs no restart."

      - alert: MillraceCertificateReloadFailing
        expr: millrace_tls_reload_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The changed certificate of {{ $labels.listener }} on {{ $labels.instance }} cannot be loaded."
          description: "The previous one is still in use, but the next start would fail. The broker's log gives the reason."

      - alert: MillraceUnauthenticatedListener
        expr: millrace_unauthenticated_listeners > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} accepts connections from other machines without authentication."
          description: "/health names the listeners. `millrace secure-init` sets up TLS and logins."

      - alert: MillraceLoginsFailing
        expr: sum by (job) (rate(millrace_sasl_logins_total{result="failed"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Logins keep failing."
          description: "The audit log has the addresses."

      - alert: MillraceRequestsDenied
        expr: sum by (job) (rate(millrace_authorization_denials_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "ACLs keep denying requests."
          description: "The audit log has the users and the resources."

  - name: millrace-services
    rules:
      - alert: MillraceServiceErrors
        expr: >-
          sum by (job, instance, service) (rate(millrace_http_requests_total{service=~"registry|rest|connect|sql",status=~"5.."}[5m]))
          > 0.05 * sum by (job, instance, service) (rate(millrace_http_requests_total{route!="/metrics"}[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The service {{ $labels.service }} on {{ $labels.instance }} fails more than 5 % of its requests."
          description: "Usually it cannot reach the brokers, or a partition has no leader. The responses give the reason."

      - alert: MillraceSqlNotReady
        expr: millrace_sql_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The SQL server on {{ $labels.instance }} has not applied its statements."
          description: "Its log and its /health give the reason."

      - alert: MillraceSqlQueryFailing
        expr: max by (job, query) (max_over_time(millrace_sql_failing[2m])) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Query {{ $labels.query }} keeps failing."
          description: "`EXPLAIN {{ $labels.query }};` gives the reason. The server tries again by itself."

      - alert: MillraceSqlQueryBehind
        expr: sum by (job, query) (millrace_sql_lag) > 10000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Query {{ $labels.query }} is {{ $value }} records behind."
          description: "Unless it is new or restores its state, look for a quota, or add threads, servers or partitions."

      - alert: MillraceSqlProblems
        expr: sum by (job, query) (increase(millrace_sql_problems_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Query {{ $labels.query }} meets records that it cannot read or compute."
          description: "The stream ksql_processing_log has the reasons and the offsets."

  - name: millrace-connect
    rules:
      - alert: MillraceConnectFailed
        expr: max by (job, connector) (millrace_connect_task_failed or millrace_connect_connector_failed) == 1
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed."
          description: "`millrace connect status` gives the reason. It stays down until it is restarted or changed."

      - alert: MillraceConnectWaiting
        expr: max by (job, connector) (millrace_connect_task_waiting) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} waits for a system, or for its topic, table or file."
          description: "`millrace connect status` names it. The connector resumes by itself when it is available."

      - alert: MillraceCaptureBehind
        expr: max by (job, connector) (millrace_connect_task_delay_seconds) > 5 * 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} is {{ $value | humanizeDuration }} behind its database."
          description: "`millrace connect status` says what it does. It must catch up before the server deletes that part of its log."

      - alert: MillraceCaptureRetainsWal
        expr: max by (job, connector) (millrace_connect_task_retained_bytes) > 4e9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "PostgreSQL keeps {{ $value | humanize1024 }}B of WAL for connector {{ $labels.connector }}."
          description: "A snapshot, a long transaction or a stopped task holds the slot back. Watch the database's disk."

      - alert: MillraceConnectMissedRecords
        expr: sum by (job, connector) (millrace_connect_task_missed_records_total) > 0
        labels: {severity: critical}
        annotations:
          summary: "Records were deleted before connector {{ $labels.connector }} had stored them."
          description: "The worker's log names the offsets. Keep the topic's records longer than the sink can be down."

      - alert: MillraceConnectDifferent
        expr: max by (job, connector) (millrace_connect_verify_different_keys) > 0
        labels: {severity: critical}
        annotations:
          summary: "The tables and the topics of connector {{ $labels.connector }} differ."
          description: "`millrace connect verify NAME --last` lists the keys, and `--repair` sends them again."

      - alert: MillraceConnectSkipping
        expr: sum by (job, connector) (increase(millrace_connect_task_skipped_records_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} skips bad records."
          description: "The worker's log gives the reasons. A sink's dead letter topic has the records."
