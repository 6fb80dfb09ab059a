# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: a leader that all members know raises no alert
    interval: 15s
    input_series:
      - {
          series: 'herald_leader_valid_seconds{election="payments", instance="a"}',
          values: 2.5x120,
        }
      - {
          series: 'herald_leader_valid_seconds{election="payments", instance="b"}',
          values: 2.4x120,
        }
      - { series: 'herald_leader_epoch{election="payments", instance="a"}', values: 7x120 }
      - { series: 'herald_leader_epoch{election="payments", instance="b"}', values: 7x120 }
      - { series: 'herald_leader_changes_total{election="payments", instance="a"}', values: 1x120 }
      - { series: 'herald_elector_history_lost{instance="a"}', values: 0x120 }
      - { series: 'herald_elector_trouble{election="payments", instance="a"}', values: 0x120 }
      - { series: 'herald_isolated{instance="a"}', values: 0x120 }
      - { series: 'herald_certificate_expiry_timestamp_seconds{instance="a"}', values: 2000000x120 }
      - { series: 'herald_reloads_total{outcome="refused", instance="a"}', values: 3x120 }
      - { series: 'herald_records_refused_total{reason="unsigned", instance="a"}', values: 1x120 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 25m, exp_samples: [] }

  - name: nobody leads for half a minute
    interval: 15s
    input_series:
      - { series: 'herald_leader_valid_seconds{election="payments", instance="a"}', values: 0x8 }
      - { series: 'herald_leader_valid_seconds{election="payments", instance="b"}', values: 0x8 }
    alert_rule_test:
      - eval_time: 1m
        alertname: HeraldNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, election: payments }
            exp_annotations:
              summary: Nobody leads payments
              description: Run herald status. It shows what keeps each elector from leading.
              runbook: docs/TROUBLE.md#heraldnoleader

  - name: a job that no leader starts, and one that a standby has not read yet
    interval: 15s
    input_series:
      - {
          series: 'herald_job_next_due_timestamp_seconds{election="nightly", instance="a"}',
          values: 600x80,
        }
      - {
          series: 'herald_job_next_due_timestamp_seconds{election="nightly", instance="b"}',
          values: 300x80,
        }
      - {
          series: 'herald_job_next_due_timestamp_seconds{election="hourly", instance="a"}',
          values: 3600x80,
        }
      - {
          series: 'herald_job_next_due_timestamp_seconds{election="hourly", instance="b"}',
          values: 0x80,
        }
    alert_rule_test:
      - { eval_time: 14m, alertname: HeraldJobOverdue, exp_alerts: [] }
      - eval_time: 16m
        alertname: HeraldJobOverdue
        exp_alerts:
          - exp_labels: { severity: critical, election: nightly }
            exp_annotations:
              summary: The job of nightly was due 6m 0s ago, and has not begun
              description: Run herald runs ELECTION. Check that the last run has ended and that the leader has --schedule.
              runbook: docs/TROUBLE.md#heraldjoboverdue

  - name: a run that is cut off
    interval: 15s
    input_series:
      - {
          series: 'herald_job_runs_total{election="nightly", result="ok", instance="a"}',
          values: 0+1x20,
        }
      - {
          series: 'herald_job_runs_total{election="nightly", result="cut-off", instance="a"}',
          values: 0x10 1x10,
        }
    alert_rule_test:
      - { eval_time: 2m, alertname: HeraldJobNotFinished, exp_alerts: [] }
      - eval_time: 4m
        alertname: HeraldJobNotFinished
        exp_alerts:
          - exp_labels: { severity: warning, election: nightly }
            exp_annotations:
              summary: A run of the job of nightly failed, or was cut off
              description: Run herald runs ELECTION to see which run it was. Only a cut-off run with --retry is repeated.
              runbook: docs/TROUBLE.md#heraldjobnotfinished

  - name: an etcd that lost its history
    interval: 15s
    input_series:
      - { series: 'herald_elector_history_lost{instance="a"}', values: 1x8 }
    alert_rule_test:
      - eval_time: 15s
        alertname: HeraldEtcdHistoryLost
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: Elector a does not lead, since etcd lost its history
              description: If this is the right etcd, run herald lineage raise. Otherwise correct --etcd.
              runbook: docs/TROUBLE.md#heraldetcdhistorylost

  - name: trouble that stays
    interval: 15s
    input_series:
      - { series: 'herald_elector_trouble{election="payments", instance="a"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 3m
        alertname: HeraldElectorInTrouble
        exp_alerts:
          - exp_labels: { severity: warning, election: payments, instance: a }
            exp_annotations:
              summary: Elector a cannot do its work in payments
              description: Run herald status. The elector cannot reach etcd, or its service is unhealthy.
              runbook: docs/TROUBLE.md#heraldelectorintrouble

  - name: a new leader every minute
    interval: 15s
    input_series:
      - {
          series: 'herald_leader_changes_total{election="payments", instance="a"}',
          values: 0+0.25x90,
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: HeraldLeaderFlapping
        exp_alerts:
          - exp_labels: { severity: warning, election: payments }
            exp_annotations:
              summary: payments had 15 new leaders within 15 minutes
              description: Read the reason of "leadership ended" in the logs of the former leaders.
              runbook: docs/TROUBLE.md#heraldleaderflapping

  - name: a member that no longer hears of a leader, or still of the last one
    interval: 15s
    input_series:
      - { series: 'herald_leader_valid_seconds{election="payments", instance="a"}', values: 2x20 }
      - { series: 'herald_leader_valid_seconds{election="payments", instance="b"}', values: 0x20 }
      - { series: 'herald_leader_epoch{election="payments", instance="a"}', values: 9x20 }
      - { series: 'herald_leader_epoch{election="payments", instance="b"}', values: 7x20 }
    alert_rule_test:
      - eval_time: 2m
        alertname: HeraldViewExpired
        exp_alerts:
          - exp_labels: { severity: warning, election: payments, instance: b }
            exp_annotations:
              summary: b cannot say who leads payments, and others can
              description: Run herald members, and check the links and the CPU of this member.
              runbook: docs/TROUBLE.md#heraldviewexpired
      - eval_time: 2m
        alertname: HeraldEpochsDiffer
        exp_alerts:
          - exp_labels: { severity: warning, election: payments }
            exp_annotations:
              summary: Members know different leaders of payments
              description: Run herald trace --election ELECTION to find the members that are cut off.
              runbook: docs/TROUBLE.md#heraldepochsdiffer

  - name: a member without links
    interval: 15s
    input_series:
      - { series: 'herald_isolated{instance="a"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 2m
        alertname: HeraldIsolated
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: a has no link to any other member
              description: Read the cause of "cannot join" in its log. Check --join, the firewall and its keys.
              runbook: docs/TROUBLE.md#heraldisolated

  - name: a certificate that ends in a day
    interval: 15s
    input_series:
      - { series: 'herald_certificate_expiry_timestamp_seconds{instance="a"}', values: 86460x8 }
    alert_rule_test:
      - eval_time: 1m
        alertname: HeraldCertificateEndsSoon
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: The certificate of a ends in 1d 0h 0m 0s
              description: Run herald certs again and copy the folders. No restart is needed.
              runbook: docs/TROUBLE.md#heraldcertificateendssoon

  - name: a CA that ends in a day, beside a certificate that lasts
    interval: 15s
    input_series:
      - { series: 'herald_certificate_expiry_timestamp_seconds{instance="a"}', values: 9000000x8 }
      - series: 'herald_certificate_file_expiry_timestamp_seconds{instance="a", file="cert"}'
        values: 9000000x8
      - series: 'herald_certificate_file_expiry_timestamp_seconds{instance="a", file="ca"}'
        values: 86460x8
    alert_rule_test:
      - eval_time: 1m
        alertname: HeraldCertificateEndsSoon
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: The certificate of a ends in 1d 0h 0m 0s
              description: Run herald certs again and copy the folders. No restart is needed.
              runbook: docs/TROUBLE.md#heraldcertificateendssoon

  - name: a new certificate that cannot be used
    interval: 15s
    input_series:
      - { series: 'herald_reloads_total{outcome="refused", instance="a"}', values: 0 0 1x20 }
    alert_rule_test:
      - eval_time: 2m
        alertname: HeraldKeysRefused
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, outcome: refused }
            exp_annotations:
              summary: a cannot use its new certificate or key, and keeps the previous one
              description: Copy its whole folder of keys again. Its log has the reason.
              runbook: docs/TROUBLE.md#heraldkeysrefused

  - name: a leader that no elector has signed
    interval: 15s
    input_series:
      - {
          series: 'herald_records_refused_total{reason="unsigned", instance="a"}',
          values: 0 0 1x20,
        }
      - {
          series: 'herald_records_refused_total{reason="unknown-key", instance="b"}',
          values: 0 0 1x20,
        }
    alert_rule_test:
      - eval_time: 2m
        alertname: HeraldForgedNews
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, reason: unsigned }
            exp_annotations:
              summary: Somebody sent a a leader that no elector has signed
              description: Find the sender under "record refused" in the log, and treat it as compromised.
              runbook: docs/TROUBLE.md#heraldforgednews
