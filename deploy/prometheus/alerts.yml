# Written by `npm run docs` from deploy/src/alerts.ts: change it there.
groups:
  - name: quorumfs
    rules:
      - alert: QuorumFSNodeDown
        expr: up{process="datanode"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: DataNode {{ $labels.node }} does not answer
          description: Prometheus cannot reach {{ $labels.instance }} in zone {{ $labels.zone }}.
          runbook_url: docs/reference/ALERTS.md#quorumfsnodedown
      - alert: QuorumFSDiskHangs
        expr: quorumfs_datanode_disk_fault > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: A disk of DataNode {{ $labels.node }} hangs or fails
          description: Its writes do not complete, so the node counts as down.
          runbook_url: docs/reference/ALERTS.md#quorumfsdiskhangs
      - alert: QuorumFSSuperNodeAbsent
        expr: absent(up{process="supernode"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The SuperNode does not answer
          description: Prometheus gets no metrics from a SuperNode.
          runbook_url: docs/reference/ALERTS.md#quorumfssupernodeabsent
      - alert: QuorumFSNoLeader
        expr: max(quorumfs_supernode_leader) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No SuperNode leads
          description: SuperNodes are running, but none has a majority behind it.
          runbook_url: docs/reference/ALERTS.md#quorumfsnoleader
      - alert: QuorumFSSuperNodeOutdated
        expr: quorumfs_supernode_outdated > 0
        labels:
          severity: critical
        annotations:
          summary: The SuperNode's store is an old copy
          description: A DataNode knows of changes that the SuperNode lacks.
          runbook_url: docs/reference/ALERTS.md#quorumfssupernodeoutdated
      - alert: QuorumFSSuperNodeDown
        expr: quorumfs_supernode_peers_down > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} SuperNodes are down"
          description: They do not answer the leader.
          runbook_url: docs/reference/ALERTS.md#quorumfssupernodedown
      - alert: QuorumFSNodeWaits
        expr: quorumfs_supernode_nodes{state="waiting"} > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} DataNodes wait for others that are down"
          description: Start those. If that is impossible, and no disk was restored, run quorumfs node trust as quorumfs status shows it.
          runbook_url: docs/reference/ALERTS.md#quorumfsnodewaits
      - alert: QuorumFSCannotWrite
        expr: quorumfs_supernode_partitions_unwritable > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions cannot be written"
          description: Fewer of their DataNodes are up than the W of some bucket.
          runbook_url: docs/reference/ALERTS.md#quorumfscannotwrite
      - alert: QuorumFSCannotRead
        expr: quorumfs_supernode_partitions_unreadable > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions cannot be read"
          description: Fewer of their DataNodes are up than the R of some bucket, or than its erasure coding needs.
          runbook_url: docs/reference/ALERTS.md#quorumfscannotread
      - alert: QuorumFSUnderReplicated
        expr: quorumfs_supernode_partitions_under_replicated > 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have been missing a replica for 20 minutes"
          description: One of their DataNodes is down or lost, and no other one has taken over.
          runbook_url: docs/reference/ALERTS.md#quorumfsunderreplicated
      - alert: QuorumFSNamedKeyMissing
        expr: quorumfs_supernode_gateways_lacking_keys > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A gateway lacks a named key
          description: Objects need a key that a running gateway does not hold.
          runbook_url: docs/reference/ALERTS.md#quorumfsnamedkeymissing
      - alert: QuorumFSSiteBehind
        expr: quorumfs_supernode_site_lag_seconds > 300 or quorumfs_supernode_site_buckets_failing > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The copy at the second site is behind
          description: A replicated bucket lags by over five minutes, or has a problem.
          runbook_url: docs/reference/ALERTS.md#quorumfssitebehind
      - alert: QuorumFSSnapshotsFailing
        expr: quorumfs_supernode_snapshot_schedules_failing > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A snapshot schedule fails
          description: A bucket gets no new snapshots.
          runbook_url: docs/reference/ALERTS.md#quorumfssnapshotsfailing
      - alert: QuorumFSQuotaNearlyFull
        expr: quorumfs_supernode_bucket_nearly_full > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The quota of {{ or $labels.bucket "a bucket" }} is nearly reached
          description: It holds at least 90 % of its quota.
          runbook_url: docs/reference/ALERTS.md#quorumfsquotanearlyfull
      - alert: QuorumFSShardsLost
        expr: quorumfs_supernode_degraded_chunks{spare="unreadable"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} chunks cannot be read"
          description: Too few of their shards are on DataNodes that are up.
          runbook_url: docs/reference/ALERTS.md#quorumfsshardslost
      - alert: QuorumFSShardsMissing
        expr: sum without (spare) (quorumfs_supernode_degraded_chunks{spare!="unreadable"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} chunks have been missing shards for an hour"
          description: A DataNode is down and was not replaced, or repair is slow or blocked.
          runbook_url: docs/reference/ALERTS.md#quorumfsshardsmissing
      - alert: QuorumFSSchemeCrowded
        expr: quorumfs_supernode_schemes_crowded > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The cluster has too few machines for a scheme
          description: One machine holds more shards of a chunk than the scheme can lose.
          runbook_url: docs/reference/ALERTS.md#quorumfsschemecrowded
      - alert: QuorumFSNodeBehind
        expr: quorumfs_datanode_in_sync == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} has been behind for 30 minutes
          description: It lacks records or chunks that other replicas have, or could not compare itself with them.
          runbook_url: docs/reference/ALERTS.md#quorumfsnodebehind
      - alert: QuorumFSLayoutStuck
        expr: quorumfs_supernode_layout_obstructed > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A layout change is blocked
          description: The event layout.obstructed says what it is waiting for.
          runbook_url: docs/reference/ALERTS.md#quorumfslayoutstuck
      - alert: QuorumFSClockWrong
        expr: abs(quorumfs_datanode_clock_ahead_seconds) > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The clock of DataNode {{ $labels.node }} is wrong
          description: Its machine's clock is more than a minute off the cluster's time.
          runbook_url: docs/reference/ALERTS.md#quorumfsclockwrong
      - alert: QuorumFSExpiryPaused
        expr: quorumfs_datanode_expiry_paused > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} is not sure of the time
          description: No majority of machines agrees on the time, or the clock of the only machine has leapt.
          runbook_url: docs/reference/ALERTS.md#quorumfsexpirypaused
      - alert: QuorumFSAuthorityEnding
        expr: quorumfs_supernode_authority_expiry_time_seconds - time() < 90 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The cluster's certificate authority ends in {{ $value | humanizeDuration }}
          description: After that, no node or client can connect.
          runbook_url: docs/reference/ALERTS.md#quorumfsauthorityending
      - alert: QuorumFSNodeFull
        expr: quorumfs_datanode_full > 0 or increase(quorumfs_datanode_full_refusals_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: DataNode {{ $labels.node }} is full
          description: The free space on its volume is down to full-below, or an upload has just brought it there.
          runbook_url: docs/reference/ALERTS.md#quorumfsnodefull
      - alert: QuorumFSDiskFilling
        expr: quorumfs_datanode_volume_free_bytes / quorumfs_datanode_volume_size_bytes < 0.15 or quorumfs_datanode_metadata_volume_free_bytes / quorumfs_datanode_metadata_volume_size_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of DataNode {{ $labels.node }} is nearly full
          description: "{{ $value | humanizePercentage }} of its volume is free; below full-below (5 %), it accepts no new content."
          runbook_url: docs/reference/ALERTS.md#quorumfsdiskfilling
      - alert: QuorumFSDamageFound
        expr: increase(quorumfs_datanode_damage_found_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} found damage on its disk
          description: "{{ $value | humanize }} of its {{ $labels.what }}s did not match their checksum in the last hour."
          runbook_url: docs/reference/ALERTS.md#quorumfsdamagefound
      - alert: QuorumFSDamageRemains
        expr: quorumfs_datanode_repairs_waiting > 0
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: DataNode {{ $labels.node }} cannot repair {{ $value }} {{ $labels.what }}s
          description: They have been damaged for an hour, and no good copy was available.
          runbook_url: docs/reference/ALERTS.md#quorumfsdamageremains
      - alert: QuorumFSDataInQuarantine
        expr: quorumfs_datanode_quarantined > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} has set {{ $value }} {{ $labels.what }}s aside
          description: Its records do not account for them.
          runbook_url: docs/reference/ALERTS.md#quorumfsdatainquarantine
      - alert: QuorumFSScrubOverdue
        expr: time() - quorumfs_datanode_scrub_completed_timestamp_seconds > 28 * 86400 or (time() - process_start_time_seconds{process="datanode"} > 28 * 86400 unless on (instance) quorumfs_datanode_scrub_completed_timestamp_seconds)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} has not been scrubbed for four weeks
          description: Its last complete pass (or its start, if there was none) was {{ $value | humanizeDuration }} ago.
          runbook_url: docs/reference/ALERTS.md#quorumfsscruboverdue
      - alert: QuorumFSErrorsMany
        expr: sum(rate(quorumfs_datanode_operations_total{outcome="failed"}[5m])) / sum(rate(quorumfs_datanode_operations_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the operations fail"
          description: There was no quorum, it did not answer in time, or data is damaged.
          runbook_url: docs/reference/ALERTS.md#quorumfserrorsmany
      - alert: QuorumFSLatencyHigh
        expr: histogram_quantile(0.99, sum by (le, kind) (rate(quorumfs_datanode_operation_seconds_bucket{kind=~"get|stat|put|delete"}[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The slowest {{ $labels.kind }}s take {{ $value | humanizeDuration }}
          description: 99th percentile over five minutes, measured at the DataNodes.
          runbook_url: docs/reference/ALERTS.md#quorumfslatencyhigh
      - alert: QuorumFSOperationsRefused
        expr: sum by (node) (rate(quorumfs_datanode_admission_refused_total[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: DataNode {{ $labels.node }} is overloaded
          description: It refuses {{ $value | humanize }} requests per second.
          runbook_url: docs/reference/ALERTS.md#quorumfsoperationsrefused
      - alert: QuorumFSS3Absent
        expr: max(up{process="s3-gateway"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No S3 gateway answers
          description: Prometheus can reach none of the gateways that it is configured to watch.
          runbook_url: docs/reference/ALERTS.md#quorumfss3absent
      - alert: QuorumFSS3GatewayDown
        expr: up{process="s3-gateway"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The S3 gateway at {{ $labels.instance }} does not answer
          description: Prometheus has not been able to reach it for five minutes.
          runbook_url: docs/reference/ALERTS.md#quorumfss3gatewaydown
      - alert: QuorumFSS3CannotServe
        expr: min by (instance) (quorumfs_s3_can_serve) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: The S3 gateway at {{ $labels.instance }} cannot serve
          description: It runs, but the cluster refuses it, or it reaches no quorum.
          runbook_url: docs/reference/ALERTS.md#quorumfss3cannotserve
      - alert: QuorumFSS3ErrorsMany
        expr: sum(rate(quorumfs_s3_errors_total{code=~"InternalError|ServiceUnavailable|SlowDown"}[5m])) / sum(rate(quorumfs_s3_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the S3 requests fail"
          description: The cluster did not answer the gateways in time, had no quorum, or was overloaded.
          runbook_url: docs/reference/ALERTS.md#quorumfss3errorsmany
      - alert: QuorumFSS3LatencyHigh
        expr: histogram_quantile(0.99, sum by (le, operation) (rate(quorumfs_s3_first_byte_seconds_bucket{operation=~"GetObject|HeadObject|DeleteObject"}[5m]))) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The slowest {{ $labels.operation }} requests take {{ $value | humanizeDuration }} to answer
          description: 99th percentile over five minutes of the time to the first byte, measured at the gateways.
          runbook_url: docs/reference/ALERTS.md#quorumfss3latencyhigh
      - alert: QuorumFSS3KeysOutdated
        expr: max by (instance) (quorumfs_s3_access_keys_age_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: The S3 gateway at {{ $labels.instance }} does not hear of changed access keys
          description: The SuperNode last confirmed them {{ $value | humanizeDuration }} ago.
          runbook_url: docs/reference/ALERTS.md#quorumfss3keysoutdated
      - alert: QuorumFSEventLoopLate
        expr: nodejs_eventloop_lag_p99_seconds{process=~"datanode|supernode|s3-gateway"} > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.process }} at {{ $labels.instance }} responds slowly
          description: Its event loop is delayed by {{ $value | humanizeDuration }} (99th percentile).
          runbook_url: docs/reference/ALERTS.md#quorumfseventlooplate
      - alert: QuorumFSFsyncSlow
        expr: histogram_quantile(0.99, sum by (le, node, instance) (rate(quorumfs_datanode_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of DataNode {{ $labels.node }} is slow
          description: Commits take {{ $value | humanizeDuration }} to become durable (99th percentile).
          runbook_url: docs/reference/ALERTS.md#quorumfsfsyncslow
      - alert: QuorumFSVersionsDiffer
        expr: count(count by (version) (quorumfs_build_info{process=~"datanode|supernode|s3-gateway"})) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} different versions are running"
          description: An upgrade was started but not finished.
          runbook_url: docs/reference/ALERTS.md#quorumfsversionsdiffer
