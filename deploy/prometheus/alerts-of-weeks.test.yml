# promtool test rules deploy/prometheus/alerts-of-weeks.test.yml
# A separate file, because these tests span weeks and evaluate the rules less often.
rule_files:
  - alerts.yml
evaluation_interval: 12h
tests:
  - name: ScrubOverdue fires after four weeks without a complete scrub, but not for a new node
    interval: 12h
    input_series:
      - series: quorumfs_datanode_scrub_completed_timestamp_seconds{process="datanode", node="1", instance="n1:7101"}
        values: 86400x120
      - series: process_start_time_seconds{process="datanode", node="1", instance="n1:7101"}
        values: 0x120
      - series: process_start_time_seconds{process="datanode", node="2", instance="n2:7101"}
        values: 0x120
      - series: process_start_time_seconds{process="datanode", node="3", instance="n3:7101"}
        values: 2160000x120
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSScrubOverdue"}) or vector(0)
        eval_time: 27d
        exp_samples:
          - value: 0
      - expr: sum by (node) (ALERTS{alertname="QuorumFSScrubOverdue"})
        eval_time: 31d
        exp_samples:
          - labels: '{node="1"}'
            value: 1
          - labels: '{node="2"}'
            value: 1

  - name: VersionsDiffer fires for mixed versions, and ignores the workload generator's version
    interval: 12h
    input_series:
      - series: quorumfs_build_info{process="datanode", instance="n1:7101", version="0.1.0"}
        values: 1x4
      - series: quorumfs_build_info{process="datanode", instance="n2:7101", version="0.2.0"}
        values: _ _ 1x2
      - series: quorumfs_build_info{process="workload", instance="127.0.0.1:7190", version="0.3.0"}
        values: 1x4
      - series: up{process="supernode"}
        values: 1x4
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSVersionsDiffer"}) or vector(0)
        eval_time: 12h
        exp_samples:
          - value: 0
      - expr: ALERTS{alertname="QuorumFSVersionsDiffer", alertstate="firing"}
        eval_time: 36h
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSVersionsDiffer", alertstate="firing", severity="warning"}
            value: 1
