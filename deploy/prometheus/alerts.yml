# Alerts for a Herald cluster. What each one means, and what to do: docs/TROUBLE.md.
# Where one Prometheus watches several clusters, give their targets a label `cluster`.
groups:
  - name: herald
    rules:
      - alert: HeraldNoLeader
        expr: max by (cluster, election) (herald_leader_valid_seconds) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Nobody leads {{ $labels.election }}
          description: Run herald status. It shows what keeps each elector from leading.
          runbook: docs/TROUBLE.md#heraldnoleader

      - alert: HeraldJobOverdue
        expr: time() - max by (cluster, election) (herald_job_next_due_timestamp_seconds) > 300
        labels:
          severity: critical
        annotations:
          summary: The job of {{ $labels.election }} was due {{ $value | humanizeDuration }} ago, and has not begun
          description: Run herald runs ELECTION. Check that the last run has ended and that the leader has --schedule.
          runbook: docs/TROUBLE.md#heraldjoboverdue

      - alert: HeraldJobNotFinished
        expr: sum by (cluster, election) (increase(herald_job_runs_total{result=~"failed|cut-off"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: A run of the job of {{ $labels.election }} failed, or was cut off
          description: Run herald runs ELECTION to see which run it was. Only a cut-off run with --retry is repeated.
          runbook: docs/TROUBLE.md#heraldjobnotfinished

      - alert: HeraldEtcdHistoryLost
        expr: herald_elector_history_lost == 1
        labels:
          severity: critical
        annotations:
          summary: Elector {{ $labels.instance }} does not lead, since etcd lost its history
          description: If this is the right etcd, run herald lineage raise. Otherwise correct --etcd.
          runbook: docs/TROUBLE.md#heraldetcdhistorylost

      - alert: HeraldElectorInTrouble
        expr: herald_elector_trouble == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Elector {{ $labels.instance }} cannot do its work in {{ $labels.election }}
          description: Run herald status. The elector cannot reach etcd, or its service is unhealthy.
          runbook: docs/TROUBLE.md#heraldelectorintrouble

      - alert: HeraldLeaderFlapping
        expr: max by (cluster, election) (increase(herald_leader_changes_total[15m])) > 4
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.election }} had {{ $value | printf "%.0f" }} new leaders within 15 minutes'
          description: Read the reason of "leadership ended" in the logs of the former leaders.
          runbook: docs/TROUBLE.md#heraldleaderflapping

      - alert: HeraldViewExpired
        expr: >-
          herald_leader_valid_seconds == 0
          and on (cluster, election) max by (cluster, election) (herald_leader_valid_seconds) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot say who leads {{ $labels.election }}, and others can'
          description: Run herald members, and check the links and the CPU of this member.
          runbook: docs/TROUBLE.md#heraldviewexpired

      - alert: HeraldEpochsDiffer
        expr: >-
          max by (cluster, election) (herald_leader_epoch)
          - min by (cluster, election) (herald_leader_epoch) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Members know different leaders of {{ $labels.election }}
          description: Run herald trace --election ELECTION to find the members that are cut off.
          runbook: docs/TROUBLE.md#heraldepochsdiffer

      - alert: HeraldIsolated
        expr: herald_isolated == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no link to any other member'
          description: Read the cause of "cannot join" in its log. Check --join, the firewall and its keys.
          runbook: docs/TROUBLE.md#heraldisolated

      - alert: HeraldCertificateEndsSoon
        # Members of an earlier build have only the second metric.
        expr: >-
          (min without (file) (herald_certificate_file_expiry_timestamp_seconds)
          or herald_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}
          description: Run herald certs again and copy the folders. No restart is needed.
          runbook: docs/TROUBLE.md#heraldcertificateendssoon

      - alert: HeraldKeysRefused
        expr: increase(herald_reloads_total{outcome="refused"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot use its new certificate or key, and keeps the previous one'
          description: Copy its whole folder of keys again. Its log has the reason.
          runbook: docs/TROUBLE.md#heraldkeysrefused

      - alert: HeraldForgedNews
        expr: increase(herald_records_refused_total{reason=~"unsigned|bad-signature"}[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: Somebody sent {{ $labels.instance }} a leader that no elector has signed
          description: Find the sender under "record refused" in the log, and treat it as compromised.
          runbook: docs/TROUBLE.md#heraldforgednews
