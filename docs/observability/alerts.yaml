# Alert rules for Prometheus: `rule_files: [alerts.yaml]`. Each summary states the problem and its impact.
# `runbook` is a path in Klamm's repository.
groups:
  - name: klamm
    rules:
      # The first three rules cover every reason and warning of health, if each cluster has its own job.
      # An instance that starts or is cut off knows nothing of the cluster, so the others overrule it.
      - alert: KlammUnavailable
        expr: >-
          max by (job, code, runbook) (
            klamm_health_reasons{kind="unavailable"} unless (
              klamm_health_reasons{code=~"no_broker|no_controller|refusing_clients"}
              and on (job) klamm_health_status{status="unavailable"} == 0
            )
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster in {{ $labels.job }} is unavailable ({{ $labels.code }}): reads or writes wait or fail"
          runbook: docs/operate/runbook.md#{{ $labels.runbook }}

      # What a deploy causes counts only when an instance has not seen a healthy cluster for 10 minutes.
      - alert: KlammDegraded
        expr: >-
          max by (job, code, runbook) (
            klamm_health_reasons{kind="degraded", code!~"broker_down|under_replicated|too_few_replicas|autopilot_busy|backup_stale|possible_copy"}
            or (
              klamm_health_reasons{kind=~"degraded|unavailable"}
              and on (job, instance) max_over_time(klamm_health_status{status="healthy"}[8m]) == 0
              and on (job, instance) klamm_health_status offset 8m
            )
          ) unless on (job, code) ALERTS{alertname="KlammUnavailable"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The cluster in {{ $labels.job }} is degraded ({{ $labels.code }}): `klamm cluster health` has the details"
          runbook: docs/operate/runbook.md#{{ $labels.runbook }}

      # An upgrade may stay unfinished for a week, so that it can be rolled back. Standby replicas
      # are normal with more than three instances, and KlammDiskFilling watches their disks.
      - alert: KlammNeedsAttention
        expr: >-
          max by (job, code, runbook) (
            klamm_health_reasons{kind="warning", code!~"upgrade_unfinished|standby_replicas"}
            or klamm_health_reasons{code="application_not_started"}
            or (klamm_health_reasons{code="upgrade_unfinished"} and on (job, code) klamm_health_reasons offset 7d)
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Work in {{ $labels.job }} waits for a person ({{ $labels.code }}): `klamm cluster health` has the details"
          runbook: docs/operate/runbook.md#{{ $labels.runbook }}

      # A disk can fill up in less time than the rule above waits.
      - alert: KlammDiskFilling
        expr: klamm_health_reasons{code="disk_filling"}
        labels: { severity: warning }
        annotations:
          summary: "A disk of {{ $labels.instance }} nears its reserve, at which all queues and topics refuse writes"
          runbook: docs/operate/runbook.md#full-disk

      # The first half stops a day after the last scrape, so that a retired cluster is forgotten.
      # The second needs no earlier scrape, but a job whose name contains "klamm".
      - alert: KlammClusterDown
        expr: >-
          (max by (job, cluster_id) (max_over_time(klamm_cluster_info[1d])) unless on (job, cluster_id) klamm_cluster_info)
          or on (job) (max by (job) (up{job=~".*klamm.*"}) == 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No broker of a cluster in {{ $labels.job }} responds: nothing is served, and no other alert can fire"
          runbook: docs/operate/runbook.md#restarting-after-a-crash-or-power-loss

      - alert: KafkaPartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions are offline: they have no leader, so produce and fetch requests fail"
          runbook: docs/operate/runbook.md#checking-health

      - alert: KafkaUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have fewer in-sync replicas than min.insync.replicas: writes with acks=all are rejected"
          runbook: docs/operate/runbook.md#checking-health

      - alert: KafkaNoController
        expr: >-
          max by (job, cluster_id) (kafka_server_raftmetrics_current_leader * on (job, instance) group_left (cluster_id) klamm_cluster_info) < 0
          or on (job) sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A cluster in {{ $labels.job }} has no controller: a majority of its voters is down, and writes wait or fail"
          runbook: docs/operate/runbook.md#loss-of-quorum

      - alert: KafkaUncleanLeaderElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Unclean leader election: broker {{ $labels.broker }} became a leader that may lack acknowledged records"
          runbook: docs/operate/runbook.md#unclean-leader-election

      - alert: KlammPartitionsLost
        expr: sum by (job) (klamm_lost_partitions) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions lost their last complete replica, and with it their records"
          runbook: docs/operate/runbook.md#lost-partitions

      - alert: KlammTooFewReplicas
        expr: sum by (job) (klamm_partitions_below_default_replicas) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have fewer replicas than the cluster's default: the loss of one disk may lose them"
          runbook: docs/operate/runbook.md#too-few-replicas

      - alert: KafkaLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "All replicas of broker {{ $labels.broker }} are offline: its data was lost"
          runbook: docs/operate/runbook.md#replacing-a-broker

      - alert: KafkaHangingTransaction
        expr: sum by (job) (kafka_server_replicamanager_partitionswithlatetransactionscount) > 0
        labels: { severity: critical }
        annotations:
          summary: "The last stable offset of {{ $value }} partitions is stuck: read_committed consumers, retention and compaction cannot pass it"
          runbook: docs/operate/runbook.md#stuck-last-stable-offset

      - alert: KlammDeadLettersStuck
        expr: sum by (job, instance, group) (klamm_share_records{state="dead_lettering"}) > 0 and sum by (job, instance, group) (increase(klamm_share_finished_records_total{result="dead_lettered"}[2m])) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} dead letters of {{ $labels.group }} cannot be written: the queue stops when they fill its window"
          runbook: docs/operate/runbook.md#dead-letters

      - alert: KlammQueueOutboxStuck
        expr: min_over_time(klamm_queue_outbox_messages[5m]) > 0 and resets(klamm_queue_outbox_messages[5m]) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} jobs, results or dead letters from {{ $labels.topic }} do not reach their target"
          runbook: docs/operate/runbook.md#queue-backlog

      # A broker that a deploy has replaced stays registered for some minutes, but health does not miss it.
      - alert: KafkaBrokerAway
        expr: >-
          sum by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
          unless on (job) (klamm_health_status unless on (job) klamm_health_reasons{code="broker_down"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} brokers are fenced: they are registered but not serving clients"
          runbook: docs/operate/runbook.md#restarting-after-a-crash-or-power-loss

      - alert: KafkaBrokerRestarts
        expr: increase(klamm_broker_restarts_total[30m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.broker }} is crashing repeatedly: check its log output for the cause"
          runbook: docs/operate/runbook.md#restarting-after-a-crash-or-power-loss

      - alert: KlammClockSkew
        expr: abs(klamm_broker_clock_offset_seconds) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The clock of broker {{ $labels.broker }} is off by {{ $value | humanizeDuration }}: jobs may run early or late"
          runbook: docs/operate/runbook.md#wrong-clock

      - alert: KlammCertificateExpiring
        expr: klamm_certificate_expiry_timestamp_seconds and (klamm_certificate_warning_timestamp_seconds <= time())
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The certificate {{ $labels.subject }} of listener {{ $labels.listener }} on broker {{ $labels.broker }} is valid only until {{ $value | humanizeTimestamp }}"
          runbook: docs/operate/runbook.md#expiring-certificate

      - alert: KlammCertificateExpired
        expr: klamm_certificate_expiry_timestamp_seconds{role!="trusted"} <= time()
        labels: { severity: critical }
        annotations:
          summary: "The certificate {{ $labels.subject }} of listener {{ $labels.listener }} on broker {{ $labels.broker }} has expired: new connections fail"
          runbook: docs/operate/runbook.md#expiring-certificate

      - alert: KlammBrokerDemoted
        expr: max by (job, demoted, demoted_host, cause) (klamm_demoted_broker) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.demoted }} on {{ $labels.demoted_host }} is demoted because its {{ $labels.cause }} is slow: fault tolerance is reduced"
          runbook: docs/operate/runbook.md#slow-broker

      - alert: KafkaUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions are under-replicated: fault tolerance is reduced"
          runbook: docs/operate/runbook.md#checking-health

      - alert: KafkaDiskAlmostFull
        expr: klamm_disk_free_bytes / klamm_volume_bytes < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of broker {{ $labels.broker }} has {{ $value | humanizePercentage }} free space left"
          runbook: docs/operate/runbook.md#full-disk

      - alert: KlammBackupStale
        expr: max by (job) (klamm_backup_age_seconds > 2 * klamm_backup_interval_seconds + 60)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The backup has made no restore point for {{ $value | humanizeDuration }}"
          runbook: docs/operate/runbook.md#stale-backup

      - alert: KafkaConsumerLag
        expr: min_over_time(kafka_consumergroup_lag_sum[10m]) > 10000
        labels: { severity: warning }
        annotations:
          summary: "Consumer group {{ $labels.consumergroup }} has a lag of {{ $value }} records on topic {{ $labels.topic }}"
          runbook: docs/operate/runbook.md#consumer-lag

      # A partition may get no slots because the workers are busy with another one's jobs, which are not overdue.
      - alert: KlammQueueStuck
        expr: >-
          sum by (job, topic, reason) (
            klamm_queue_stuck_jobs{reason=~"full_disk|quorum"} or
            (klamm_queue_stuck_jobs and ignoring (reason) klamm_queue_oldest_waiting_seconds > 300)
            unless (
              (klamm_queue_stuck_jobs{reason=~"hanging|unclaimed"} unless ignoring (reason) klamm_queue_held{reason="concurrency"})
              and on (job, topic) (klamm_queue_jobs{state="active"} > ignoring (state) klamm_queue_overdue_active_jobs)
            )
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.topic }} do not start; suspected cause: {{ $labels.reason }}"
          runbook: docs/operate/runbook.md#queue-backlog

      # Also while other jobs run, or none waits. If the jobs hold up the whole queue, the alert above has reported them.
      - alert: KlammQueueJobsHanging
        expr: >-
          sum by (job, topic) (klamm_queue_overdue_active_jobs) > 0
          unless on (job, topic) ALERTS{alertname="KlammQueueStuck",reason=~"hanging|unclaimed"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} active jobs of {{ $labels.topic }} show no progress, and run for longer than is usual for them"
          runbook: docs/operate/runbook.md#queue-backlog

      - alert: KlammQueueBacklog
        expr: max by (job, group) (klamm_share_oldest_waiting_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest job of {{ $labels.group }} has waited for {{ $value | humanizeDuration }}: its workers are missing or too slow"
          runbook: docs/operate/runbook.md#queue-backlog

      - alert: KlammDelayedJobsOverdue
        expr: klamm_schedule_overdue_seconds > 60 or klamm_schedule_blocked_jobs > 0 or klamm_queue_overdue_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs in {{ $labels.topic }} are due but have not reached their queue"
          runbook: docs/operate/runbook.md#queue-backlog

      - alert: KlammDeadLetters
        expr: sum by (job, group) (increase(klamm_share_finished_records_total{result="dead_lettered"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.group }} have failed permanently in the last 15 minutes, and are now dead letters"
          runbook: docs/operate/runbook.md#dead-letters

      - alert: KlammMemoryLimitReached
        expr: increase(klamm_memory_refusals_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.broker }} refuses requests because its memory limit for {{ $labels.limit }} is reached"
          runbook: docs/operate/runbook.md#memory

      - alert: KafkaEventLoopBlocked
        expr: klamm_event_loop_delay_seconds{quantile="0.99"} > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The event loop of broker {{ $labels.broker }} is delayed by {{ $value | humanizeDuration }}: the broker is overloaded"
          runbook: docs/operate/runbook.md#overloaded-broker

      - alert: KlammBackupVerificationFailed
        expr: max by (job) (max_over_time(klamm_backup_verification_failed[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "An object of the backup was missing, corrupt or unreadable in the last 15 minutes"
          runbook: docs/operate/runbook.md#damaged-backup

      - alert: KlammBackupPointUnknown
        expr: max by (job) (klamm_backup_point_timestamp_seconds) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No broker knows of a restore point, so the age of the backup is unknown"
          runbook: docs/operate/runbook.md#stale-backup
