/**
 * The alerts, from which alerts.yml and docs/reference/ALERTS.md are generated. There are few, and each calls for an
 * action. A problem that heals by itself is only an event, unless it lasts too long.
 */

export interface Alert {
  /** Without the common prefix `QuorumFS`. */
  readonly name: string;
  /** `critical`: clients are affected, or will be after one more failure. `warning`: look at it today. */
  readonly severity: "critical" | "warning";
  /** PromQL. Each series that it returns is one firing alert. */
  readonly expr: string;
  /** How long the condition must hold, such as `1m`. Default: the alert fires at once. */
  readonly forAtLeast?: string;
  /** One line that says what is wrong. It may use labels. */
  readonly summary: string;
  /** A second line, which includes the measured value. */
  readonly description: string;
  /** For the runbook: what it means for clients and files. */
  readonly meaning: string;
  /** For the runbook: what to do. */
  readonly todo: string;
}

export const alerts: readonly Alert[] = [
  {
    name: "NodeDown",
    severity: "critical",
    expr: 'up{process="datanode"} == 0',
    forAtLeast: "30s",
    summary: "DataNode {{ $labels.node }} does not answer",
    description: "Prometheus cannot reach {{ $labels.instance }} in zone {{ $labels.zone }}.",
    meaning:
      "The DataNode or its machine is down or hangs, or Prometheus cannot reach it. The DataNode may also be refusing [the key of Prometheus](../guides/SECURITY.md#metrics). With N=3, some files become unavailable if a second node fails.",
    todo: "Check `quorumfs node list`. Start the service, which catches up by itself, or [replace the disk](../guides/RECOVERY.md#a-disk-or-a-machine-is-lost). After `dead-after`, other nodes take over its files.",
  },
  {
    name: "DiskHangs",
    severity: "critical",
    expr: "quorumfs_datanode_disk_fault > 0",
    forAtLeast: "15s",
    summary: "A disk of DataNode {{ $labels.node }} hangs or fails",
    description: "Its writes do not complete, so the node counts as down.",
    meaning:
      "A DataNode's disk hangs or fails, and clients avoid the node. If the node has the only copy of your files, writes fail. A disk that blocks the whole process raises [NodeDown](#quorumfsnodedown) instead.",
    todo: "`quorumfs status` names the directory. Check the kernel's log, the storage behind it, and whether a backup has left it frozen. The node returns once the disk works, or is replaced after `dead-after`.",
  },
  {
    name: "SuperNodeAbsent",
    severity: "critical",
    expr: 'absent(up{process="supernode"} == 1)',
    forAtLeast: "1m",
    summary: "The SuperNode does not answer",
    description: "Prometheus gets no metrics from a SuperNode.",
    meaning:
      "Files are still served, but [new connections and changes to the cluster fail](../guides/NODES.md#supernodes). No partition moves, and nodes that fail are not replaced.",
    todo: "Start the service, or [rebuild its store](../guides/RECOVERY.md#the-supernodes-store-is-lost) if the store is lost. If the service is running, check that Prometheus can reach `console-port`.",
  },
  {
    name: "NoLeader",
    severity: "critical",
    expr: "max(quorumfs_supernode_leader) == 0",
    forAtLeast: "1m",
    summary: "No SuperNode leads",
    description: "SuperNodes are running, but none has a majority behind it.",
    meaning: "No SuperNode is the leader. The effects are the same as for [SuperNodeAbsent](#quorumfssupernodeabsent).",
    todo: "Start the SuperNodes that are down, and check the network between them. If they are lost for good, [reseed a survivor](../guides/RECOVERY.md#most-supernodes-are-lost). If the cluster works normally, Prometheus is not scraping the leader; make it scrape all SuperNodes.",
  },
  {
    name: "SuperNodeOutdated",
    severity: "critical",
    expr: "quorumfs_supernode_outdated > 0",
    summary: "The SuperNode's store is an old copy",
    description: "A DataNode knows of changes that the SuperNode lacks.",
    meaning:
      "The SuperNode's store is an old copy, probably from a disk image. Files are still served, but the SuperNode admits no new node, and does not change or delete anything.",
    todo: "Start all DataNodes, and run [`quorumfs supernode reseed`](../guides/RECOVERY.md#supernodes-were-restored).",
  },
  {
    name: "SuperNodeDown",
    severity: "warning",
    expr: "quorumfs_supernode_peers_down > 0",
    forAtLeast: "5m",
    summary: "{{ $value }} SuperNodes are down",
    description: "They do not answer the leader.",
    meaning:
      "At least one SuperNode is down. Everything works, but after another failure the SuperNodes may lack a majority.",
    todo: "Find the SuperNodes that are down with `quorumfs supernode list`. Start them, or [replace them](../guides/NODES.md#replace-a-supernode).",
  },
  {
    name: "NodeWaits",
    severity: "critical",
    expr: 'quorumfs_supernode_nodes{state="waiting"} > 0',
    forAtLeast: "15s",
    summary: "{{ $value }} DataNodes wait for others that are down",
    description:
      "Start those. If that is impossible, and no disk was restored, run quorumfs node trust as quorumfs status shows it.",
    meaning:
      "DataNodes have started, but serve nothing until others confirm that their stores are not old copies. This is usual after a power cut, until the last machine is back.",
    todo: "Start the machines that are down. If one stays dead, [run `quorumfs node trust`](../guides/RECOVERY.md#a-datanode-waits-for-others).",
  },
  {
    name: "CannotWrite",
    severity: "critical",
    expr: "quorumfs_supernode_partitions_unwritable > 0",
    forAtLeast: "15s",
    summary: "{{ $value }} partitions cannot be written",
    description: "Fewer of their DataNodes are up than the W of some bucket.",
    meaning:
      "Some partitions have fewer live replicas than a bucket's write quorum. Writes to these partitions fail with `quorum_unavailable` until enough replicas are back. No data is lost.",
    todo: "Start the nodes that `quorumfs node list` shows down. Do not empty any data directory now, because it may hold data that the other nodes lack.",
  },
  {
    name: "CannotRead",
    severity: "critical",
    expr: "quorumfs_supernode_partitions_unreadable > 0",
    forAtLeast: "15s",
    summary: "{{ $value }} partitions cannot be read",
    description: "Fewer of their DataNodes are up than the R of some bucket, or than its erasure coding needs.",
    meaning:
      "The same as [CannotWrite](#quorumfscannotwrite), for reads. If an older version is good enough, `--consistency relaxed` still works while one replica is up.",
    todo: "Follow the steps for [CannotWrite](#quorumfscannotwrite).",
  },
  {
    name: "UnderReplicated",
    severity: "warning",
    expr: "quorumfs_supernode_partitions_under_replicated > 0",
    forAtLeast: "20m",
    summary: "{{ $value }} partitions have been missing a replica for 20 minutes",
    description: "One of their DataNodes is down or lost, and no other one has taken over.",
    meaning: "A node is down or lost, so some files have one copy less than they should.",
    todo: "Find the nodes with `quorumfs node list` and the files with `quorumfs state --under-replicated`. Bring the node back. If no other node can take over its files, add a node.",
  },
  {
    name: "NamedKeyMissing",
    severity: "critical",
    expr: "quorumfs_supernode_gateways_lacking_keys > 0",
    forAtLeast: "2m",
    summary: "A gateway lacks a named key",
    description: "Objects need a key that a running gateway does not hold.",
    meaning:
      "A gateway lacks a named encryption key. It cannot read the objects that are encrypted with that key, and may refuse encrypted writes.",
    todo: "Run `quorumfs kms status`, and [put the key back](../guides/ENCRYPTION.md#a-wrong-or-lost-key).",
  },
  {
    name: "SiteBehind",
    severity: "warning",
    expr: "quorumfs_supernode_site_lag_seconds > 300 or quorumfs_supernode_site_buckets_failing > 0",
    forAtLeast: "10m",
    summary: "The copy at the second site is behind",
    description: "A replicated bucket lags by over five minutes, or has a problem.",
    meaning:
      "A bucket's copy at the second site is over five minutes behind, or the copying has stopped. The newest writes exist only at the source.",
    todo: "Run `quorumfs site status`.",
  },
  {
    name: "SnapshotsFailing",
    severity: "warning",
    expr: "quorumfs_supernode_snapshot_schedules_failing > 0",
    forAtLeast: "15m",
    summary: "A snapshot schedule fails",
    description: "A bucket gets no new snapshots.",
    meaning: "A bucket's schedule cannot take new snapshots. The existing ones are kept.",
    todo: "Run `quorumfs doctor`.",
  },
  {
    name: "QuotaNearlyFull",
    severity: "warning",
    expr: "quorumfs_supernode_bucket_nearly_full > 0",
    forAtLeast: "5m",
    summary: 'The quota of {{ or $labels.bucket "a bucket" }} is nearly reached',
    description: "It holds at least 90 % of its quota.",
    meaning: "The bucket refuses each write that would exceed its [quota](../guides/VERSIONS.md#quotas).",
    todo: "Delete files, older versions or snapshots, or raise the quota with `quorumfs bucket set NAME --quota SIZE`. If the alert names no bucket, look in the console's list of buckets, or [give Prometheus a key](../guides/SECURITY.md#metrics).",
  },
  {
    name: "ShardsLost",
    severity: "critical",
    expr: 'quorumfs_supernode_degraded_chunks{spare="unreadable"} > 0',
    forAtLeast: "1m",
    summary: "{{ $value }} chunks cannot be read",
    description: "Too few of their shards are on DataNodes that are up.",
    meaning:
      "Some chunks are missing more shards than their scheme can make up for, so parts of some files cannot be read.",
    todo: "Start the nodes that `quorumfs node list` shows down. Do not empty any data directory or declare any node lost, because that node may hold the missing shards.",
  },
  {
    name: "ShardsMissing",
    severity: "warning",
    expr: 'sum without (spare) (quorumfs_supernode_degraded_chunks{spare!="unreadable"}) > 0',
    forAtLeast: "1h",
    summary: "{{ $value }} chunks have been missing shards for an hour",
    description: "A DataNode is down and was not replaced, or repair is slow or blocked.",
    meaning: "No data is lost, but some chunks survive fewer failures than their scheme promises.",
    todo: "`quorumfs status` says how many more shards they can lose, how long repair will take, and what blocks it. Bring the node back, or [replace it](../guides/RECOVERY.md#a-disk-or-a-machine-is-lost).",
  },
  {
    name: "SchemeCrowded",
    severity: "warning",
    expr: "quorumfs_supernode_schemes_crowded > 0",
    forAtLeast: "10m",
    summary: "The cluster has too few machines for a scheme",
    description: "One machine holds more shards of a chunk than the scheme can lose.",
    meaning:
      "One machine holds too many shards of each chunk, so losing that machine can destroy files that are already erasure coded. New files stay stored as full copies, which take more space.",
    todo: "`quorumfs doctor` names the buckets. Add a machine and run `quorumfs layout apply`, or [choose another scheme](../guides/REDUNDANCY.md).",
  },
  {
    name: "NodeBehind",
    severity: "warning",
    expr: "quorumfs_datanode_in_sync == 0",
    forAtLeast: "30m",
    summary: "DataNode {{ $labels.node }} has been behind for 30 minutes",
    description: "It lacks records or chunks that other replicas have, or could not compare itself with them.",
    meaning:
      "A DataNode has not caught up for half an hour, which is unusual unless it was down for days. It still votes, but the files that it lacks have one copy less.",
    todo: "`quorumfs jobs` shows the time left and the last error, and `quorumfs jobs rate` can speed up the work. If the backlog does not shrink, run `quorumfs doctor` and read the node's log. Look for a full disk, damage, or other nodes that the node cannot reach.",
  },
  {
    name: "LayoutStuck",
    severity: "warning",
    expr: "quorumfs_supernode_layout_obstructed > 0",
    forAtLeast: "10m",
    summary: "A layout change is blocked",
    description: "The event layout.obstructed says what it is waiting for.",
    meaning: "Files are served, but no partition moves, so a node that is being emptied cannot leave.",
    todo: "`quorumfs layout show` says what the layout change is waiting for, usually a node that is down or full. Fix that node, or run `quorumfs layout stop` and plan a new change without it.",
  },
  {
    name: "ClockWrong",
    severity: "warning",
    expr: "abs(quorumfs_datanode_clock_ahead_seconds) > 60",
    forAtLeast: "2m",
    summary: "The clock of DataNode {{ $labels.node }} is wrong",
    description: "Its machine's clock is more than a minute off the cluster's time.",
    meaning:
      "A machine's clock is off by over a minute. Its DataNode uses [the cluster's time](../guides/NODES.md#clocks), so no data is at risk. But its machine may be unable to make TLS connections, and one more failure may pause expiry.",
    todo: "Correct the clock, and run chrony or systemd-timesyncd there. No restart is needed.",
  },
  {
    name: "ExpiryPaused",
    severity: "warning",
    expr: "quorumfs_datanode_expiry_paused > 0",
    forAtLeast: "5m",
    summary: "DataNode {{ $labels.node }} is not sure of the time",
    description: "No majority of machines agrees on the time, or the clock of the only machine has leapt.",
    meaning: "A DataNode is not sure of the time. Reads and writes go on, but no file, retention or upload expires.",
    todo: "Run `quorumfs doctor`, which says [how to go on](../guides/NODES.md#when-expiry-pauses).",
  },
  {
    name: "AuthorityEnding",
    severity: "warning",
    expr: "quorumfs_supernode_authority_expiry_time_seconds - time() < 90 * 86400",
    forAtLeast: "5m",
    summary: "The cluster's certificate authority ends in {{ $value | humanizeDuration }}",
    description: "After that, no node or client can connect.",
    meaning: "The cluster's certificate authority ends within 90 days. After that, no node or client can connect.",
    todo: "[Renew the authority](../guides/SECURITY.md#renew-the-authority).",
  },
  {
    name: "NodeFull",
    severity: "critical",
    expr: "quorumfs_datanode_full > 0 or increase(quorumfs_datanode_full_refusals_total[5m]) > 0",
    forAtLeast: "1m",
    summary: "DataNode {{ $labels.node }} is full",
    description: "The free space on its volume is down to full-below, or an upload has just brought it there.",
    meaning:
      "The node accepts no new content. If too few replicas have space, [writes fail](../guides/OPERATIONS.md#a-full-volume), but reads and deletes work. The alert also fires for 5 minutes after an upload that did not fit.",
    todo: "Abort [unfinished uploads](CLI.md#unfinished-uploads), delete files, [add a node](../guides/NODES.md), or enlarge the volume.",
  },
  {
    name: "DiskFilling",
    severity: "warning",
    expr: "quorumfs_datanode_volume_free_bytes / quorumfs_datanode_volume_size_bytes < 0.15 or quorumfs_datanode_metadata_volume_free_bytes / quorumfs_datanode_metadata_volume_size_bytes < 0.15",
    forAtLeast: "10m",
    summary: "The disk of DataNode {{ $labels.node }} is nearly full",
    description:
      "{{ $value | humanizePercentage }} of its volume is free; below full-below (5 %), it accepts no new content.",
    meaning: "The node will soon lack the space to take over a lost node's files.",
    todo: "[Add a node](../guides/NODES.md). If one node is much smaller than the others, set its `capacity` and run `quorumfs layout apply`. Space that the dashboard shows as *Reclaimable* is freed automatically.",
  },
  {
    name: "DamageFound",
    severity: "warning",
    expr: "increase(quorumfs_datanode_damage_found_total[1h]) > 0",
    summary: "DataNode {{ $labels.node }} found damage on its disk",
    description: "{{ $value | humanize }} of its {{ $labels.what }}s did not match their checksum in the last hour.",
    meaning:
      "A disk, a cable or memory has corrupted data. The damaged data is never served, and is replaced with a good copy from another replica.",
    todo: "Once a year is normal. If it happens twice in a week, check the memory and the disk of the machine (`smartctl -a`), and [replace](../guides/RECOVERY.md#a-disk-or-a-machine-is-lost) what is faulty.",
  },
  {
    name: "DamageRemains",
    severity: "critical",
    expr: "quorumfs_datanode_repairs_waiting > 0",
    forAtLeast: "1h",
    summary: "DataNode {{ $labels.node }} cannot repair {{ $value }} {{ $labels.what }}s",
    description: "They have been damaged for an hour, and no good copy was available.",
    meaning:
      "Damage has not been repaired for an hour, although a repair usually takes seconds. The other replicas are down, or have no good copy either, so files may be lost.",
    todo: "Start all nodes. `quorumfs state --node ID` and `quorumfs explain BUCKET/PATH` show what each replica has. If no replica has a good copy, restore the file from a backup.",
  },
  {
    name: "DataInQuarantine",
    severity: "warning",
    expr: "quorumfs_datanode_quarantined > 0",
    forAtLeast: "15m",
    summary: "DataNode {{ $labels.node }} has set {{ $value }} {{ $labels.what }}s aside",
    description: "Its records do not account for them.",
    meaning:
      "A directory of the node was removed, restored or mixed up. The node has found data that no file needs, and has set it aside instead of deleting it, in case the change was a mistake.",
    todo: "Find out what happened to the disk. If no file is missing, [empty the quarantine](../guides/RECOVERY.md#the-quarantine).",
  },
  {
    name: "ScrubOverdue",
    severity: "warning",
    expr:
      "time() - quorumfs_datanode_scrub_completed_timestamp_seconds > 28 * 86400 or " +
      '(time() - process_start_time_seconds{process="datanode"} > 28 * 86400 unless on (instance) quorumfs_datanode_scrub_completed_timestamp_seconds)',
    forAtLeast: "1h",
    summary: "DataNode {{ $labels.node }} has not been scrubbed for four weeks",
    description: "Its last complete pass (or its start, if there was none) was {{ $value | humanizeDuration }} ago.",
    meaning:
      "No scrub has finished for 28 days, so damage to files that nobody reads goes unnoticed. A scrub should take `scrub-period` (14 days).",
    todo: "Check with `quorumfs scrub status` whether the scrub is paused or too slow, and run `quorumfs scrub start --rate 50MiB`. If you change `scrub-period`, change this rule too.",
  },
  {
    name: "ErrorsMany",
    severity: "critical",
    expr:
      'sum(rate(quorumfs_datanode_operations_total{outcome="failed"}[5m])) / ' +
      "sum(rate(quorumfs_datanode_operations_total[5m])) > 0.01",
    forAtLeast: "5m",
    summary: "{{ $value | humanizePercentage }} of the operations fail",
    description: "There was no quorum, it did not answer in time, or data is damaged.",
    meaning: "Clients get errors, even though they retry.",
    todo: "Usually, another alert says why. If not, *Failed and refused* in the dashboard shows where, and the nodes' logs have the `requestId` that clients see.",
  },
  {
    name: "LatencyHigh",
    severity: "warning",
    expr:
      "histogram_quantile(0.99, sum by (le, kind) " +
      '(rate(quorumfs_datanode_operation_seconds_bucket{kind=~"get|stat|put|delete"}[5m]))) > 0.5',
    forAtLeast: "10m",
    summary: "The slowest {{ $labels.kind }}s take {{ $value | humanizeDuration }}",
    description: "99th percentile over five minutes, measured at the DataNodes.",
    meaning: "One in a hundred operations takes over half a second, a hundred times the usual latency.",
    todo: "Compare the nodes in the *DataNodes* dashboard. Slow commits point to [a slow disk](#quorumfsfsyncslow), and a late event loop to [too much load](#quorumfseventlooplate). Slow votes point to a slow or lost peer. Slow admission means that requests wait in a queue.",
  },
  {
    name: "OperationsRefused",
    severity: "warning",
    expr: "sum by (node) (rate(quorumfs_datanode_admission_refused_total[5m])) > 1",
    forAtLeast: "5m",
    summary: "DataNode {{ $labels.node }} is overloaded",
    description: "It refuses {{ $value | humanize }} requests per second.",
    meaning: "A DataNode is overloaded. Clients retry, at other replicas first, and fail only if they time out.",
    todo: "Find the busiest buckets and files with `quorumfs top`. In the long run, add nodes or faster disks. If only one node refuses requests, [find what slows it down](#quorumfslatencyhigh).",
  },
  {
    name: "S3Absent",
    severity: "critical",
    expr: 'max(up{process="s3-gateway"}) == 0',
    forAtLeast: "1m",
    summary: "No S3 gateway answers",
    description: "Prometheus can reach none of the gateways that it is configured to watch.",
    meaning: "S3 clients cannot read or write. The SDK and the command line are not affected.",
    todo: "Start the service `quorumfs-server` or `quorumfs-s3`; its journal says why it stopped. If it is running, check that Prometheus can reach its `metrics-port`.",
  },
  {
    name: "S3GatewayDown",
    severity: "warning",
    expr: 'up{process="s3-gateway"} == 0',
    forAtLeast: "5m",
    summary: "The S3 gateway at {{ $labels.instance }} does not answer",
    description: "Prometheus has not been able to reach it for five minutes.",
    meaning: "Clients that know only this gateway get no answer. The other gateways serve the same files.",
    todo: "[Start it](#quorumfss3absent), or remove a retired gateway from `prometheus.yml`.",
  },
  {
    name: "S3CannotServe",
    severity: "critical",
    expr: "min by (instance) (quorumfs_s3_can_serve) == 0",
    forAtLeast: "15s",
    summary: "The S3 gateway at {{ $labels.instance }} cannot serve",
    description: "It runs, but the cluster refuses it, or it reaches no quorum.",
    meaning:
      "A gateway runs, but its writes fail for some or all files, and usually its reads too. [`/minio/health/cluster`](../guides/OPERATIONS.md#health-checks) answers 503.",
    todo: "Its log gives the reason, as `s3.unhealthy`. If the cluster refuses it, look for [its key](../guides/SECURITY.md) in `quorumfs key list`. Otherwise, run `quorumfs doctor`.",
  },
  {
    name: "S3ErrorsMany",
    severity: "critical",
    expr:
      'sum(rate(quorumfs_s3_errors_total{code=~"InternalError|ServiceUnavailable|SlowDown"}[5m])) / ' +
      "sum(rate(quorumfs_s3_requests_total[5m])) > 0.01",
    forAtLeast: "5m",
    summary: "{{ $value | humanizePercentage }} of the S3 requests fail",
    description: "The cluster did not answer the gateways in time, had no quorum, or was overloaded.",
    meaning: "S3 clients retry these errors, and give up after a few attempts. Errors that clients cause do not count.",
    todo: "Usually, another alert says why. If not, *Errors* in the *S3* dashboard shows the codes: `SlowDown` means [overload](#quorumfsoperationsrefused). The gateways log each failure as `s3.request-failed`, with the request id that clients see.",
  },
  {
    name: "S3LatencyHigh",
    severity: "warning",
    expr:
      "histogram_quantile(0.99, sum by (le, operation) " +
      '(rate(quorumfs_s3_first_byte_seconds_bucket{operation=~"GetObject|HeadObject|DeleteObject"}[5m]))) > 1',
    forAtLeast: "10m",
    summary: "The slowest {{ $labels.operation }} requests take {{ $value | humanizeDuration }} to answer",
    description: "99th percentile over five minutes of the time to the first byte, measured at the gateways.",
    meaning: "One in a hundred requests waits over a second. Slow clients do not cause this.",
    todo: "If [LatencyHigh](#quorumfslatencyhigh) is firing too, the DataNodes are slow. If not, look at *Event loop* and *CPU* in the *S3* dashboard: let the gateway [use more cores](../guides/NODES.md#use-all-cores), or add gateways.",
  },
  {
    name: "S3KeysOutdated",
    severity: "warning",
    expr: "max by (instance) (quorumfs_s3_access_keys_age_seconds) > 900",
    summary: "The S3 gateway at {{ $labels.instance }} does not hear of changed access keys",
    description: "The SuperNode last confirmed them {{ $value | humanizeDuration }} ago.",
    meaning:
      "A gateway has reached no SuperNode for 15 minutes. It does not accept new access keys, and learns of disabled or deleted keys only [from the DataNodes](../guides/SECURITY.md#change-expire-rotate-revoke).",
    todo: "Check that the gateway can reach a SuperNode of its cluster; the `access.` events in its log say what is wrong. To lock out a key at once, revoke the key. If the gateway does not confirm the revocation, stop the gateway.",
  },
  {
    name: "EventLoopLate",
    severity: "warning",
    expr: 'nodejs_eventloop_lag_p99_seconds{process=~"datanode|supernode|s3-gateway"} > 0.25',
    forAtLeast: "5m",
    summary: "The {{ $labels.process }} at {{ $labels.instance }} responds slowly",
    description: "Its event loop is delayed by {{ $value | humanizeDuration }} (99th percentile).",
    meaning:
      "Everything in the process is delayed. If the delay reaches one second, the cluster suspects that a DataNode has failed.",
    todo: "Check whether the machine is out of CPU (*Process* in the dashboard) or swapping. Run fewer processes on that machine, or add machines.",
  },
  {
    name: "FsyncSlow",
    severity: "warning",
    expr: "histogram_quantile(0.99, sum by (le, node, instance) (rate(quorumfs_datanode_commit_seconds_bucket[5m]))) > 0.25",
    forAtLeast: "10m",
    summary: "The disk of DataNode {{ $labels.node }} is slow",
    description: "Commits take {{ $value | humanizeDuration }} to become durable (99th percentile).",
    meaning: "With the default quorums, one slow disk does no harm, but two slow disks delay writes.",
    todo: "Measure all disks with `quorumfs doctor`. Common causes are a failing disk (`smartctl -a`, `dmesg`), another program on the same disk, and a cloud volume that has used up its I/O budget.",
  },
  {
    name: "VersionsDiffer",
    severity: "warning",
    expr: 'count(count by (version) (quorumfs_build_info{process=~"datanode|supernode|s3-gateway"})) > 1',
    forAtLeast: "6h",
    summary: "{{ $value }} different versions are running",
    description: "An upgrade was started but not finished.",
    meaning: "Releases should differ only during an upgrade.",
    todo: "`quorumfs doctor` lists the versions of the SuperNode and the DataNodes. The *S3* dashboard shows the versions of the gateways. [Upgrade](../guides/UPGRADE.md) the servers that are behind.",
  },
];
