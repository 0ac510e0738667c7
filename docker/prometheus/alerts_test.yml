# Run by testbed/dashboards.py: promtool test rules docker/prometheus/alerts_test.yml
rule_files:
  - alerts.yml
evaluation_interval: 15s

tests:
  - name: a healthy cluster is silent
    interval: 15s
    input_series:
      - { series: 'up{job="baton",instance="node1:6656"}', values: "1x240" }
      - { series: 'baton_raft_leader{instance="node1:6656"}', values: "1x240" }
      - { series: 'baton_raft_leader{instance="node2:6656"}', values: "0x240" }
      - { series: 'baton_lease_valid{instance="node1:6656"}', values: "1x240" }
      - { series: 'baton_switches{instance="node1:6656",state="served"}', values: "3x240" }
      - { series: 'baton_switches{instance="node1:6656",state="orphaned"}', values: "0x240" }
      - { series: 'baton_switches{instance="node1:6656",state="unreachable"}', values: "0x240" }
      - { series: 'baton_cluster_problems{instance="node1:6656",reason="node-down"}', values: "0x240" }
      - { series: 'baton_failover_seconds_count{instance="node1:6656",stage="take-over"}', values: "3x240" }
      - { series: 'baton_migrations_total{instance="node1:6656",protocol="erc",outcome="aborted"}', values: "0x100 1x140" }
      - { series: 'baton_packet_ins_shed_total{instance="node1:6656",reason="share"}', values: "5x240" }
      - { series: 'baton_switches_refused_total{instance="node1:6656",reason="pinned"}', values: "0x240" }
      - { series: 'baton_impostors_refused_total{instance="node1:6656"}', values: "0x240" }
      - { series: 'baton_certificate_remaining_seconds{instance="node1:6656",certificate="node-1"}', values: "31536000-15x240" }
      - { series: 'baton_disk_full{instance="node1:6656"}', values: "0x240" }
      - { series: 'baton_disk_free_bytes{instance="node1:6656"}', values: "50e9x240" }
      - { series: 'baton_raft_fsync_seconds_bucket{instance="node1:6656",le="0.005"}', values: "0+9x240" }
      - { series: 'baton_raft_fsync_seconds_bucket{instance="node1:6656",le="+Inf"}', values: "0+9x240" }
      - { series: 'process_open_fds{job="baton",instance="node1:6656"}', values: "80x240" }
      - { series: 'process_max_fds{job="baton",instance="node1:6656"}', values: "1024x240" }
      # An upgrade restarts each node once.
      - { series: 'process_start_time_seconds{job="baton",instance="node1:6656"}', values: "1000x60 2000x180" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1h

  - name: BatonNodeDown
    interval: 15s
    input_series:
      - { series: 'up{job="baton",instance="node1:6656"}', values: "1x10 0x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonNodeDown", alertstate="firing", job="baton", instance="node1:6656", severity="page"}'
            value: 1

  - name: BatonNoLeader
    interval: 15s
    input_series:
      - { series: 'baton_raft_leader{instance="node1:6656"}', values: "1x10 0x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonNoLeader", alertstate="firing", severity="page"}'
            value: 1

  - name: one cluster does not hide the state of another
    interval: 15s
    input_series:
      - { series: 'baton_raft_leader{cluster="east",instance="node1:6656"}', values: "1x10 0x20" }
      - { series: 'baton_raft_leader{cluster="west",instance="node4:6656"}', values: "1x30" }
      - { series: 'baton_switches{cluster="west",instance="node4:6656",state="orphaned"}', values: "1x30" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonNoLeader", alertstate="firing", cluster="east", severity="page"}'
            value: 1
          - labels: 'ALERTS{alertname="BatonSwitchWithoutOwner", alertstate="firing", cluster="west", severity="page"}'
            value: 1

  - name: BatonNodeWithoutLease
    interval: 15s
    input_series:
      - { series: 'baton_lease_valid{instance="node1:6656"}', values: "1x10 0x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonNodeWithoutLease", alertstate="firing", instance="node1:6656", severity="page"}'
            value: 1

  - name: BatonSwitchWithoutOwner
    interval: 15s
    input_series:
      - { series: 'baton_switches{instance="node1:6656",state="orphaned"}', values: "0x10 2x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonSwitchWithoutOwner", alertstate="firing", severity="page"}'
            value: 1

  - name: BatonSwitchUnreachable
    interval: 15s
    input_series:
      - { series: 'baton_switches{instance="node1:6656",state="unreachable"}', values: "0x10 1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonSwitchUnreachable", alertstate="firing", severity="page"}'
            value: 1

  - name: BatonDegraded
    interval: 15s
    input_series:
      - { series: 'baton_cluster_problems{instance="node1:6656",reason="node-left"}', values: "0x10 1x90" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonDegraded", alertstate="firing", reason="node-left", severity="ticket"}'
            value: 1

  - name: BatonToleranceLow
    interval: 15s
    input_series:
      - { series: 'baton_cluster_conditions{instance="node1:6656",kind="tolerance-low"}', values: "0x10 1x300" }
      - { series: 'baton_cluster_tolerance{instance="node1:6656"}', values: "1x10 0x300" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonToleranceLow", alertstate="firing", severity="page"}'
            value: 1

  - name: BatonDataAtRisk
    interval: 15s
    input_series:
      - { series: 'baton_cluster_conditions{instance="node1:6656",kind="replicas-differ"}', values: "0x10 1x300" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonDataAtRisk", alertstate="firing", kind="replicas-differ", severity="page"}'
            value: 1

  - name: BatonWarning
    interval: 15s
    input_series:
      - { series: 'baton_cluster_conditions{instance="node1:6656",kind="node-undialled"}', values: "0x10 1x300" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 70m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonWarning", alertstate="firing", kind="node-undialled", severity="ticket"}'
            value: 1

  - name: BatonFailover
    interval: 15s
    input_series:
      - { series: 'baton_failover_seconds_count{instance="node1:6656",stage="take-over"}', values: "0x10 1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonFailover", alertstate="firing", severity="ticket"}'
            value: 1

  - name: BatonMigrationsFail
    interval: 15s
    input_series:
      - { series: 'baton_migrations_total{instance="node1:6656",protocol="erc",outcome="aborted"}', values: "0x10 4x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonMigrationsFail", alertstate="firing", severity="ticket"}'
            value: 1

  - name: BatonOverloaded
    interval: 15s
    input_series:
      - { series: 'baton_alarms{instance="node1:6656",kind="overloaded"}', values: "1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonOverloaded", alertstate="firing", instance="node1:6656", severity="ticket"}'
            value: 1

  - name: BatonPacketInsShed
    interval: 15s
    input_series:
      - { series: 'baton_packet_ins_shed_total{instance="node1:6656",reason="share"}', values: "0+10x60" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonPacketInsShed", alertstate="firing", instance="node1:6656", reason="share", severity="ticket"}'
            value: 1

  - name: BatonSwitchRefused
    interval: 15s
    input_series:
      - { series: 'baton_switches_refused_total{instance="node1:6656",reason="duplicate"}', values: "0+1x60" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonSwitchRefused", alertstate="firing", instance="node1:6656", reason="duplicate", severity="ticket"}'
            value: 1

  - name: BatonImpostor
    interval: 15s
    input_series:
      - { series: 'baton_impostors_refused_total{instance="node1:6656"}', values: "0x10 1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonImpostor", alertstate="firing", instance="node1:6656", severity="page"}'
            value: 1

  - name: BatonCertificateEnds
    interval: 15s
    input_series:
      - { series: 'baton_certificate_remaining_seconds{instance="node1:6656",certificate="node-1"}', values: "1209700-15x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonCertificateEnds", alertstate="firing", certificate="node-1", severity="ticket"}'
            value: 1

  - name: BatonDiskFull
    interval: 15s
    input_series:
      - { series: 'baton_disk_free_bytes{instance="node1:6656"}', values: "2e9x10 5e8x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonDiskFull", alertstate="firing", instance="node1:6656", severity="page"}'
            value: 1

  - name: BatonOpenFiles
    interval: 15s
    input_series:
      - { series: 'process_open_fds{job="baton",instance="node1:6656"}', values: "900x60" }
      - { series: 'process_max_fds{job="baton",instance="node1:6656"}', values: "1024x60" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonOpenFiles", alertstate="firing", job="baton", instance="node1:6656", severity="ticket"}'
            value: 1

  - name: BatonSlowDisk
    interval: 15s
    input_series:
      - { series: 'baton_raft_fsync_seconds_bucket{instance="node1:6656",le="0.1"}', values: "0+5x100" }
      - { series: 'baton_raft_fsync_seconds_bucket{instance="node1:6656",le="0.5"}', values: "0+9x100" }
      - { series: 'baton_raft_fsync_seconds_bucket{instance="node1:6656",le="+Inf"}', values: "0+9x100" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonSlowDisk", alertstate="firing", instance="node1:6656", severity="ticket"}'
            value: 1

  - name: BatonRestarts
    interval: 15s
    input_series:
      - { series: 'process_start_time_seconds{job="baton",instance="node1:6656"}', values: "1x4 2x4 3x4 4x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="BatonRestarts", alertstate="firing", job="baton", instance="node1:6656", severity="ticket"}'
            value: 1
