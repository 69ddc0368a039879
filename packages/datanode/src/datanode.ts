/** The composition root of a DataNode: creates its parts, and starts and stops them in order. */
import {
  chunkPartition,
  ClusterClock,
  isLoopback,
  type Listener,
  type NodeId,
  noop,
  noTracer,
  partitionCountOf,
} from "@quorumfs/core";
import type { ScraperCheck } from "@quorumfs/service/http";
import { Cluster } from "./cluster/cluster.js";
import { witnessWaitOf } from "./cluster/witness/store-check.js";
import { Epochs } from "./cluster/epochs.js";
import { openLocalState } from "./cluster/local-state.js";
import { clockPrecisionMs } from "./cluster/time/clock-round.js";
import { Timekeeper } from "./cluster/time/timekeeper.js";
import { createContent } from "./content/content.js";
import { holdsShard } from "./content/pieces/chunk-targets.js";
import type { DataNodeOptions } from "./datanode-options.js";
import { Jobs, jobsRoute } from "./jobs/jobs.js";
import { Maintenance } from "./maintain/maintain.js";
import { Digests } from "./maintain/resync/digests.js";
import { startReencryption } from "./maintain/scrub/reencryption.js";
import { checkupRoutes, healthRoute, linksRoute } from "./maintain/checkup-routes.js";
import { spaceRoute } from "./maintain/space-route.js";
import { SpareRecords } from "./damage/spare/spare-records.js";
import { dataNodeMetrics, type DataNodeSources } from "./metrics.js";
import { AuditHeads } from "./observe/audit/audit-heads.js";
import { AuditLog } from "./observe/audit/audit-log.js";
import { InheritedLogs } from "./observe/audit/inherited-logs.js";
import { Observability } from "./observe/observe.js";
import { withMetadataApart, withReserveUsed } from "./serve/admission/load-meter.js";
import { FileAudit, noteAuditChanges } from "./serve/audit/file-audit.js";
import { Handover } from "./serve/audit/handover.js";
import { holdsChunk } from "./serve/chunks/chunk-routes.js";
import { Feed } from "./serve/feed/feed.js";
import { noteLostJournal } from "./rebuild/lost-journal.js";
import { Serving } from "./serve/serve.js";
import { ChunkStore } from "./store/chunks/chunk-store.js";
import { OwedFiles } from "./store/chunks/tasks/owed-files.js";
import { stopOnDiskFailure } from "./store/disk-failure.js";
import { DiskWatch } from "./store/disk-watch.js";
import { ChangeLog } from "./store/feed/change-log.js";
import { ChangedBuckets } from "./store/records/changed-buckets.js";
import type { FileId } from "./store/records/record-key.js";
import { Conflicts } from "./store/records/conflicts.js";
import { replicaContext } from "./vote/replica/cluster-context.js";
import { LocalReplica } from "./vote/replica/local-replica.js";
import { Voting } from "./vote/vote.js";

export interface DataNode extends AsyncDisposable {
  readonly nodeId: NodeId;
  /** host:port where it listens. */
  readonly address: string;
  /** Whether the cluster currently requires TLS from callers. */
  readonly tlsMode: "off" | "optional" | "required";
  /** Whether a scraper of the metrics may learn the buckets' names. */
  readonly checkScraper: ScraperCheck;
  /** host:port of the SuperNodes that it knows. */
  readonly superNodes: readonly string[];
  /** Chunk files that are missing from the disk, and are still needed. */
  readonly lostChunks: number;
  /** Whether it is still looking for {@link lostChunks}, as it does after a start with many chunks. */
  readonly isTakingInventory?: boolean;
  /** Whether it holds files that no other node has. Known only with a `spareDirectory`. */
  readonly hasOnlyCopies?: boolean;
  /** Lets running calls finish for a moment, then ends them. Idempotent. */
  close(): Promise<void>;
}

// Running calls either finish within milliseconds or are stuck.
const closeGraceMs = 2000;

/**
 * Starts a DataNode: increments its incarnation, listens and joins.
 *
 * With a layout on disk, it returns as soon as the SuperNode accepts it, or after a second without an answer, and then
 * joins in the background. It refuses calls until witnesses have checked its store, or an operator trusts it.
 * On its very first start it waits indefinitely for the SuperNode. It also waits, without serving, if the cluster
 * permanently refuses its store but cannot yet do without it.
 *
 * @throws QuorumError `unavailable`: the port is in use; `permission_denied`, `invalid_argument`,
 * `precondition_failed`: the cluster refuses this node (with `isStoreUseless`, it would accept an empty disk);
 * `corrupt`: the stored state is invalid; `cancelled` by `signal`
 */
