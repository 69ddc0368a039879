import { join } from "node:path";
import { addressOf, type Log, noop, QuorumError, type Tracer } from "@quorumfs/core";
import {
  closeDataDirectory,
  DiskKey,
  installedVersion,
  ownDirectory,
  requireOwnData,
  systemClock,
  systemRandom,
} from "@quorumfs/platform";
import type { HttpServing } from "@quorumfs/service/http";
import { Metrics } from "@quorumfs/service/metrics";
import {
  type Binary,
  exitWithError,
  hasParent,
  type Host,
  keepBallast,
  keepHeapHeadroom,
  processFacts,
  processProbe,
  releaseBallastIfFull,
  type Running,
  volumeIdOf,
} from "@quorumfs/service/process";
import { openTracing } from "@quorumfs/service/tracing";
import {
  adoptStore,
  isLargeStore,
  isMarkedDamaged,
  type KeyRing,
  markIfRestored,
  openContentFiles,
  openDiskProbe,
  openEncryption,
  openLmdbDisk,
  openVolumeProbe,
  requireRoomToEncrypt,
  setAsideStoresIn,
} from "@quorumfs/storage";
import { grpcNetwork, probePort } from "@quorumfs/rpc";
import {
  certificateFiles,
  certificateHosts,
  type CertificateKeeper,
  nodeCertificate,
  type NodeCertificateOptions,
} from "@quorumfs/security";
import { type BinaryConfig, binaryConfigOf, flags } from "../config.js";
import { type DataNode, startDataNode } from "../datanode.js";
import { mainStore, spareStore } from "../machine/adapters/machine-directory.js";
import { locateStore, type NodeDirectories, storesDirectoryOf } from "../machine/adapters/metadata-directory.js";
import type { Slot } from "../machine/process-count.js";
import { setStoresAside } from "./retire-store.js";
import { openLog } from "./node-processes.js";
import { startMachine } from "./start-machine.js";
import { finishMend, mendDamagedStore, rebuildDamagedStore, saveIdentityCopy } from "../rebuild/adapters/rebuild.js";
import { restoreIfLost, spareDirectoryAt } from "../damage/spare/adapters/spare-directory.js";
import { Ceiling } from "../store/records/ceiling.js";
import { voteRowChecks } from "../store/records/row-checks.js";
import { type EarlierRuns, type NodeRun, type RunEnd, superviseNode } from "../supervisor.js";
import { type MetricsPage, openMetricsPage } from "../metrics-page.js";
import { metricsAddressFor } from "../metrics-settings.js";
import { openAuditFilesWithKeyCopy } from "../observe/audit/adapters/open-audit-files.js";
import { StoreMeter } from "../observe/store-meter.js";
import { nodeVolumeMeter } from "./node-volumes.js";

/** For `quorumfs-server`, which takes back a disk that it has replaced. */
export { retireStore } from "./retire-store.js";

/** For `quorumfs-server`, which checks this before any role encrypts. @throws QuorumError `resource_exhausted` */
export function requireRoomToEncryptNode(directories: NodeDirectories): void {
  requireRoomToEncrypt(join(storesDirectoryOf(directories), mainStore));
}

const version = installedVersion();

export const dataNodeRole: Binary<typeof flags, BinaryConfig> = {
  name: "quorumfs-datanode",
  storesData: true,
  description: "Stores files and coordinates reads and writes for clients.",
  version,
  settings: flags,
  examples: [
    [
      "$0 --supernode 127.0.0.1:7000 --port 7001 --data-dir data/node-1",
      "Start a DataNode for a cluster on this machine",
    ],
    [
      "$0 --supernode s1:7000 --host 0.0.0.0 --advertise n1:7001 --zone rack-1",
      "Start a DataNode that other machines can reach",
    ],
    ["$0 --supernode s1:7000 --host n1 --processes auto --machine n1", "Use all cores of this machine"],
    ["$0 --supernode s1:7000 --host n1 --disks /mnt/a,/mnt/b,/mnt/c", "Use three disks of this machine"],
  ],
  configOf: binaryConfigOf,
  // The process of a disk does not wait. It reports a missing drive, so that the other disks need not wait for it.
  storageOf: ({ dataDirectory, metadataDirectory, disks }, slot) =>
    slot && disks.length > 0 ? { directories: [] } : { directories: [dataDirectory, metadataDirectory], disks },
  start: (config, _mayServe, host) => startMachine(config, host, (ofSlot, slot) => startNode(ofSlot, slot, host)),
};

