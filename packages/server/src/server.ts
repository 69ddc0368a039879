/**
 * One machine of a cluster. It finds or founds its cluster, runs its processes, and reports what it waits for.
 *
 * A machine that has been part of the cluster starts its processes whether or not a SuperNode answers, so files are
 * served as soon as enough DataNodes are up. Only a process with an empty directory has to wait, for a join token.
 */
import { once } from "node:events";
import type { QuorumFs } from "@quorumfs/client";
import { BackOff, type Clock, type Log, noop, pause, QuorumError, type Random } from "@quorumfs/core";
import { diskToleranceText, emptyDownNodes } from "@quorumfs/diagnostics";
import type { ClusterSecret } from "@quorumfs/security";
import { askGateway, SharedCheck } from "@quorumfs/service/http";
import { type Supervised, Supervisor } from "@quorumfs/service/process";
import { redirectToConsole } from "./adapters/console-redirect.js";
import type { DataDirectory } from "./adapters/data-directory.js";
import { askPeer } from "./adapters/handshake.js";
import { ownProcess, type Place, startRole, thisProcess } from "./adapters/role-process.js";
import { Changes } from "./changes.js";
import { ClusterAccess } from "./cluster-access.js";
import { addressAt, endpointsOf, type ServerConfig } from "./config.js";
import { createKeyAndBuckets } from "./bootstrap.js";
import { tendDisks } from "./disks/tend-disks.js";
import type { Role } from "./flags.js";
import { foundingObstacle, type PeerAnswer, type PeerState } from "./founding.js";
import { prepareLaunch } from "./launcher.js";
import { FolderBuckets } from "./minio/adapters/folder-buckets.js";
import { isCurrentRoot, type RootUser } from "./minio/root-user.js";
import { deliverEvents } from "./minio/webhooks.js";
import { dataNodeObstacle, peerObstacle, readinessObstacle, runsOnMachine, shortTimeout } from "./readiness.js";
import { rebalanceIfNew } from "./rebalance.js";
import { sharedStorage } from "./storage/adapters/shared-storage.js";

export interface ServerOptions {
  readonly config: ServerConfig;
  readonly secret: ClusterSecret;
  readonly directory: DataDirectory;
  /** Called the first time that the machine is ready, with how many of its disks may fail. */
  readonly onReady: (disks: string | undefined) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const roleNames = { supernode: "SuperNode", datanode: "DataNode", s3: "S3 gateway" } as const;

const retryMs = 500;
/** Once all processes serve, the machine is usually ready within moments. */
const lastChecks = { firstMs: 50, longestMs: retryMs };
/**
 * Readiness is checked twice: a restarted DataNode shows its old state until its next heartbeat, half a second later.
 * A new cluster has no old state.
 */
const confirmAfterMs = 1000;
const remindEveryMs = 30_000;

/** `left`: it was removed from the cluster, and is not restarted. An error: it has failed, and is being restarted. */
type ProcessState = "starting" | "serving" | "left" | QuorumError;

export class Server {
  readonly #options: ServerOptions;
  readonly #access: ClusterAccess;
  readonly #closing = new AbortController();
  readonly #changes = new Changes();
  /** In the order in which they were started. */
  readonly #supervisors: Supervisor<Supervised>[] = [];
  readonly #sharedStorage = sharedStorage();
  readonly #states = new Map<Role, ProcessState>();
  /** Aborted when the access key and the buckets in the settings have been created. */
  readonly #bootstrap = new AbortController();
  readonly #bootstrapped = once(this.#bootstrap.signal, "abort").then(noop);
  readonly #health: SharedCheck<string | undefined>;
  /** Undefined once the machine has caught up. */
  #waitingFor: string | undefined = "its start";
  #hasBeenReady = false;
  /** Its DataNodes, as of the last time that it caught up. */
  #dataNodes: readonly number[] = [];
  /** The gateway, if it had to start without a join token. */
  #gatewayWithoutToken: Supervised | undefined;
  #loggedAtMs = 0;
  #deliveries: Promise<unknown> | undefined;
  readonly #folders: FolderBuckets | undefined;

