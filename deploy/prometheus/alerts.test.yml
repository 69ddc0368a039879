# promtool test rules deploy/prometheus/alerts.test.yml
rule_files:
  - alerts.yml
evaluation_interval: 30s
tests:
  - name: an unreachable process raises its alert only after the delay
    interval: 5s
    input_series:
      - series: up{job="quorumfs", process="supernode", instance="s:7080"}
        values: 1x60 0x60
      - series: up{job="quorumfs", process="datanode", node="1", zone="a", instance="n1:7101"}
        values: 1x120
      - series: up{job="quorumfs", process="datanode", node="2", zone="b", instance="n2:7101"}
        values: 1x12 0x108
      # The workload generator runs only occasionally.
      - series: up{job="quorumfs-workload", process="workload", instance="127.0.0.1:7190"}
        values: 0x120
    alert_rule_test:
      - eval_time: 1m
        alertname: QuorumFSNodeDown
      - eval_time: 2m
        alertname: QuorumFSNodeDown
        exp_alerts:
          - exp_labels:
              { severity: critical, job: quorumfs, process: datanode, node: "2", zone: b, instance: "n2:7101" }
            exp_annotations:
              summary: DataNode 2 does not answer
              description: Prometheus cannot reach n2:7101 in zone b.
              runbook_url: docs/reference/ALERTS.md#quorumfsnodedown
      - eval_time: 5m
        alertname: QuorumFSSuperNodeAbsent
      - eval_time: 8m
        alertname: QuorumFSSuperNodeAbsent
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The SuperNode does not answer
              description: Prometheus gets no metrics from a SuperNode.
              runbook_url: docs/reference/ALERTS.md#quorumfssupernodeabsent

  - name: DataNodes that wait after a power cut name the command that lets them serve
    interval: 5s
    input_series:
      - series: quorumfs_supernode_nodes{state="waiting"}
        values: 0x11 2x24
    alert_rule_test:
      - eval_time: 1m30s
        alertname: QuorumFSNodeWaits
        exp_alerts:
          - exp_labels: { severity: critical, state: waiting }
            exp_annotations:
              summary: 2 DataNodes wait for others that are down
              description:
                Start those. If that is impossible, and no disk was restored, run quorumfs node trust as quorumfs status
                shows it.
              runbook_url: docs/reference/ALERTS.md#quorumfsnodewaits

  - name: one unreachable gateway raises S3GatewayDown, and all of them raise S3Absent
    interval: 15s
    input_series:
      - series: up{job="quorumfs-s3", process="s3-gateway", instance="a:7180"}
        values: 1x80 0x40
      - series: up{job="quorumfs-s3", process="s3-gateway", instance="b:7180"}
        values: 1x8 0x112
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFSS3.*", alertstate="firing"}
        eval_time: 6m
        exp_samples: []
      - expr: ALERTS{alertname=~"QuorumFSS3.*", alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSS3GatewayDown", alertstate="firing", job="quorumfs-s3", process="s3-gateway", instance="b:7180", severity="warning"}
            value: 1
      - expr: ALERTS{alertname="QuorumFSS3Absent", alertstate="firing"}
        eval_time: 22m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSS3Absent", alertstate="firing", severity="critical"}
            value: 1

  - name: processes that answer but do not work raise DiskHangs and S3CannotServe
    interval: 5s
    input_series:
      - series: quorumfs_datanode_disk_fault{node="1"}
        values: 0x12 1x24
      - series: quorumfs_s3_can_serve{instance="a:7180", requests="reads"}
        values: 1x36
      - series: quorumfs_s3_can_serve{instance="a:7180", requests="writes"}
        values: 1x12 0x24
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFS(DiskHangs|S3CannotServe)"}
        eval_time: 1m
      - expr: count by (alertname) (ALERTS{alertname=~"QuorumFS(DiskHangs|S3CannotServe)", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="QuorumFSDiskHangs"}', value: 1 }
          - { labels: '{alertname="QuorumFSS3CannotServe"}', value: 1 }

  - name: no S3 alert fires without gateways, or with idle ones
    interval: 15s
    input_series:
      - series: up{job="quorumfs", process="supernode", instance="s:7080"}
        values: 1x80
      - series: quorumfs_s3_errors_total{code="SlowDown", instance="a:7180"}
        values: 0x80
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFSS3.*"}
        eval_time: 20m
        exp_samples: []

  - name: S3ErrorsMany counts server errors, but not client errors
    interval: 15s
    input_series:
      - series: quorumfs_s3_requests_total{operation="GetObject", status="2xx", instance="a:7180", worker="1"}
        values: 0+500x120
      - series: quorumfs_s3_requests_total{operation="GetObject", status="4xx", instance="a:7180", worker="2"}
        values: 0+480x120
      - series: quorumfs_s3_requests_total{operation="GetObject", status="5xx", instance="a:7180", worker="2"}
        values: 0x40 0+20x80
      - series: quorumfs_s3_errors_total{code="NoSuchKey", instance="a:7180", worker="2"}
        values: 0+480x120
      - series: quorumfs_s3_errors_total{code="ServiceUnavailable", instance="a:7180", worker="2"}
        values: 0x40 0+20x80
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFSS3.*"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname=~"QuorumFSS3.*", alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSS3ErrorsMany", alertstate="firing", severity="critical"}
            value: 1

  - name: S3LatencyHigh fires for slow reads, but not for long uploads
    interval: 15s
    input_series:
      - series: quorumfs_s3_first_byte_seconds_bucket{operation="GetObject", instance="a:7180", le="1.024"}
        values: 0+0x80
      - series: quorumfs_s3_first_byte_seconds_bucket{operation="GetObject", instance="a:7180", le="2.048"}
        values: 0+100x80
      - series: quorumfs_s3_first_byte_seconds_bucket{operation="GetObject", instance="a:7180", le="+Inf"}
        values: 0+100x80
      - series: quorumfs_s3_first_byte_seconds_bucket{operation="PutObject", instance="a:7180", le="1.024"}
        values: 0+0x80
      - series: quorumfs_s3_first_byte_seconds_bucket{operation="PutObject", instance="a:7180", le="+Inf"}
        values: 0+100x80
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFSS3.*", alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSS3LatencyHigh", alertstate="firing", operation="GetObject", severity="warning"}
            value: 1

  - name: S3KeysOutdated fires when a gateway's access keys are 15 minutes old
    interval: 1m
    input_series:
      - series: quorumfs_s3_access_keys_age_seconds{instance="a:7180", worker="1"}
        values: 0x5 0+60x25
      - series: quorumfs_s3_access_keys_age_seconds{instance="a:7180", worker="2"}
        values: 0x30
    alert_rule_test:
      - eval_time: 20m
        alertname: QuorumFSS3KeysOutdated
      - eval_time: 22m
        alertname: QuorumFSS3KeysOutdated
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:7180" }
            exp_annotations:
              summary: The S3 gateway at a:7180 does not hear of changed access keys
              description: The SuperNode last confirmed them 16m 0s ago.
              runbook_url: docs/reference/ALERTS.md#quorumfss3keysoutdated

  - name: SuperNodeAbsent fires even if no SuperNode was ever scraped
    interval: 15s
    input_series:
      - series: up{job="quorumfs", process="datanode", node="1"}
        values: 1x20
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSSuperNodeAbsent", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - value: 1

  - name: a lost quorum and a missing replica raise different alerts
    interval: 15s
    input_series:
      - series: quorumfs_supernode_partitions_unwritable{process="supernode"}
        values: 0x4 12x8 0x200
      - series: quorumfs_supernode_partitions_under_replicated{process="supernode"}
        values: 0x4 300x200
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorumFSCannotWrite
        exp_alerts:
          - exp_labels: { severity: critical, process: supernode }
            exp_annotations:
              summary: 12 partitions cannot be written
              description: Fewer of their DataNodes are up than the W of some bucket.
              runbook_url: docs/reference/ALERTS.md#quorumfscannotwrite
      - eval_time: 5m
        alertname: QuorumFSCannotWrite
      - eval_time: 15m
        alertname: QuorumFSUnderReplicated
      - eval_time: 25m
        alertname: QuorumFSUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning, process: supernode }
            exp_annotations:
              summary: 300 partitions have been missing a replica for 20 minutes
              description: One of their DataNodes is down or lost, and no other one has taken over.
              runbook_url: docs/reference/ALERTS.md#quorumfsunderreplicated

  - name: a lag or a problem of the second site raises SiteBehind
    interval: 1m
    input_series:
      - series: quorumfs_supernode_site_lag_seconds{process="supernode"}
        values: 400x6 3x30
      - series: quorumfs_supernode_site_buckets_failing{process="supernode"}
        values: 0x5 1x8 0x20
    alert_rule_test:
      - eval_time: 12m
        alertname: QuorumFSSiteBehind
        exp_alerts:
          - exp_labels: { severity: warning, process: supernode }
            exp_annotations:
              summary: The copy at the second site is behind
              description: A replicated bucket lags by over five minutes, or has a problem.
              runbook_url: docs/reference/ALERTS.md#quorumfssitebehind
      - eval_time: 20m
        alertname: QuorumFSSiteBehind

  - name: a gateway without a needed key raises NamedKeyMissing
    interval: 1m
    input_series:
      - series: quorumfs_supernode_gateways_lacking_keys{process="supernode"}
        values: 1x5 0x5
    alert_rule_test:
      - eval_time: 4m
        alertname: QuorumFSNamedKeyMissing
        exp_alerts:
          - exp_labels: { severity: critical, process: supernode }
            exp_annotations:
              summary: A gateway lacks a named key
              description: Objects need a key that a running gateway does not hold.
              runbook_url: docs/reference/ALERTS.md#quorumfsnamedkeymissing
      - eval_time: 9m
        alertname: QuorumFSNamedKeyMissing

  - name: a schedule that keeps failing raises SnapshotsFailing
    interval: 1m
    input_series:
      - series: quorumfs_supernode_snapshot_schedules_failing{process="supernode"}
        values: 1x18 0x10
    alert_rule_test:
      - eval_time: 17m
        alertname: QuorumFSSnapshotsFailing
        exp_alerts:
          - exp_labels: { severity: warning, process: supernode }
            exp_annotations:
              summary: A snapshot schedule fails
              description: A bucket gets no new snapshots.
              runbook_url: docs/reference/ALERTS.md#quorumfssnapshotsfailing
      - eval_time: 25m
        alertname: QuorumFSSnapshotsFailing

  - name: missing shards raise ShardsMissing, and unreadable chunks raise ShardsLost
    interval: 1m
    input_series:
      - series: quorumfs_supernode_degraded_chunks{spare="1"}
        values: 5x30 0x40
      - series: quorumfs_supernode_degraded_chunks{spare="0"}
        values: 0x30 5x40
      - series: quorumfs_supernode_degraded_chunks{spare="unreadable"}
        values: 0x60 2x10
      - series: quorumfs_supernode_schemes_crowded
        values: 0x50 1x20
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"QuorumFS(Shards.*|SchemeCrowded)", alertstate="firing"}) or vector(0)
        eval_time: 55m
        exp_samples:
          - value: 0
      - expr: count(ALERTS{alertname=~"QuorumFS(Shards.*|SchemeCrowded)", alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - value: 3

  - name: ErrorsMany fires when one operation in fifty fails, but not one in a thousand
    interval: 15s
    input_series:
      - series: quorumfs_datanode_operations_total{kind="put", bucket="files", outcome="answered", node="1"}
        values: 0+980x80
      - series: quorumfs_datanode_operations_total{kind="put", bucket="files", outcome="failed", node="1"}
        values: 0+1x40 40+20x40
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSErrorsMany"}) or vector(0)
        eval_time: 10m
        exp_samples:
          - value: 0
      - expr: count(ALERTS{alertname="QuorumFSErrorsMany", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - value: 1

  - name: slow reads raise LatencyHigh, and a slow disk raises FsyncSlow
    interval: 15s
    input_series:
      - series: quorumfs_datanode_operation_seconds_bucket{kind="get", node="1", le="0.4096"}
        values: 0+10x80
      - series: quorumfs_datanode_operation_seconds_bucket{kind="get", node="1", le="0.8192"}
        values: 0+100x80
      - series: quorumfs_datanode_operation_seconds_bucket{kind="get", node="1", le="+Inf"}
        values: 0+100x80
      - series: quorumfs_datanode_operation_seconds_bucket{kind="list", node="1", le="0.8192"}
        values: 0+0x80
      - series: quorumfs_datanode_operation_seconds_bucket{kind="list", node="1", le="+Inf"}
        values: 0+100x80
      - series: quorumfs_datanode_commit_seconds_bucket{node="1", instance="n1:7101", le="0.1"}
        values: 0+100x80
      - series: quorumfs_datanode_commit_seconds_bucket{node="1", instance="n1:7101", le="+Inf"}
        values: 0+100x80
      - series: quorumfs_datanode_commit_seconds_bucket{node="2", instance="n2:7101", le="0.1"}
        values: 0+0x80
      - series: quorumfs_datanode_commit_seconds_bucket{node="2", instance="n2:7101", le="0.4"}
        values: 0+100x80
      - series: quorumfs_datanode_commit_seconds_bucket{node="2", instance="n2:7101", le="+Inf"}
        values: 0+100x80
    promql_expr_test:
      - expr: ALERTS{alertname=~"QuorumFSLatencyHigh|QuorumFSFsyncSlow", alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSLatencyHigh", alertstate="firing", kind="get", severity="warning"}
            value: 1
          - labels: ALERTS{alertname="QuorumFSFsyncSlow", alertstate="firing", node="2", instance="n2:7101", severity="warning"}
            value: 1

  - name: DamageFound fires at once, and DamageRemains if the damage is not repaired
    interval: 1m
    input_series:
      - series: quorumfs_datanode_damage_found_total{node="1", what="chunk"}
        values: 3x10 5x110
      - series: quorumfs_datanode_repairs_waiting{node="1", what="chunk"}
        values: 0x10 1x110
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"QuorumFSDamageFound|QuorumFSDamageRemains", alertstate="firing"}) or vector(0)
        eval_time: 9m
        exp_samples:
          - value: 0
      - expr: ALERTS{alertname=~"QuorumFSDamageFound|QuorumFSDamageRemains", alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSDamageFound", alertstate="firing", node="1", what="chunk", severity="warning"}
            value: 1
      - expr: ALERTS{alertname=~"QuorumFSDamageFound|QuorumFSDamageRemains", alertstate="firing"}
        eval_time: 80m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSDamageRemains", alertstate="firing", node="1", what="chunk", severity="critical"}
            value: 1

  - name: a clock that is behind raises ClockWrong, and a lasting doubt raises ExpiryPaused
    interval: 1m
    input_series:
      - series: quorumfs_datanode_clock_ahead_seconds{node="1"}
        values: -3600x10
      - series: quorumfs_datanode_expiry_paused{node="1"}
        values: 1x10
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"QuorumFSClockWrong|QuorumFSExpiryPaused", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - value: 2

  - name: AuthorityEnding fires with 80 days left, but not with 100
    interval: 1m
    input_series:
      - series: quorumfs_supernode_authority_expiry_time_seconds{instance="a"}
        values: 6912000x10
      - series: quorumfs_supernode_authority_expiry_time_seconds{instance="b"}
        values: 8640000x10
    promql_expr_test:
      - expr: ALERTS{alertname="QuorumFSAuthorityEnding", alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSAuthorityEnding", alertstate="firing", instance="a", severity="warning"}
            value: 1

  - name: DataInQuarantine fires unless the node takes everything back soon
    interval: 1m
    input_series:
      - series: quorumfs_datanode_quarantined{node="1", what="chunk"}
        values: 9x10 0x20
      - series: quorumfs_datanode_quarantined{node="2", what="chunk"}
        values: 9x10 1x20
    promql_expr_test:
      - expr: ALERTS{alertname="QuorumFSDataInQuarantine", alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSDataInQuarantine", alertstate="firing", node="2", what="chunk", severity="warning"}
            value: 1

  - name: a disk that fills up raises DiskFilling, and then NodeFull
    interval: 1m
    input_series:
      - series: quorumfs_datanode_volume_size_bytes{node="1"}
        values: 1000x60
      - series: quorumfs_datanode_volume_free_bytes{node="1"}
        values: 300-10x60
      - series: quorumfs_datanode_full{node="1"}
        values: 0x26 1x34
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"QuorumFSDiskFilling|QuorumFSNodeFull", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples:
          - value: 0
      - expr: count(ALERTS{alertname="QuorumFSDiskFilling", alertstate="firing"})
        eval_time: 27m
        exp_samples:
          - value: 1
      - expr: count(ALERTS{alertname="QuorumFSNodeFull", alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - value: 1

  - name: a metadata disk that fills up raises DiskFilling too
    interval: 1m
    input_series:
      - series: quorumfs_datanode_metadata_volume_size_bytes{node="1"}
        values: 1000x20
      - series: quorumfs_datanode_metadata_volume_free_bytes{node="1"}
        values: 100x20
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSDiskFilling", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - value: 1

  - name: NodeFull fires for a disk that was full only between two scrapes
    interval: 15s
    input_series:
      - series: quorumfs_datanode_full{node="1"}
        values: 0x60
      - series: quorumfs_datanode_full_refusals_total{node="1"}
        values: 0x8 3x52
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuorumFSNodeFull", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - value: 1
      - expr: count(ALERTS{alertname="QuorumFSNodeFull"}) or vector(0)
        eval_time: 10m
        exp_samples:
          - value: 0

  - name: overload, a lagging node, a blocked layout change and a late event loop each raise an alert
    interval: 15s
    input_series:
      - series: quorumfs_datanode_admission_refused_total{kind="read", node="1"}
        values: 0+10x200
      - series: quorumfs_datanode_admission_refused_total{kind="write", node="1"}
        values: 0+10x200
      - series: quorumfs_datanode_admission_refused_total{kind="read", node="2"}
        values: 0+10x200
      - series: quorumfs_datanode_in_sync{node="1"}
        values: 1x200
      - series: quorumfs_datanode_in_sync{node="2"}
        values: 0x200
      - series: quorumfs_supernode_layout_obstructed
        values: 0x40 1x160
      - series: nodejs_eventloop_lag_p99_seconds{process="datanode", instance="n1:7101"}
        values: 0.03x200
      - series: nodejs_eventloop_lag_p99_seconds{process="supernode", instance="s:7080"}
        values: 0.5x200
      - series: up{process="supernode"}
        values: 1x200
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 45m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSOperationsRefused", alertstate="firing", node="1", severity="warning"}
            value: 1
          - labels: ALERTS{alertname="QuorumFSNodeBehind", alertstate="firing", node="2", severity="warning"}
            value: 1
          - labels: ALERTS{alertname="QuorumFSLayoutStuck", alertstate="firing", severity="warning"}
            value: 1
          - labels: ALERTS{alertname="QuorumFSEventLoopLate", alertstate="firing", process="supernode", instance="s:7080", severity="warning"}
            value: 1

  - name: a quota that is nearly full raises its alert, also for a scraper that gets no names
    interval: 30s
    input_series:
      - series: quorumfs_supernode_bucket_nearly_full{bucket="logs"}
        values: 1x20
      - series: quorumfs_supernode_bucket_nearly_full{bucket="docs"}
        values: 0x20
      - series: quorumfs_supernode_bucket_nearly_full{instance="s:7080"}
        values: 2x20
    promql_expr_test:
      - expr: ALERTS{alertname="QuorumFSQuotaNearlyFull", alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: ALERTS{alertname="QuorumFSQuotaNearlyFull", alertstate="firing", bucket="logs", severity="warning"}
            value: 1
          - labels: ALERTS{alertname="QuorumFSQuotaNearlyFull", alertstate="firing", instance="s:7080", severity="warning"}
            value: 1