async function startNode(config: BinaryConfig, { number, count, disk }: Slot, host: Host): Promise<Running> {
  const { cleanup, isShared } = host;
  const { port } = config.node;
  // The log is named after the port. Processes that pick any free port are told apart by their number.
  const log = openLog(config, port === 0 && number > 1 ? `0-${number}` : port);
  cleanup.defer(() => log.close());
  const tracing = await openTracing({ environment: process.env, serviceName: "quorumfs-datanode", version, log });
  cleanup.defer(() => tracing.close());
  const { tracer } = tracing;
  const { dataDirectory, metadataDirectory } = config;
  requireOwnData(dataDirectory, ["LOCK", "chunks", "tls", "audit", spareStore]);
  // With `--disks`, the main process has already refused a disk that may only be unmounted.
  const storesDirectory = await locateStore({ dataDirectory, metadataDirectory, mayBeNew: disk !== undefined, log });
  requireOwnData(storesDirectory, [mainStore]);
  const directory = join(storesDirectory, mainStore);
  const stores = [directory, join(dataDirectory, spareStore)];
  for (const store of stores) markIfRestored(store);
  if (isShared && stores.some(isMarkedDamaged)) throw ownProcessNeededError();
  releaseBallastIfFull(storesDirectory);
  const releaseDirectory = ownDirectory(dataDirectory, { stores: [directory] });
  host.locks?.defer(releaseDirectory);
  if (metadataDirectory) closeDataDirectory(storesDirectory);
  // One for each volume with a store. A server keeps that of its only DataNode's data directory.
  if (disk || (number === 1 && (metadataDirectory || count > 1 || !(hasParent() || isShared))))
    void keepBallast(storesDirectory, log);
  const diskKey = await DiskKey.read(config.encryption);
  const keyRing = openEncryption(diskKey, { dataDirectory, storesDirectory, mainStore, log });
  cleanup.defer(() => keyRing?.close());
  // Where the certificate is renewed: at the configured SuperNodes, and once the node runs, at those that it knows.
  let superNodes = (): readonly string[] => [config.node.supernode];
  const files = certificateFiles(join(dataDirectory, "tls"), log, diskKey);
  // Reading encrypts the private key, which is valid even while it is not used.
  if (config.insecure && keyRing) await files.read().catch(noop);
  const certificate = config.insecure
    ? undefined
    : await certificateFor(config, { files, superNodes: () => superNodes(), log });
  cleanup.defer(() => certificate?.close());
  const page = await openMetricsPage(config.metrics, { certificate, version, log });
  cleanup.defer(() => page.serving?.close());
  const onStarted = (startedNode: DataNode) => (superNodes = () => startedNode.superNodes);
  let wasMarked = false;
  const node = await superviseNode({
    begin: (earlierRuns, signal) => {
      wasMarked = isMarkedDamaged(directory);
      return startRun(config, earlierRuns, {
        host,
        storesDirectory,
        tracer,
        log,
        signal,
        page,
        keyRing,
        certificate,
        onStarted,
      });
    },
    setAside: () => setStoresAside({ dataDirectory, storesDirectory }),
    mend: async () => !isShared && mendDamagedStore({ directory, keys: keyRing?.keys, log }),
    rebuild: async (cause) => {
      if (isShared && isLargeStore(directory)) throw ownProcessNeededError(cause);
      return rebuildDamagedStore({ directory, keys: keyRing?.keys, cause, wasMarked, log });
    },
    log,
  });
  for (const store of stores) cleanup.defer(() => void adoptStore(store));
  cleanup.defer(() => node.close());
  page.status = "serving";
  cleanup.defer(() => void (page.status = "closing"));
  keepHeapHeadroom();
  return { ready: node.address, ended: node.ended, log, close: () => cleanup.disposeAsync() };
}

/** A repair blocks its thread. If that also answers the server's `/healthz`, a liveness probe kills it halfway. */
function ownProcessNeededError(cause?: QuorumError): QuorumError {
  const message =
    "its store needs a check or a repair. That would block the other roles, so it needs a process of its own, " +
    "which starts now and logs its progress";
  return new QuorumError({ code: "unavailable", message, cause });
}

/** @returns undefined if the node does not use TLS */
function certificateFor(
  { node, metrics, join: joinSetting }: BinaryConfig,
  { files, superNodes, log }: Pick<NodeCertificateOptions, "files" | "superNodes" | "log">,
) {
  const { host, advertise } = node;
  return nodeCertificate({
    files,
    join: joinSetting?.reveal(),
    kind: "datanode",
    hosts: certificateHosts([host, advertise.replace(/:\d+$/, ""), metrics?.host ?? host]),
    superNodes,
    networkFor: (tls) => grpcNetwork({ log, tls }),
    clock: systemClock(),
    random: systemRandom(),
    log,
  });
}

/** What a run of the node gets from its process. A new run begins whenever `superviseNode` sets the store aside. */
interface RunContext {
  readonly host: Host;
  /** Holds the store, and those that are set aside from now on. */
  readonly storesDirectory: string;
  readonly tracer: Tracer;
  readonly log: Log;
  readonly signal: AbortSignal;
  readonly page: MetricsPage;
  readonly keyRing: KeyRing | undefined;
  readonly certificate: CertificateKeeper | undefined;
  readonly onStarted: (node: DataNode) => void;
}

