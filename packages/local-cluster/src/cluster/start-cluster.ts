import { join } from "node:path";
import { runLifecycle, runSite } from "@quorumfs/connectors";
import { startConsole } from "@quorumfs/console";
import { type Log, replicasMax, requireWholeNumber, silentLog, type Tracer } from "@quorumfs/core";
import { closeDataDirectory, systemClock, systemRandom, installedVersion } from "@quorumfs/platform";
import { Metrics } from "@quorumfs/service/metrics";
import { measureVolumes, processFacts } from "@quorumfs/service/process";
import { openDiskProbe, setAsideStoresIn } from "@quorumfs/storage";
import {
  type DataNodeConfig,
  dataNodeConfig,
  nodeVolumeMeter,
  openAuditFiles,
  startDataNode,
} from "@quorumfs/datanode";
import { grpcNetwork } from "@quorumfs/rpc";
import { startSuperNode, type SuperNodeConfig, superNodeConfig } from "@quorumfs/supernode";
import { freePorts } from "../adapters/free-ports.js";
import { checkSuperNodeCount, superNodePorts } from "../adapters/super-node-ports.js";
import { temporaryDirectory } from "../adapters/temporary-directory.js";
import { FaultTable } from "../faults/fault-table.js";
import { type SuperNodeParty, superNodeParty } from "../faults/party.js";
import { type AddNodeOptions, LocalCluster } from "./local-cluster.js";
import { Member, type MemberDeps } from "./member.js";
import { seededRandom } from "./seeded-random.js";

export interface StartClusterOptions {
  /** Number of DataNodes, 1 to 50; default 3. */
  readonly nodes?: number;
  /** SuperNodes: 1, 3 or 5; default 1. */
  readonly superNodes?: number;
  /** The replication factor N; default 3, or `nodes` if that is less. */
  readonly replicas?: number;
  /** A data directory that is kept. Default: a temporary directory that `close()` removes. */
  readonly dataDir?: string;
  /** Default: silent. */
  readonly log?: Log;
  /** Receives the DataNodes' spans; clients take their own tracer. Default: no tracing. */
  readonly tracer?: Tracer;
  /** Seeds the random faults, such as `dropMessages({ fraction })`. Default: a random seed; see `cluster.seed`. */
  readonly seed?: number;
  /** DataNodes that stay stopped until `restart`. A new cluster does not finish forming until then. */
  readonly initiallyStopped?: readonly number[];
  /** Overrides for the DataNode configuration, such as shorter leases. */
  readonly dataNode?: Omit<Partial<DataNodeConfig>, "host" | "port" | "advertise" | "nodeId" | "supernode">;
  /** Overrides for the SuperNode configuration, such as faster failure detection. */
  readonly superNode?: Omit<Partial<SuperNodeConfig>, "host" | "port" | "replicas" | "initialNodes">;
  /** DataNodes are assigned to these zones round-robin. Default: a single zone. */
  readonly zones?: readonly string[];
  /** Serves the console on a free port, even while the SuperNode is down; see `cluster.consoleUrl`. Default: off. */
  readonly console?: boolean | ClusterConsoleOptions;
  /** Serves S3 over plain HTTP on a free port; see `cluster.s3`. Default: off. */
  readonly s3?: boolean;
  /** Timeout for the whole start; default 20,000. */
  readonly timeoutMs?: number;
}

export interface ClusterConsoleOptions {
  /** The access token that the console requires. Default: none. */
  readonly token?: string;
  /** The directory of the built web page. */
  readonly pageDirectory?: string;
}

const version = installedVersion();
const host = "127.0.0.1";
const nodesMax = 50;

/**
 * Starts a SuperNode and DataNodes in this process, on free loopback ports, and resolves when writes are accepted.
 * It runs the real code (the services, gRPC, LMDB with fsync), but in one process, and with a network that
 * can be told to misbehave. Made for tests:
 *
 * ```ts
 * await using cluster = await startCluster({ nodes: 3 });
 * const client = await cluster.client();
 * await cluster.kill(2);
 * await client.put("files/state.json", "{}"); // two of three votes are a quorum
 * ```
 *
 * @throws QuorumError `invalid_argument`; `unavailable` if it is not ready in time
 */