  constructor(options: ServerOptions) {
    const { config, secret, directory } = options;
    this.#options = options;
    this.#access = new ClusterAccess({ endpoints: endpointsOf(config), key: secret.key, directory });
    this.#health = new SharedCheck(() => this.#checkHealth(), options.clock);
    const drive = config.minio?.bucketDirectory;
    // With --data-dir on the drive itself, the directories there are the server's own.
    this.#folders =
      drive === undefined || drive === config.dataDirectory ? undefined : new FolderBuckets(drive, options);
  }

  /**
   * What the machine is waiting for; undefined if it is ready. Once it has caught up, it is ready while its gateway can
   * serve, whatever its peers and the SuperNodes do. It has to catch up again after a process or its disks have failed.
   */
  async waitingFor(): Promise<string | undefined> {
    if (this.#closing.signal.aborted) return "its processes to stop";
    return this.#waitingFor ?? (await this.#health.verdict()) ?? this.#waitingFor;
  }

  get state(): PeerState {
    const { config, directory } = this.#options;
    const { isEmpty, clusterId } = directory;
    return { address: addressAt(config.self), peers: config.peers.map((peer) => addressAt(peer)), isEmpty, clusterId };
  }

  /** Whether the secret may go to a machine that knows this root user. Before the first layout, there is no root yet. */
  async admitsRoot(root: RootUser): Promise<boolean> {
    if (this.#options.directory.isEmpty) return true;
    const cluster = await this.#access.client();
    return (await cluster.status(shortTimeout)).layout === undefined || isCurrentRoot(cluster, root);
  }

  /** Runs until {@link close}. @throws QuorumError `invalid_argument` if a process rejects its settings */
  async run(): Promise<void> {
    const { config, directory, onReady } = this.#options;
    const { signal } = this.#closing;
    if (directory.isEmpty) await this.#findCluster();
    if (signal.aborted) return;
    const isNewCluster = directory.isFounding;
    // A SuperNode that is no longer among the first peers may still be a voter, so it runs until it is removed.
    if (config.superNodes.includes(config.self) || directory.hasSuperNodeStore) this.#start("supernode");
    this.#start("datanode");
    if (directory.disks) void tendDisks({ ...this.#options, disks: directory.disks, access: this.#access, signal });
    // In a new cluster, all wait for the SuperNode. The gateway is needed last, so it leaves the processor to the others.
    if (isNewCluster) await once(this.#changes.next, "abort");
    if (signal.aborted) return;
    this.#start("s3");
    await this.#becomeReady({ isNewCluster });
    if (signal.aborted) return;
    this.#hasBeenReady = true;
    if (!this.#states.has("supernode"))
      void redirectToConsole(await this.#access.client(), { ...this.#options, signal });
    onReady(await this.#diskTolerance().catch(() => undefined));
    void this.#reportForeignPeers();
    this.#deliveries = this.#deliverEvents(await this.#access.client());
    void this.#folders?.follow(await this.#access.client(), signal);
    void rebalanceIfNew(await this.#access.client(), { ...this.#options, signal });
    while (!signal.aborted) {
      if (this.#waitingFor === undefined) await once(this.#changes.next, "abort");
      else await this.#becomeReady({ isNewCluster: false });
    }
  }

  /** Stops the gateway, then the DataNodes, then the SuperNode. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#changes.announce();
    await this.#deliveries;
    for (const supervisor of [...this.#supervisors].reverse()) await supervisor.close();
    await this.#access.close();
  }

  /** Only the first machine posts to the webhooks, or each event would arrive once from every machine. */
  #deliverEvents(cluster: QuorumFs): Promise<unknown> {
    const { config, directory, clock, log } = this.#options;
    const targets = config.self === config.peers[0] ? (config.minio?.webhooks ?? []) : [];
    const options = { cluster, clock, log, signal: this.#closing.signal };
    return Promise.all(
      targets.map((one) => deliverEvents(one, { ...options, cursorFile: directory.path("webhooks", one.name) })),
    );
  }

  #askPeers(): Promise<readonly PeerAnswer[]> {
    const { config, secret } = this.#options;
    return Promise.all(config.peers.filter((peer) => peer !== config.self).map((peer) => askPeer(peer, secret)));
  }

  /** Resolves when this machine has logged in to a running cluster, or has decided to found one. */
  async #findCluster(): Promise<void> {
    const { directory, clock, log } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const [failure, answers] = await Promise.all([this.#access.client().then(noop, errorOf), this.#askPeers()]);
      if (!failure) return log.info("server.joining", { cluster: directory.clusterId });
      // Founding is considered only if no SuperNode is available. Any other failure may come from an existing cluster.
      const obstacle =
        failure.code === "unavailable" ? foundingObstacle(this.state, answers) : `a SuperNode: ${failure.message}`;
      if (obstacle === undefined) {
        directory.beginFounding();
        return log.info("server.founding", { peers: this.state.peers.join(",") });
      }
      this.#reportWaitingFor(obstacle);
      await pause(clock, retryMs, signal);
    }
  }

  #start(role: Role): void {
    const { clock, random, log } = this.#options;
    const supervisor = new Supervisor({
      clock,
      random,
      onExit: (_child, error) => {
        log.error("server.process-exited", { process: role, reason: error.message });
        this.#states.set(role, error);
        this.#waitingFor = this.#processFailure();
        this.#changes.announce();
      },
    });
    this.#supervisors.push(supervisor);
    this.#states.set(role, "starting");
    let place = this.#firstPlaceOf(role);
    supervisor.keepRunning(() => {
      const child = startRole(role, place, async (signal) => {
        const launch = await prepareLaunch(
          role,
          { ...this.#options, access: this.#access, bootstrapped: this.#bootstrapped, changes: this.#changes },
          signal,
        );
        if (role === "s3") void launch.join.then((join) => (this.#gatewayWithoutToken = join ? undefined : child));
        return launch;
      });
      // A role that has failed may do so again, on a bad disk, and must then not take the others with it.
      place = ownProcess;
      child.ready.then(() => this.#onServing(role), noop);
      return child;
    });
    void supervisor.ended().then(() => this.#closing.signal.aborted || this.#onLeft(role));
  }

  #firstPlaceOf(role: Role): Place {
    const { config, directory } = this.#options;
    if (role === "s3" && config.hostsGateway) return thisProcess;
    // Once it has run with --processes, a DataNode starts one for each of its stores.
    if (directory.has(role, "process-2")) return ownProcess;
    if (config.isOneProcess) return thisProcess;
    return config.storageRoles.includes(role) ? this.#sharedStorage : ownProcess;
  }

  #onServing(role: Role): void {
    this.#states.set(role, "serving");
    this.#changes.announce();
    // If this fails, the next start passes --join again, which does no harm.
    if (role === "supernode") this.#options.directory.setSuperNodeJoining(false).catch(noop);
  }

  /** The process was removed from the cluster. If the settings still ask for it, it joins again at the next start. */
  #onLeft(role: Role): void {
    const { config, directory, log } = this.#options;
    // It was removed while this directory was away, as when the machine has run without its volume. This is that start.
    const rejoins = role === "supernode" && !this.#hasBeenReady && config.superNodes.includes(config.self);
    this.#states.set(role, rejoins ? "starting" : "left");
    log.info("server.process-left", { process: role });
    if (role !== "supernode") return;
    // Only the SuperNode needs this: a DataNode moves its old store away by itself.
    directory.archiveSuperNode().then(
      () => rejoins && !this.#closing.signal.aborted && this.#start(role),
      (thrown: unknown) => {
        this.#states.set(role, "left");
        log.error("server.store-not-set-aside", { reason: errorOf(thrown).message });
      },
    );
  }

  /** Never rejects. */
  async #checkHealth(): Promise<string | undefined> {
    const nodes = this.#states.get("datanode") === "left" ? [] : this.#dataNodes;
    const [ofGateway, ofDataNodes] = await Promise.all([
      this.#gatewayObstacle(),
      this.#access.client().then((cluster) => dataNodeObstacle(cluster, nodes), noop),
    ]);
    if (ofDataNodes && this.#waitingFor === undefined) {
      this.#reportWaitingFor(ofDataNodes);
      this.#changes.announce();
    }
    return ofDataNodes || ofGateway;
  }

  async #gatewayObstacle(): Promise<string | undefined> {
    const { minio, listen, s3Port } = this.#options.config;
    const fault = await askGateway({ host: minio?.s3Host ?? listen, port: s3Port });
    // Its next start gets a token, with which it replaces the certificate. Once the machine has been ready, a lock-out
    // is an operator's doing.
    if (fault?.code === "locked_out" && !this.#hasBeenReady) void this.#gatewayWithoutToken?.stop();
    return fault && `its S3 gateway: ${fault.reason}`;
  }

  async #becomeReady({ isNewCluster }: { readonly isNewCluster: boolean }): Promise<void> {
    const { clock, random, log } = this.#options;
    const { signal } = this.#closing;
    const backOff = new BackOff(lastChecks, random);
    for (let wasReady = false; !signal.aborted;) {
      const changed = this.#changes.next;
      for (const state of this.#states.values()) {
        if (state instanceof QuorumError && state.code === "invalid_argument") throw state;
      }
      const obstacle = await this.#obstacle();
      if (obstacle === undefined && (wasReady || isNewCluster)) {
        this.#waitingFor = undefined;
        return log.info("server.ready");
      }
      if (obstacle !== undefined) this.#reportWaitingFor(this.#processFailure() ?? obstacle);
      wasReady = obstacle === undefined;
      if (wasReady) await pause(clock, confirmAfterMs, signal);
      else await pause(clock, this.#processObstacle() === undefined ? backOff.nextMs() : retryMs, changed);
    }
  }

  #processFailure(): string | undefined {
    for (const [role, state] of this.#states) {
      if (state instanceof QuorumError) return `its ${roleNames[role]}, which has failed: ${state.message}`;
    }
    return undefined;
  }

  #processObstacle(): string | undefined {
    const [role] = [...this.#states].find(([, state]) => state !== "serving" && state !== "left") ?? [];
    return role && `its ${roleNames[role]} to start`;
  }

  async #obstacle(): Promise<string | undefined> {
    const { config, clock, log } = this.#options;
    const runs = (role: Role) => (this.#states.get(role) ?? "left") !== "left";
    try {
      const cluster = await this.#access.client();
      const status = await cluster.status(shortTimeout);
      if (status.outdated) return `an operator: ${status.condition}`;
      if (status.layout === undefined) return `the first DataNodes: ${status.condition}`;
      if (!this.#bootstrap.signal.aborted) {
        // The disks must be able to rebuild the data directory before the first object is stored.
        await this.#options.directory.disks?.tend(() => Promise.resolve(undefined), log);
        await createKeyAndBuckets(cluster, config, log);
        await this.#folders?.scan(cluster);
      }
      this.#bootstrap.abort();
      const localProcesses = { self: config.self, hasSuperNode: runs("supernode"), hasDataNode: runs("datanode") };
      this.#dataNodes = status.nodes.flatMap((node) => (runsOnMachine(config.self, node) ? node.id : []));
      const obstacle =
        this.#processObstacle() ??
        (await readinessObstacle(cluster, status, localProcesses)) ??
        peerObstacle(status, config.self, clock.wallMs()) ??
        (await this.#gatewayObstacle());
      if (obstacle !== undefined) return obstacle;
      // A process may have failed in the meantime.
      return this.#processObstacle();
    } catch (thrown) {
      const { code, message } = errorOf(thrown);
      if (code !== "unavailable") return `the cluster: ${message}`;
      return `a majority of the SuperNodes at ${endpointsOf(config).join(",")}`;
    }
  }

  async #diskTolerance(): Promise<string | undefined> {
    if (this.#options.config.disks.length < 2) return undefined;
    const cluster = await this.#access.client();
    const status = await cluster.status(shortTimeout);
    return diskToleranceText(status, await emptyDownNodes(cluster, status, shortTimeout));
  }

  /** Logs peers that belong to another cluster. That happens if several were first started without `--peers`. */
  async #reportForeignPeers(): Promise<void> {
    const { directory, log } = this.#options;
    for (const answer of await this.#askPeers()) {
      if (!("clusterId" in answer) || [directory.clusterId, ""].includes(answer.clusterId)) continue;
      const reason = "two clusters cannot be merged; start one of the machines with an empty data directory";
      log.error("server.peer-in-other-cluster", { peer: answer.address, cluster: answer.clusterId, reason });
    }
  }

  #reportWaitingFor(what: string): void {
    const { clock, log } = this.#options;
    if (what === this.#waitingFor && clock.nowMs() - this.#loggedAtMs < remindEveryMs) return;
    this.#waitingFor = what;
    this.#loggedAtMs = clock.nowMs();
    log.info("server.waiting", { for: what });
  }
}

function errorOf(thrown: unknown): QuorumError {
  return QuorumError.from(thrown);
}
