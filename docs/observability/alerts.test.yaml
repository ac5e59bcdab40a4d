# Tests of the alert rules: `promtool test rules alerts.test.yaml`.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: two healthy clusters under one job
    interval: 1m
    input_series:
      - series: 'klamm_cluster_info{job="shop",instance="a",cluster_id="A"}'
        values: "1+0x40"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'klamm_cluster_info{job="shop",instance="b",cluster_id="B"}'
        values: "1+0x40"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="b",broker="1"}'
        values: "1+0x40"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="b",broker="1"}'
        values: "1+0x40"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples: []

  - name: one of two clusters has no controller
    interval: 1m
    input_series:
      - series: 'klamm_cluster_info{job="shop",instance="a",cluster_id="A"}'
        values: "1+0x40"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'klamm_cluster_info{job="shop",instance="b",cluster_id="B"}'
        values: "1+0x40"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="b",broker="1"}'
        values: "-1+0x40"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="b",broker="1"}'
        values: "0+0x40"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KafkaNoController",job="shop",cluster_id="B",severity="critical"}'
            value: 1

  - name: all brokers of one of two clusters are down
    interval: 1m
    input_series:
      - series: 'klamm_cluster_info{job="shop",instance="a",cluster_id="A"}'
        values: "1+0x40"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="a",broker="1"}'
        values: "1+0x40"
      - series: 'klamm_cluster_info{job="shop",instance="b",cluster_id="B"}'
        values: "1+0x5 stale"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="b",broker="1"}'
        values: "1+0x5 stale"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="b",broker="1"}'
        values: "1+0x5 stale"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 7m
        exp_samples: []
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammClusterDown",job="shop",cluster_id="B",severity="critical"}'
            value: 1

  - name: all brokers are down, with one alert
    interval: 1m
    input_series:
      - series: 'klamm_cluster_info{job="klamm",instance="a",cluster_id="A"}'
        values: "1+0x5 stale"
      - series: 'kafka_server_raftmetrics_current_leader{job="klamm",instance="a",broker="1"}'
        values: "1+0x5 stale"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="klamm",instance="a",broker="1"}'
        values: "1+0x5 stale"
      - series: 'up{job="klamm",instance="a"}'
        values: "1+0x5 0+0x35"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammClusterDown",job="klamm",cluster_id="A",severity="critical"}'
            value: 1

  - name: no broker has ever been scraped
    interval: 1m
    input_series:
      - series: 'up{job="klamm",instance="a"}'
        values: "0+0x40"
      - series: 'up{job="other",instance="b"}'
        values: "0+0x40"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammClusterDown",job="klamm",severity="critical"}'
            value: 1

  - name: a deploy replaces the instances of a cluster
    interval: 1m
    input_series:
      - series: 'klamm_cluster_info{job="shop",instance="a",cluster_id="A"}'
        values: "1+0x5 stale"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="a",broker="1"}'
        values: "1+0x5 stale"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="a",broker="1"}'
        values: "1+0x5 stale"
      - series: 'klamm_cluster_info{job="shop",instance="b",cluster_id="A"}'
        values: "_x6 1+0x35"
      - series: 'kafka_server_raftmetrics_current_leader{job="shop",instance="b",broker="1"}'
        values: "_x6 1+0x35"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{job="shop",instance="b",broker="1"}'
        values: "_x6 1+0x35"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples: []

  - name: a broker keeps crashing, and another has a wrong clock
    interval: 1m
    input_series:
      - series: 'klamm_broker_restarts_total{job="shop",broker="1"}'
        values: "0 0 1 1 _ 2 2 _ 3 4+0x5"
      - series: 'klamm_broker_clock_offset_seconds{job="shop",broker="1"}'
        values: "0+0x15"
      - series: 'klamm_broker_clock_offset_seconds{job="shop",broker="2"}'
        values: "-3600+0x15"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KafkaBrokerRestarts",job="shop",broker="1",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammClockSkew",job="shop",broker="2",severity="warning"}'
            value: 1

  - name: two brokers report that the third is demoted, after a short demotion of another
    interval: 1m
    input_series:
      - series: 'klamm_demoted_broker{job="shop",broker="1",demoted="2",demoted_host="b",cause="cpu"}'
        values: "1 stale"
      - series: 'klamm_demoted_broker{job="shop",broker="1",demoted="3",demoted_host="c",cause="disk"}'
        values: "_ 1+0x5"
      - series: 'klamm_demoted_broker{job="shop",broker="2",demoted="3",demoted_host="c",cause="disk"}'
        values: "_ 1+0x5"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammBrokerDemoted",job="shop",demoted="3",demoted_host="c",cause="disk",severity="warning"}'
            value: 1

  - name: handlers hang while the leader changes, and a queue stays paused
    interval: 1m
    input_series:
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="mail",partition="0",reason="hanging"}'
        values: "_x5 248 248 stale"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="mail",partition="0"}'
        values: "0+60x6 stale"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="2",topic="mail",partition="0",reason="hanging"}'
        values: "_x7 248+0x5"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="2",topic="mail",partition="0"}'
        values: "_x7 420+60x5"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="reports",partition="0",reason="paused"}'
        values: "3+0x12"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="reports",partition="0"}'
        values: "0+60x12"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueStuck",job="shop",topic="mail",reason="hanging",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueStuck",job="shop",topic="reports",reason="paused",severity="warning"}'
            value: 1

  - name: the only slot hangs in another partition, and a partition hangs at its concurrency
    interval: 1m
    input_series:
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="mail",partition="0",reason="unclaimed"}'
        values: "248+0x12"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="mail",partition="0"}'
        values: "600+60x12"
      - series: 'klamm_queue_jobs{job="shop",broker="2",topic="mail",partition="1",state="active"}'
        values: "1+0x12"
      - series: 'klamm_queue_overdue_active_jobs{job="shop",broker="2",topic="mail",partition="1"}'
        values: "1+0x12"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="sms",partition="0",reason="hanging"}'
        values: "248+0x12"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="sms",partition="0"}'
        values: "600+60x12"
      - series: 'klamm_queue_jobs{job="shop",broker="2",topic="sms",partition="1",state="active"}'
        values: "1+0x12"
      - series: 'klamm_queue_overdue_active_jobs{job="shop",broker="2",topic="sms",partition="1"}'
        values: "0+0x12"
      - series: 'klamm_queue_held{job="shop",broker="1",topic="sms",partition="0",reason="concurrency"}'
        values: "1+0x12"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueStuck",job="shop",topic="mail",reason="unclaimed",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueStuck",job="shop",topic="sms",reason="hanging",severity="warning"}'
            value: 1

  - name: a queue is not stuck while it is busy, in another partition too, or during a deploy of its workers
    interval: 1m
    input_series:
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="busy",partition="0"}'
        values: "600+60x12"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="videos",partition="0",reason="unclaimed"}'
        values: "5+0x12"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="videos",partition="0"}'
        values: "600+60x12"
      - series: 'klamm_queue_jobs{job="shop",broker="2",topic="videos",partition="1",state="active"}'
        values: "1+0x12"
      - series: 'klamm_queue_overdue_active_jobs{job="shop",broker="2",topic="videos",partition="1"}'
        values: "0+0x12"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="photos",partition="0",reason="hanging"}'
        values: "248+0x12"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="photos",partition="0"}'
        values: "600+60x12"
      - series: 'klamm_queue_jobs{job="shop",broker="2",topic="photos",partition="1",state="active"}'
        values: "1+0x12"
      - series: 'klamm_queue_overdue_active_jobs{job="shop",broker="2",topic="photos",partition="1"}'
        values: "0+0x12"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="mail",partition="0",reason="no_workers"}'
        values: "_x6 9+0x4"
      - series: 'klamm_queue_oldest_waiting_seconds{job="shop",broker="1",topic="mail",partition="0"}'
        values: "0x5 0+60x4"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 10m
        exp_samples: []

  - name: jobs hang, or are held after a crash, while none waits
    interval: 1m
    input_series:
      - series: 'klamm_queue_overdue_active_jobs{job="shop",broker="1",topic="mail",partition="0"}'
        values: "0x4 40+0x7"
      - series: 'klamm_queue_stuck_jobs{job="shop",broker="1",topic="pdf",partition="0",reason="quorum"}'
        values: "1+0x12"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueJobsHanging",job="shop",topic="mail",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammQueueStuck",job="shop",topic="pdf",reason="quorum",severity="warning"}'
            value: 1

  - name: certificates near their end, expire, and are renewed
    interval: 1m
    input_series:
      - series: 'klamm_certificate_warning_timestamp_seconds{job="shop",broker="1",role="own"}'
        values: "240+0x12 9240+0x5"
      - series: 'klamm_certificate_expiry_timestamp_seconds{job="shop",broker="1",role="own"}'
        values: "600+0x12 9600+0x5"
      - series: 'klamm_certificate_warning_timestamp_seconds{job="shop",broker="1",role="trusted"}'
        values: "240+0x12 9240+0x5"
      - series: 'klamm_certificate_expiry_timestamp_seconds{job="shop",broker="1",role="trusted"}'
        values: "600+0x12 9600+0x5"
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3m
        exp_samples: []
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammCertificateExpiring",job="shop",broker="1",role="own",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammCertificateExpiring",job="shop",broker="1",role="trusted",severity="warning"}'
            value: 1
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertstate="firing",alertname="KlammCertificateExpiring",job="shop",broker="1",role="own",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammCertificateExpiring",job="shop",broker="1",role="trusted",severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertstate="firing",alertname="KlammCertificateExpired",job="shop",broker="1",role="own",severity="critical"}'
            value: 1
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 15m
        exp_samples: []

  - name: an instance that never starts degrades a serving cluster after 10 minutes
    interval: 1m
    input_series:
      - { series: 'klamm_health_status{job="a",instance="1",status="healthy"}', values: 0x12 }
      - { series: 'klamm_health_status{job="a",instance="1",status="unavailable"}', values: 1x12 }
      - {
          series: 'klamm_health_reasons{job="a",instance="1",code="no_broker",kind="unavailable",runbook="unready-instance"}',
          values: 1x12,
        }
      - { series: 'klamm_health_status{job="a",instance="2",status="unavailable"}', values: 0x12 }
    alert_rule_test:
      - { eval_time: 11m, alertname: KlammUnavailable }
      - { eval_time: 9m, alertname: KlammDegraded }
      - eval_time: 11m
        alertname: KlammDegraded
        exp_alerts:
          - exp_labels: { job: a, code: no_broker, runbook: unready-instance, severity: warning }
            exp_annotations:
              summary: "The cluster in a is degraded (no_broker): `klamm cluster health` has the details"
              runbook: docs/operate/runbook.md#unready-instance

  - name: a fenced broker counts if health misses it, or if the release has no health metrics
    interval: 1m
    input_series:
      - { series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="down"}', values: 1x7 }
      - { series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="old"}', values: 1x7 }
      - { series: 'klamm_health_status{job="down",status="degraded"}', values: 1x7 }
      - {
          series: 'klamm_health_reasons{job="down",code="broker_down",kind="degraded"}',
          values: 1x7,
        }
    promql_expr_test:
      - expr: count(ALERTS{alertname="KafkaBrokerAway",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: "{}", value: 2 }]

  - name: an application that does not start needs attention, and a recent upgrade or standby replicas do not
    interval: 1m
    input_series:
      - {
          series: 'klamm_health_reasons{job="a",code="application_not_started",kind="unready"}',
          values: 1x7,
        }
      - {
          series: 'klamm_health_reasons{job="a",code="upgrade_unfinished",kind="warning"}',
          values: 1x7,
        }
      - {
          series: 'klamm_health_reasons{job="a",code="standby_replicas",kind="warning"}',
          values: 1x7,
        }
    promql_expr_test:
      - expr: count by (code) (ALERTS{alertname="KlammNeedsAttention",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{code="application_not_started"}', value: 1 }]