export async function startCluster(options: StartClusterOptions = {}): Promise<LocalCluster> {
  const { nodes = 3, superNodes: superNodeCount = 1, initiallyStopped = [], timeoutMs = 20_000 } = options;
  const replicas = options.replicas ?? Math.min(3, nodes);
  requireWholeNumber("nodes", nodes, { max: nodesMax });
  checkSuperNodeCount(superNodeCount, options.dataDir);
  requireWholeNumber("replicas", replicas, { max: Math.min(nodes, replicasMax) });

  const random = systemRandom();
  const seed = options.seed ?? Math.floor(random.fraction() * 2 ** 32);
  const temporary = options.dataDir === undefined ? await temporaryDirectory("quorumfs-cluster-") : undefined;
  const dataDir = options.dataDir ?? temporary?.path ?? "";
  closeDataDirectory(dataDir);
  const deps: MemberDeps = {
    network: grpcNetwork({ log: options.log ?? silentLog }),
    clock: systemClock(),
    random,
    log: options.log ?? silentLog,
    faults: new FaultTable(seededRandom(seed)),
    parties: new Map(),
  };
  const basePort = await freePorts({ host, count: nodes + superNodeCount, random });
  // The first SuperNode gets the base port, the DataNodes the next ones, and further SuperNodes those after them.
  const candidatePorts = Array.from(
    { length: superNodeCount },
    (_, index) => basePort + (index === 0 ? 0 : nodes + index),
  );
  const ports = await superNodePorts(dataDir, candidatePorts);
  const endpoints = ports.map((port) => `${host}:${port}`);
  // The metrics of each SuperNode since its latest start. The console shows the leader's.
  const metrics: Metrics[] = [];
  const superNodes = ports.map((port, index) =>
    superNodeMember({
      party: superNodeParty(index),
      newMetrics: () => (metrics[index] = new Metrics()),
      deps,
      dataDir,
      port,
      replicas,
      initialNodes: nodes,
      settings: { ...options.superNode, ...(index > 0 && { join: endpoints }) },
    }),
  );
  const makeNode = (id: number, port: number, overrides: AddNodeOptions = {}): Member => {
    const zone = options.zones?.[(id - 1) % options.zones.length];
    const settings = { ...options.dataNode, ...(zone !== undefined && { zone }), ...overrides };
    const { tracer } = options;
    return dataNodeMember({
      deps,
      dataDir,
      port,
      id,
      superNode: endpoints.join(","),
      settings,
      tracer,
    });
  };
  const dataNodes = Array.from({ length: nodes }, (_, index) => makeNode(index + 1, basePort + index + 1));
  const consoleOptions = options.console === true ? {} : options.console;
  const cluster = new LocalCluster({
    deps,
    superNodes,
    dataNodes,
    makeNode: async (id, overrides) => makeNode(id, await freePorts({ host, count: 1, random }), overrides),
    startConsole: ({ token, pageDirectory } = {}) =>
      startConsole({
        config: { port: 0, token },
        endpoints,
        network: deps.network,
        clock: deps.clock,
        random,
        log: deps.log,
        version,
        metrics: () => [metrics.find((_, index) => superNodes[index]?.isLeader) ?? metrics[0] ?? new Metrics()],
        ...(pageDirectory !== undefined && { pageDirectory }),
      }),
    dataDir,
    seed,
    removeData: async () => temporary?.remove(),
  });
  try {
    for (const superNode of superNodes) await superNode.start();
    const nodesToStart = dataNodes.filter(({ party }) => !initiallyStopped.some((id) => id === party));
    await Promise.all(nodesToStart.map((node) => node.start()));
    if (nodesToStart.length === nodes) await cluster.ready(timeoutMs);
    if (consoleOptions) await cluster.openConsole(consoleOptions);
    if (options.s3) await cluster.openS3();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

function superNodeMember(options: {
  party: SuperNodeParty;
  /** Metrics start from zero at each SuperNode restart, as in a real process. */
  newMetrics: () => Metrics;
  deps: MemberDeps;
  dataDir: string;
  port: number;
  replicas: number;
  initialNodes: number;
  settings: StartClusterOptions["superNode"];
}): Member {
  const { party, newMetrics, deps, dataDir, port, replicas, initialNodes, settings } = options;
  return new Member({
    party,
    address: `${host}:${port}`,
    directory: join(dataDir, party),
    store: "control",
    deps,
    start: (ports) =>
      startSuperNode({
        ...ports,
        processFacts,
        measureVolumes: () => measureVolumes({ data: [join(dataDir, party)] }),
        version,
        metrics: newMetrics(),
        runLifecycle: ({ address }, bucket, pass) => {
          const { network, clock, random, log } = ports;
          return runLifecycle({ endpoints: [address], login: false, network, clock, random, log }, bucket, pass);
        },
        runSite: ({ address }, link, signal) => {
          const { network, clock, random, log } = ports;
          return runSite({ here: { endpoints: [address], login: false, network }, link, signal, clock, random, log });
        },
        // A cluster that reuses a data directory has new ports, and none of its nodes can still run at an old one.
        config: superNodeConfig({ movedAfterMs: 0, ...settings, host, port, replicas, initialNodes }),
      }),
  });
}

function dataNodeMember(options: {
  deps: MemberDeps;
  dataDir: string;
  port: number;
  id: number;
  superNode: string;
  settings: StartClusterOptions["dataNode"];
  tracer: Tracer | undefined;
}): Member {
  const { deps, dataDir, port, id, superNode, settings, tracer } = options;
  return new Member({
    party: id,
    address: `${host}:${port}`,
    directory: join(dataDir, `datanode-${id}`),
    store: "records",
    deps,
    start: ({ openContent, ...ports }) =>
      startDataNode({
        ...ports,
        content: openContent(),
        setAsideStores: setAsideStoresIn(join(dataDir, `datanode-${id}`)),
        auditFiles: openAuditFiles({ directory: join(dataDir, `datanode-${id}`, "audit"), log: ports.log }),
        ...(tracer && { tracer }),
        measureVolumes: nodeVolumeMeter({ dataDirectory: join(dataDir, `datanode-${id}`) }),
        checkup: { processFacts, diskProbe: openDiskProbe(join(dataDir, `datanode-${id}`)) },
        version,
        config: dataNodeConfig({ ...settings, host, port, nodeId: id, supernode: superNode }),
      }),
  });
}