export async function startDataNode(options: DataNodeOptions): Promise<DataNode> {
  const { config, network, random, log, version, tracer = noTracer } = options;
  const clock = new ClusterClock(options.clock, clockPrecisionMs);
  const ports = { clock, random, log };
  const onFatal = once(options.onFatal);
  // The parts depend on each other, so these callbacks refer to parts that are created further down.
  const isFull = () => chunks.room.isFull;
  const isBusy = () => serve.loadMeter.isBusy;
  const wasBusy = () => serve.loadMeter.wasBusy;
  const sync = () => maintain.syncStatus;
  const hasCaughtUp = () => maintain.catchUp.hasCaughtUp;
  const parts = config.processesOnVolume ?? config.processes;
  /** Only the leader knows of those that were started separately. */
  let nodesOnVolume = parts;
  const shareOfVolume = (volumeBytes: number) => Math.floor(volumeBytes / parts);
  const dataVolume = options.hasMetadataDirectory ? options.content : options.disk;
  const fetchNewerLayout = async () => cluster.follow();

  const isBucket = (name: string) => local.store.view.bucketNamed(name) !== undefined;
  const observe = new Observability({ earlierEvents: options.earlierEvents ?? [], isBucket, isFull, sync, ...ports });
  const { events, activity, lanes } = observe;
  const { disk, onDiskFailure } = stopOnDiskFailure({ disk: options.disk, events, onFatal });
  const diskWatch = new DiskWatch({
    volumes: options.volumes,
    disk: options.disk,
    content: options.content,
    onChange: () => cluster.sendHeartbeatNow(),
    ...ports,
  });
  const diskFault = () => diskWatch.fault;

  const commitsAtStart = disk.commits;
  await noteLostJournal(disk);
  const local = await openLocalState({
    disk,
    version,
    certificateId: options.certificateId,
    forgive: config.forgiveStore,
    ...ports,
  });
  const epochs = new Epochs({ store: local.store, clock, log });
  const peers = { find: (id: NodeId) => cluster.peers.find(id) };
  const time = new Timekeeper({ clock, local, peers, events, disk, log });
  const context = replicaContext({ ...local, clock, refresh: () => fetchNewerLayout().catch(noop) });
  const partitions = () => partitionCountOf(local.store.view.layout);
  const jobs = new Jobs({ isBusy, wasBusy, fixedRate: () => local.store.view.jobBytesPerSecond, clock, log });
  const catchUpLimit = { itemsPerSecond: config.catchUpRecordsPerSecond, bytesPerSecond: config.catchUpBytesPerSecond };
  for (const name of ["catch-up", "chunks"] as const) jobs.get(name).limit = () => catchUpLimit;
  const { incarnation: run, summarizedSince } = local.identity;
  const onTombstone = (modifiedAtMs: number) => maintain.tombstones.onTombstone(modifiedAtMs);
  const digests = new Digests({ disk, run, summarizedSince, jobs, partitions, onTombstone, ...ports });
  const changeLog = new ChangeLog({ disk, clock, feedOf: (bucket) => local.store.view.feedOf(bucket) });
  const conflicts = new Conflicts({ disk, log });
  const changedBuckets = new ChangedBuckets({ next: digests, runId: local.identity.runId });
  const owedFiles = new OwedFiles({ disk, clock });
  jobs.get("owner-checks").watch(() => ({ items: owedFiles.count }));
  const isStoreRebuilt = options.earlierEvents?.some(({ kind }) => kind === "store.rebuilt");
  const onLostReplaced = (file: FileId): void => {
    const bucket = local.store.view.buckets.get(file.bucket);
    if (bucket?.site && bucket.versioning) replica.repair.keepAsLostVersion(file);
  };
  const spare: SpareRecords | undefined =
    options.spareDirectory &&
    new SpareRecords({
      directory: options.spareDirectory,
      isStoreRebuilt,
      disk,
      local,
      replica: () => replica,
      onLostReplaced,
      next: changedBuckets,
      job: jobs.get("spare-records"),
      events,
      ...ports,
    });
  const replica: LocalReplica = new LocalReplica({
    epochs,
    undecided: () => vote.undecided,
    conflicts,
    owedFiles,
    changeLog,
    context,
    disk: spare?.attachTo(digests.disk) ?? digests.disk,
    onDiskFailure,
    onDamage: (key) => {
      spare?.onDamage(key);
      maintain.integrity.onRecordDamage(key);
    },
    beforeReplacingLost: (file) => {
      spare?.putBack(file);
      if (replica.repair.isLost(file)) onLostReplaced(file);
    },
    onVotesDurable: () => cluster.announceVotes(),
    changes: spare ?? changedBuckets,
    talliesOf: (request) => digests.talliesOf(request),
    countsOf: (buckets, weights) => digests.countsOf(buckets, weights),
    changedBuckets,
    isFull,
    isReserveSpent: () => chunks.room.isReserveSpent,
    isBacklogged: () => options.disk.isBacklogged === true,
    isSealed: (value): boolean => content.keyFence.isSealed(value),
    manifestAgeMaxMs: config.uploadLeaseMs / 2,
    ...ports,
  });
  const chunks: ChunkStore = await ChunkStore.open({
    disk,
    onDiskFailure,
    files: options.content,
    // An old copy may lack the row of any chunk, also of one that was written before its last commit.
    opened: { storeId: local.identity.storeId, commits: local.identity.isForgiven ? 0 : commitsAtStart },
    runs: local.identity,
    self: () => local.self.id,
    belongsHere: (upload, index) => holdsChunk(context, upload, index),
    partitionOf: (upload, index) => chunkPartition(local.store.view.layout, upload, index),
    hasStore: (bucket) => local.store.view.buckets.get(bucket)?.store !== undefined,
    holdsShard: (key, bytes) => holdsShard(local.store.view, local.self.id, key, bytes),
    expectsKeep: () => owedFiles.expectsKeep,
    isPinned: (ownerKey) => conflicts.needsChunksOf(ownerKey),
    jobs,
    leaseMs: config.uploadLeaseMs,
    retireAfterMs: config.retireAfterMs,
    fullBelow: config.fullBelow,
    nodesOnVolume: () => nodesOnVolume,
    linksCopies: config.linksCopies,
    ...ports,
  });
  const auditOptions = options.auditFiles && {
    files: options.auditFiles,
    keepMs: config.auditKeepMs,
    bytesMax: config.auditBytesMax,
    ...ports,
  };
  const [audit, inherited] = auditOptions
    ? await Promise.all([AuditLog.open(auditOptions), InheritedLogs.open(auditOptions)]).catch(
        async (thrown: unknown) => {
          await chunks.close();
          throw thrown;
        },
      )
    : [];
  const fileAudit = new FileAudit({
    audit,
    view: () => local.store.view,
    userOf: (key) => cluster.userOf(key),
    authority: () => options.authority?.(),
    clock,
  });
  const { onRefusedCall } = fileAudit;
  const cluster: Cluster = new Cluster({
    local,
    supernode: config.supernode,
    conflicts,
    events,
    witnessWait: witnessWaitOf(config),
    forgiveStore: config.forgiveStore,
    storeOrigin: options.storeOrigin ?? "",
    insecure: options.insecure ?? false,
    disk,
    lanes,
    onRefusedCall,
    onPeerUp: () => time.hurry(),
    onFatal,
    network,
    ...ports,
  });
  if (audit) noteAuditChanges(local.store, audit);
  const auditing = audit && inherited && { audit, inherited, node: () => local.self.id, ...ports };
  const hasLeft = (node: number) => local.store.view.hasHadNode(node) && !local.store.view.hasNode(node);
  const heads = auditing && new AuditHeads({ ...auditing, hasLeft, record: cluster.recordAuditHead });
  const handover = heads && new Handover({ ...auditing, heads, fileAudit, store: local.store, peers: cluster.peers });
  const shared = { ...config, ...ports, jobs, disk, tracer, observe, local, chunks, cluster, audit, fileAudit };
  const vote: Voting = new Voting({ ...shared, epochs, context, replica, owed: chunks.owed, hasCaughtUp });
  const content = createContent({ ...shared, store: local.store, vote, owedFiles });
  const serve: Serving = new Serving({
    ...shared,
    ...content,
    inherited,
    conflicts,
    time,
    vote,
    owedFiles,
    sync,
    damage: () => maintain.damage,
    coding: () => maintain.chunkUpkeep.codingStatus,
    quarantine: () => maintain.quarantine.usage,
    onReview: (keys) => void chunks.owed.owe(keys, "requested").catch(noop),
    probe: options.probe,
    countsOperations: options.countsOperations ?? true,
  });
  const feed = new Feed({ ...shared, vote, history: content.history, changeLog });
  const maintain: Maintenance = new Maintenance({
    ...shared,
    ...content,
    vote,
    owedFiles,
    conflicts,
    digests,
    diskFault,
    listRunningPuts: serve.listRunningPuts,
    setAsideStores: options.setAsideStores,
    isStoreRebuilt,
    spare,
  });

  let sources: DataNodeSources | undefined = {
    ...observe.metrics,
    audit,
    time,
    chunks,
    disk,
    dataVolume,
    storeMeter: options.storeMeter,
    diskWatch,
    ...cluster.metrics,
    ...vote.metrics,
    ...serve.metrics,
    maintain,
  };
  if (options.metrics) dataNodeMetrics(options.metrics, () => sources);

  let listener: Listener | undefined;
  const closeAll = async () => {
    observe.close();
    diskWatch.close();
    time.close();
    await Promise.all([cluster.stop(), handover?.close()]);
    const backgroundEnded = Promise.all([feed.close(), maintain.close()]);
    // Drain clients first, because their requests still need this node's votes.
    await Promise.all([
      listener?.close(closeGraceMs),
      serve.drain().then(() => Promise.all([content.notices.drain(), vote.drain()])),
    ]);
    vote.stop();
    fileAudit.close();
    await audit?.close();
    await heads?.close();
    content.versions.close();
    await cluster.close();
    await backgroundEnded;
    sources = undefined;
    await chunks.close();
    await vote.close();
    await spare?.close();
  };
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= closeAll());

  try {
    await spare?.open();
    // `guard` rejects calls until the node votes; `protect` rejects callers that are not authorized.
    const gatedRoutes = cluster.guard([
      ...time.guard(serve.routes),
      ...feed.routes,
      ...vote.routes,
      ...maintain.routes,
      jobsRoute(jobs),
      spaceRoute({ ...shared, store: local.store, digests, measureVolumes: options.measureVolumes }),
      time.route,
      healthRoute(diskFault),
    ]);
    const openRoutes = [
      ...cluster.routes,
      ...checkupRoutes(options.checkup, clock.machine, time, () => cluster.wait),
      linksRoute(options.checkup?.probePort, () => ({ view: local.store.view, superNodes: cluster.superNodes })),
    ];
    listener = await network.listen({
      host: config.host,
      port: config.port,
      routes: cluster.protect([...gatedRoutes, ...openRoutes]),
      isOwnerOnly: () => !options.insecure && local.store.view.isOwnerOnlyOn(config.host),
    });
    local.store.onInstalled(() => listener?.recheck?.());
    await cluster.join({
      wantedNodeId: config.nodeId,
      address: config.advertise === "" ? listener.address : config.advertise,
      zone: config.zone,
      ...(config.machine !== undefined && {
        machine: config.machine,
        machineGenerated: config.isMachineGenerated === true,
        processes: config.processes,
        diskPath: config.diskPath,
      }),
      capacityBytes: shareOfVolume(config.capacityBytes === 0 ? dataVolume.space().totalBytes : config.capacityBytes),
      encrypts: options.encrypts,
      allowsPlaintext: config.allowsPlaintext,
      disk,
      load: () => {
        const sample = serve.loadMeter.sample();
        const volumes = options.hasMetadataDirectory ? withMetadataApart(sample, options.content) : sample;
        const load = withReserveUsed(volumes, chunks.room);
        return {
          ...load,
          auditHandover: handover?.status ?? { isOwed: false, obstacle: "" },
          diskUsedBytes: shareOfVolume(load.diskUsedBytes),
          diskFreeBytes: shareOfVolume(load.diskFreeBytes),
          ...(options.volumeId !== undefined && {
            volume: { id: options.volumeId, totalBytes: load.diskUsedBytes + load.diskFreeBytes, parts },
          }),
        };
      },
      diskFault,
      activity,
      events,
      metricsAddress: options.metricsAddress ?? "",
      synced: () => maintain.takeover.synced(),
      onNodesOnVolume: (nodes) => (nodesOnVolume = Math.max(parts, nodes)),
      onLoads: ({ nodes, inSync }) => {
        vote.links.full.noteLoads(nodes);
        maintain.quarantine.noteInSync(inSync?.ranges ?? []);
      },
      onRefused: onFatal,
      onLeft: () => {
        log.info("datanode.left", { node: local.self.id });
        options.onLeft?.();
      },
      signal: options.signal,
    });
  } catch (error) {
    await close();
    throw error;
  }
  const { id: nodeId, incarnation } = local.self;
  const { address } = listener;
  const clocksRead = time.start();
  cluster.start(() => {
    observe.start();
    diskWatch.start();
    heads?.start();
    handover?.start();
    feed.start();
    maintain.start();
    void chunks.checkLinks();
    log.info("datanode.serving", { node: nodeId, address, incarnation });
  });
  if (options.encryption) startReencryption({ ...options.encryption, spare, node: chunks, jobs, clock, log });
  await clocksRead;
  return {
    nodeId,
    address,
    get superNodes() {
      return cluster.superNodes;
    },
    get hasOnlyCopies() {
      return spare?.isWanted ?? false;
    },
    get lostChunks() {
      return chunks.lostChunks;
    },
    get isTakingInventory() {
      return chunks.subdirectoriesLeft > 0;
    },
    get tlsMode() {
      return local.store.view.tlsMode;
    },
    checkScraper(scraper) {
      const verdict = cluster.checkScraper(scraper);
      // Such a node tells its buckets to anybody on its own port.
      const isOpen = (options.insecure || local.store.view.tlsMode !== "required") && !isLoopback(config.host);
      return verdict === "unchecked" && isOpen ? "admitted" : verdict;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function once<T>(action: (argument: T) => void): (argument: T) => void {
  let done = false;
  return (argument) => {
    if (done) return;
    done = true;
    action(argument);
  };
}
