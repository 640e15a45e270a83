# Alert rules for Prometheus. Name this file under rule_files.
# runbook_url is a path in the package. Put the address at which your team reads the manual before it.
groups:
  - name: vivarium
    rules:
      - alert: VivariumPeerDown
        expr: up == 0 and on (job, instance) last_over_time(vivarium_info[1d])
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} ran a peer, and does not answer scrapes."
          runbook_url: docs/troubleshooting.md#member-down

      - alert: VivariumNotServing
        expr: vivarium_healthy == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} answers no reads and takes no writes."
          runbook_url: docs/troubleshooting.md#the-peer-does-not-serve

      # It needs no present series, so it also fires when all targets have left discovery. It ends after a day.
      - alert: VivariumEnsembleDown
        expr: |
          count by (job, namespace, ensemble) (last_over_time(vivarium_info[1d]))
          unless count by (job, namespace, ensemble) (vivarium_info and ignoring (ensemble, id) vivarium_serving == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No member of the ensemble {{ $labels.ensemble }} in {{ $labels.job }} serves and answers scrapes."
          runbook_url: docs/troubleshooting.md#no-quorum

      # One alert for all members, and one minute of memory: neither an election nor a crash loop restarts the wait.
      # The last line is for members of the releases up to 0.3.
      - alert: VivariumQuorumAtRisk
        expr: |
          count by (job, namespace) (
            vivarium_quorum_at_risk == 1 or max_over_time(vivarium_quorum_at_risk[1m]) == 1
            or (zk_synced_followers <= floor(zk_quorum_size / 2) and zk_quorum_size > 1 unless vivarium_quorum_at_risk)
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The ensemble of {{ $labels.job }} stops if one more voter fails."
          runbook_url: docs/troubleshooting.md#member-down

      # Each side grants the same locks.
      - alert: VivariumSplit
        expr: vivarium_health_cause{cause="two-ensembles"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.cause }}: a lock can have two holders."
          runbook_url: docs/troubleshooting.md#{{ $labels.cause }}

      # These do not pass by themselves.
      - alert: VivariumBroken
        expr: |
          vivarium_health_cause{
            cause=~"peer-failed|disk-full|disk-failed|disk-damaged|diverged|duplicate-id|majority-lost"
          } == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.cause }}."
          runbook_url: docs/troubleshooting.md#{{ $labels.cause }}

      # health() names these only for a short time after the event.
      - alert: VivariumDisturbed
        expr: vivarium_health_cause{cause=~"clock-set|process-frozen|too-many-clients|repeated-elections"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.cause }}."
          runbook_url: docs/troubleshooting.md#{{ $labels.cause }}

      # Every other cause, also those of later releases. A single voter is the operator's choice.
      - alert: VivariumTroubled
        expr: |
          vivarium_health_cause{
            cause!~"setting-refused|peer-failed|disk-full|disk-failed|disk-damaged|diverged|duplicate-id|majority-lost",
            cause!~"single-voter|two-ensembles|clock-set|process-frozen|too-many-clients|repeated-elections"
          } == 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has reported {{ $labels.cause }} for 3 minutes."
          runbook_url: docs/troubleshooting.md#{{ $labels.cause }}

      # A rollout may stop one leader after the other.
      - alert: VivariumFrequentElections
        expr: increase(vivarium_elections_total[15m]) > 5 unless on (job, namespace) zk_uptime < 15 * 60 * 1000
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has looked for a leader more than 5 times in 15 minutes."
          runbook_url: docs/troubleshooting.md#member-silent

      - alert: VivariumFollowerLags
        expr: vivarium_member_lag_transactions > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value }} transactions behind {{ $labels.instance }}."
          runbook_url: docs/troubleshooting.md#disk-slow

      - alert: VivariumSlowDisk
        expr: histogram_quantile(0.99, rate(vivarium_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in 100 syncs of the log of {{ $labels.instance }} takes over 100 ms."
          runbook_url: docs/troubleshooting.md#disk-slow

      - alert: VivariumDiskFillsUp
        expr: predict_linear(vivarium_disk_free_bytes[1h], 4 * 3600) < vivarium_disk_free_min_bytes
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "At this rate {{ $labels.instance }} refuses writes within 4 hours."
          runbook_url: docs/troubleshooting.md#disk-full

      - alert: VivariumNearLimit
        expr: |
          vivarium_capacity_used_ratio{kind="heap"} > 0.6
          or vivarium_capacity_used_ratio{kind="memory"} > 0.85
          or vivarium_capacity_used_ratio{kind="backup"} > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its {{ $labels.kind }} limit."
          runbook_url: docs/troubleshooting.md#memory-low

      - alert: VivariumEventLoopLate
        expr: histogram_quantile(0.99, rate(vivarium_event_loop_delay_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Timers of the {{ $labels.thread }} thread of {{ $labels.instance }} are over 250 ms late."
          runbook_url: docs/troubleshooting.md#event-loop-blocked

      - alert: VivariumLeaseLost
        expr: increase(vivarium_leases_lost_total{reason=~"deadline|unwatched"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost a lock or a leadership that it had not released."
          runbook_url: docs/troubleshooting.md#by-symptom

      # Running instances keep their last valid settings. A new instance has none, and does not start.
      - alert: VivariumSettingRefused
        expr: vivarium_health_cause{cause=~"setting-refused"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} or one of its clients refuses a value of its configuration."
          runbook_url: docs/troubleshooting.md#setting-refused

      # Each member reports all queues and schedules, so these rules take the maximum, and fire once.
      - alert: VivariumQueueBacklog
        expr: max by (job, namespace, queue) (vivarium_queue_oldest_age_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest waiting item of the queue {{ $labels.queue }} is {{ $value | humanizeDuration }} old."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumQueueItemStuck
        expr: max by (job, namespace, queue) (vivarium_queue_oldest_running_seconds) > 1800
        labels: { severity: warning }
        annotations:
          summary: "An item of the queue {{ $labels.queue }} has been running for {{ $value | humanizeDuration }}."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumQueuePaused
        expr: max by (job, namespace, queue) (vivarium_queue_paused_seconds) > 3600
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.queue }} has been paused for {{ $value | humanizeDuration }}."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumDeadLetters
        expr: max by (job, namespace, queue) (vivarium_queue_dead_items) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.queue }} has {{ $value }} dead letters."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumScheduleFails
        expr: max by (job, namespace, schedule) (vivarium_schedule_consecutive_failures) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last {{ $value }} runs of the schedule {{ $labels.schedule }} have failed."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumScheduleNotRunning
        expr: |
          max by (job, namespace, schedule) (vivarium_schedule_overdue_seconds) > 600
          or max by (job, namespace, schedule) (vivarium_schedule_processes) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The schedule {{ $labels.schedule }} has missed a run, or no process can run it."
          runbook_url: docs/troubleshooting.md#queues-and-schedules

      - alert: VivariumFewDescriptorsLeft
        expr: zk_open_file_descriptor_count / zk_max_file_descriptor_count > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 80 % of its file descriptors."
          runbook_url: docs/troubleshooting.md#too-many-clients