/** Opens the stores and starts the node on them. */
async function startRun(
  baseConfig: BinaryConfig,
  { address, events }: EarlierRuns,
  { host, storesDirectory, tracer, log, signal, page, keyRing, certificate, onStarted }: RunContext,
): Promise<NodeRun> {
  const config = address === undefined ? baseConfig : onPortOf(address, baseConfig);
  const storeMeter = new StoreMeter();
  const onRead = (read: keyof StoreMeter["reads"]): void => void (storeMeter.reads[read] += 1);
  const { promise: ended, resolve: endRun } = Promise.withResolvers<RunEnd>();
  const fail = (error: QuorumError): void => endRun({ kind: "failed", error });
  // The other roles of a shared process would go on writing, now to the disk below the mount point.
  const onVolumeLost = host.isShared ? (error: QuorumError) => exitWithError("quorumfs-server", error) : fail;
  const spare = {
    dataDirectory: config.dataDirectory,
    spareStore,
    storesDirectory,
    mainStore,
    keys: keyRing?.keys,
    log,
    onRead,
  };
  const restored = await restoreIfLost(spare);
  let node: DataNode | undefined;
  const disk = openLmdbDisk({
    isOnlyCopy: () => node?.hasOnlyCopies ?? true,
    // On a shared thread, a write to a frozen volume would also stop the health checks that are to report it.
    mayBlock: config.blockingJournal && !host.isShared,
    isSuspect: (): boolean => volumes.records.isWriting,
    directIo: config.directIo,
    directory: join(storesDirectory, mainStore),
    log,
    rowChecks: voteRowChecks,
    onDamage: fail,
    onVolumeLost,
    onRead,
    onCommit: storeMeter.committed.bind(storeMeter),
    keys: keyRing?.keys,
  });
  // A shared process outlives a failure of the next lines, and must not keep the lock.
  if (host.isShared) host.cleanup.defer(() => disk.close());
  const content = openContentFiles({
    directory: join(config.dataDirectory, "chunks"),
    directIo: config.directIo,
    // A disk that holds only chunks may be a slow one, and must not delay the votes.
    mayBlock: config.blockingJournal && config.metadataDirectory === undefined,
    keys: keyRing?.keys,
    onVolumeLost,
  });
  const volumes = {
    records: openVolumeProbe(join(storesDirectory, mainStore)),
    chunks: openVolumeProbe(join(config.dataDirectory, "chunks")),
  };
  const probe = processProbe();
  const closeStores = async (): Promise<void> => {
    for (const one of [probe, volumes.records, volumes.chunks]) one.close();
    await Promise.all([disk.close(), content.close()]);
  };
  try {
    // A ceiling that is damaged or missing is computed from all records.
    if (host.isShared && !Ceiling.isStoredIn(disk) && isLargeStore(join(storesDirectory, mainStore)))
      throw ownProcessNeededError();
    const mended = await finishMend(disk, log);
    const started = await startDataNode({
      config: config.node,
      network: grpcNetwork({
        log,
        tls: certificate,
        socketDirectory: config.socketDirectory,
        inProcess: host.isShared,
      }),
      certificateId: certificate?.id,
      authority: () => certificate?.authority,
      insecure: config.insecure,
      encrypts: keyRing !== undefined,
      encryption: keyRing && { records: disk, chunks: content, keyRing, meter: storeMeter },
      disk,
      storeOrigin: adoptStore(join(storesDirectory, mainStore)),
      content,
      volumes,
      setAsideStores: setAsideStoresIn(config.dataDirectory, storesDirectory),
      spareDirectory: spareDirectoryAt(spare),
      volumeId: await volumeIdOf(join(config.dataDirectory, "chunks")),
      hasMetadataDirectory: config.metadataDirectory !== undefined,
      auditFiles: await openAuditFilesWithKeyCopy({
        directory: join(config.dataDirectory, "audit"),
        keys: keyRing?.keys,
        log,
      }),
      clock: host.clock,
      random: systemRandom(),
      probe,
      tracer,
      checkup: { processFacts, diskProbe: openDiskProbe(storesDirectory), probePort },
      measureVolumes: nodeVolumeMeter({ ...config, storesDirectory }),
      log,
      version,
      metrics: (page.run = new Metrics({ log })),
      storeMeter,
      countsOperations: config.countsOperations,
      metricsAddress: page.serving ? metricsAddressOf(page.serving, config) : "",
      earlierEvents: [...events, ...restored, ...mended],
      signal,
      onFatal: fail,
      onLeft: () => endRun({ kind: "left" }),
    });
    node = started;
    await saveIdentityCopy({ disk, directory: join(storesDirectory, mainStore), log });
    onStarted(started);
    page.requiresTls = () => started.tlsMode === "required";
    page.checkScraper = started.checkScraper;
    let closing: Promise<void> | undefined;
    return { address: started.address, ended, close: () => (closing ??= started.close().then(closeStores)) };
  } catch (error) {
    await closeStores();
    throw error;
  }
}

function metricsAddressOf({ port }: HttpServing, { node, metrics }: BinaryConfig): string {
  const nodeAddress = node.advertise === "" ? addressOf(node.host, node.port) : node.advertise;
  return metrics ? metricsAddressFor({ host: metrics.host, port, nodeAddress }) : "";
}

/** A node that picked a free port keeps it, because the cluster knows it by that address. */
function onPortOf(address: string, config: BinaryConfig): BinaryConfig {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  return { ...config, node: { ...config.node, port } };
}
