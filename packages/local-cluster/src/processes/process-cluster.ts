import { join } from "node:path";
import { connect, type QuorumFs } from "@quorumfs/client";
import { addressOf, type Clock, type KeyPair, noop, QuorumError, unavailable } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { describeExit, errorOfExit, type Exit, type Supervised, Supervisor } from "@quorumfs/service/process";
import { encryptionKeyFile, gatewayDirectory, prepareDataDirectory } from "../adapters/data-directory.js";
import { freePorts, isPortFree } from "../adapters/free-ports.js";
import { checkSuperNodeCount } from "../adapters/super-node-ports.js";
import { waitUntil } from "../cluster/wait-until.js";
import { type Party, partyName, type SuperNodeParty, superNodeParty } from "../faults/party.js";
import { localAccessKey } from "../local-key.js";
import { binaryScript } from "./binary-script.js";
import { ProcessMember } from "./process-member.js";
import type { ProcessEvent } from "./progress.js";

export interface ProcessClusterOptions {
  /** Number of DataNodes. */
  readonly nodes: number;
  /** SuperNodes: 1, 3 or 5; default 1. The second listens on `port` plus 61, the third on `port` plus 62, and so on. */
  readonly superNodes?: number;
  /** The replication factor N. */
  readonly replicas: number;
  readonly host: string;
  /** Lets other users and machines in. Default: only this process's user. */
  readonly insecure?: boolean;
  /** The SuperNode's port. DataNode i listens on `port` plus i. */
  readonly port: number;
  readonly dataDir: string;
  /** DataNodes are assigned to these zones round-robin. Default: a single zone. */
  readonly zones?: readonly string[];
  /** Extra command-line arguments for DataNodes: `["--upload-lease", "10s"]`. */
  readonly dataNodeArgs?: readonly string[];
  /** Settings for all processes, as `QUORUMFS_` variables. They inherit none. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Encrypts the stored files and secrets with a key in `dataDir`. Later starts keep encrypting. Default: off. */
  readonly encrypt?: boolean;
  /** The SuperNodes' `--lifecycle-day`, such as `10s`. */
  readonly lifecycleDay?: string;
  readonly logLevel?: "error" | "warn" | "info" | "debug";
  /** The next free port is used if this one is taken. Default: no console. */
  readonly consolePort?: number | undefined;
  /** Whether DataNodes serve their metrics, each on a port of its own. Default: no. */
  readonly metrics?: boolean;
  /** The port of an S3 gateway, which starts once the cluster accepts writes. Default: no gateway. */
  readonly s3Port?: number | undefined;
  /** The port at which the gateway serves websites. Default: none. */
  readonly websitePort?: number;
  /** The gateway's metrics port, or the next free one. Default: `s3Port` plus 100. */
  readonly s3MetricsPort?: number | undefined;
  readonly onEvent?: (event: ProcessEvent) => void;
  /** Timeout for the whole start; default 30,000. */
  readonly timeoutMs?: number;
}

/** The console stays on loopback, whatever the cluster's address is, because it is meant for the local user. */
const consoleHost = "127.0.0.1";
/** After this many occupied ports, any free port is used. */
const portsTriedMax = 20;

/** Above all DataNode ports, so that adding DataNodes does not change a SuperNode's port. */
const superNodePortOffset = 60;

/** The same offset that DataNodes use. */
const metricsPortOffset = 100;

/**
 * Starts a cluster of real processes on this machine, and resolves when it accepts writes. A process that dies is
 * restarted. None outlives this process, however it exits.
 *
 * @throws QuorumError naming the obstacle: a port, the data directory or the disk. Nothing is left running.
 */
export async function startProcessCluster(options: ProcessClusterOptions): Promise<ProcessCluster> {
  const { timeoutMs = 30_000 } = options;
  checkSuperNodeCount(options.superNodes ?? 1, options.dataDir);
  await requireFreePorts(options);
  const consolePort = await firstFreePort(consoleHost, options.consolePort);
  const s3Port = await firstFreePort(options.host, options.s3Port);
  const s3MetricsPort = await firstFreePort(
    consoleHost,
    options.s3MetricsPort ?? (s3Port && s3Port + metricsPortOffset),
  );
  const unlock = prepareDataDirectory({ path: options.dataDir, nodes: options.nodes, replicas: options.replicas });
  const keyFile = encryptionKeyFile(options.dataDir, { create: options.encrypt === true });
  const environment = { ...options.environment, ...(keyFile !== undefined && { QUORUMFS_ENCRYPT_WITH: keyFile }) };
  const cluster = new ProcessCluster(
    { ...options, environment, consolePort, s3Port, s3MetricsPort },
    systemClock(),
    unlock,
  );
  try {
    await cluster.startAll(timeoutMs);
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Each SuperNode with its port offset from the first one. */
function superNodeOffsets({ superNodes = 1 }: ProcessClusterOptions) {
  return Array.from({ length: superNodes }, (_, index) => ({
    party: superNodeParty(index),
    offset: index === 0 ? 0 : superNodePortOffset + index,
  }));
}

async function requireFreePorts(options: ProcessClusterOptions): Promise<void> {
  const { host, port, nodes } = options;
  const dataNodes = Array.from({ length: nodes }, (_, index) => ({ party: index + 1, offset: index + 1 }));
  for (const { party, offset } of [...superNodeOffsets(options), ...dataNodes]) {
    if (await isPortFree(host, port + offset)) continue;
    throw unavailable(
      `port ${port + offset} on ${host}, for ${partyName(party)}, is already in use, perhaps by another cluster; ` +
        `stop that or choose another base port, for example --port ${port + 1000}`,
    );
  }
}

/** The port is chosen here rather than by the process, so that it stays the same across restarts. */
async function firstFreePort(host: string, preferredPort: number | undefined): Promise<number | undefined> {
  if (preferredPort === undefined) return undefined;
  const anyFreePort = () => freePorts({ host, count: 1, random: systemRandom() });
  if (preferredPort === 0) return anyFreePort();
  for (let port = preferredPort; port < preferredPort + portsTriedMax && port <= 65_535; port += 1) {
    if (await isPortFree(host, port)) return port;
  }
  return anyFreePort();
}

interface MemberProcess extends Supervised {
  readonly member: ProcessMember;
}

export class ProcessCluster implements AsyncDisposable {
  /** The first of {@link superNodes}. */
  readonly superNode: ProcessMember;
  readonly superNodes: readonly ProcessMember[];
  readonly dataNodes: readonly ProcessMember[];
  readonly gateway: ProcessMember | undefined;
  readonly #options: ProcessClusterOptions;
  readonly #clock: Clock;
  readonly #unlock: () => void;
  /** In the order in which they were started. */
  readonly #supervisors: Supervisor<MemberProcess>[] = [];
  /** Tells a member's supervisor that its process has died. A member has an entry from its first start on. */
  readonly #exitListeners = new Map<ProcessMember, (exit: Exit) => void>();
  #onExitDuringStart: ((error: QuorumError) => void) | undefined;
  #closing: Promise<void> | undefined;
  #s3Key: KeyPair | undefined;

  /** Use {@link startProcessCluster}. */
  constructor(options: ProcessClusterOptions, clock: Clock, unlock = noop) {
    this.#options = options;
    this.#unlock = unlock;
    this.#clock = clock;
    this.superNode = this.#member("supernode", 0);
    const otherSuperNodes = superNodeOffsets(options).slice(1);
    this.superNodes = [this.superNode, ...otherSuperNodes.map(({ party, offset }) => this.#member(party, offset))];
    this.dataNodes = Array.from({ length: options.nodes }, (_, index) => this.#member(index + 1, index + 1));
    this.gateway = options.s3Port === undefined ? undefined : this.#gatewayOn(options.s3Port);
  }

  get members(): readonly ProcessMember[] {
    return [...this.superNodes, ...this.dataNodes, ...(this.gateway ? [this.gateway] : [])];
  }

  /** For `connect({ endpoints })` and for the command line. */
  get endpoints(): readonly string[] {
    const { host, port } = this.#options;
    return superNodeOffsets(this.#options).map(({ offset }) => addressOf(host, port + offset));
  }

  /** The console's URL, such as `http://127.0.0.1:7080`; undefined without a console. */
  get consoleUrl(): string | undefined {
    return this.superNode.consoleUrl;
  }

  /** A key with full access through the S3 gateway. Undefined without a gateway. */
  get s3Key(): KeyPair | undefined {
    return this.#s3Key;
  }

  /** Starts every member, and resolves when the cluster accepts writes. Fails if a member exits meanwhile. */
  async startAll(timeoutMs: number): Promise<void> {
    const exitedEarly = new Promise<never>((_resolve, reject) => {
      this.#onExitDuringStart = reject;
    });
    const startMembers = async (): Promise<void> => {
      await this.#supervise([this.superNode]);
      await Promise.all([this.#supervise(this.superNodes.slice(1)), this.#supervise(this.dataNodes)]);
      this.#emit({ kind: "checking" });
      await this.ready(timeoutMs);
      if (!this.gateway) return;
      this.#s3Key = await localAccessKeyAt(this.endpoints);
      await this.#supervise([this.gateway]);
    };
    await Promise.race([startMembers(), exitedEarly]);
    this.#onExitDuringStart = undefined;
  }

  /** Resolves when the member is ready. */
  async start(member: ProcessMember, isRestart = false): Promise<void> {
    const startedMs = this.#clock.nowMs();
    this.#emit({ kind: "starting", member: member.party });
    try {
      await member.start();
    } catch (thrown) {
      throw startError(member, QuorumError.from(thrown));
    }
    this.#emit({ kind: "started", member: member.party, tookMs: this.#clock.nowMs() - startedMs, isRestart });
  }

  /**
   * Resolves when there is a layout, every DataNode is up and a quorum read succeeds.
   *
   * @throws QuorumError `unavailable`, saying what is missing
   */
  async ready(timeoutMs: number): Promise<void> {
    await using client = await connect({ endpoints: this.endpoints, timeoutMs });
    await waitUntil({
      what: "the cluster accepts writes",
      condition: () => this.#acceptsWrites(client),
      timeoutMs,
      clock: this.#clock,
    });
  }

  /** Gracefully stops the DataNodes, then the SuperNode. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #acceptsWrites(client: QuorumFs): Promise<boolean> {
    const { ready, nodes, condition } = await client.status();
    const isUp = (id: Party) => nodes.some((node) => node.id === id && node.state === "up");
    if (!ready) throw new QuorumError({ code: "unavailable", message: condition });
    if (!this.dataNodes.every(({ party }) => isUp(party))) return false;
    // The file need not exist: `not_found` also takes a quorum.
    return client.stat("files/.ready", { timeoutMs: 2_000 }).then(
      () => true,
      (error: unknown) => QuorumError.from(error).code === "not_found",
    );
  }

  async #close(): Promise<void> {
    this.#emit({ kind: "stopping" });
    for (const supervisor of [...this.#supervisors].reverse()) await supervisor.close();
    this.#unlock();
  }

  /** @param index the port offset from the first SuperNode */
  #member(party: number | SuperNodeParty, index: number): ProcessMember {
    const { host, port, dataDir, nodes, replicas, zones = [], dataNodeArgs = [], logLevel = "info" } = this.#options;
    const { consolePort = "off", lifecycleDay } = this.#options;
    const metricsArgs = this.#options.metrics === true ? [] : ["--metrics-port", "off"];
    const consoleArgs = ["--console-host", consoleHost, "--console-port", String(consolePort)];
    const isSuperNode = typeof party === "string";
    const joinArgs = party === "supernode" ? [] : ["--join", this.endpoints.join(",")];
    const component = isSuperNode ? "supernode" : "datanode";
    const name = isSuperNode ? party : `datanode-${party}`;
    const directory = join(dataDir, name);
    const logDir = join(dataDir, "logs");
    const args = ["--host", host, "--port", String(port + index), "--data-dir", directory, "--log-dir", logDir];
    if (isSuperNode && lifecycleDay !== undefined) args.push("--lifecycle-day", lifecycleDay);
    if (isSuperNode && this.#options.insecure) args.push("--insecure");
    const zone = zones[(index - 1) % zones.length];
    const zoneArgs = zone === undefined ? [] : ["--zone", zone];
    const roleArgs = isSuperNode
      ? ["--replicas", String(replicas), "--initial-nodes", String(nodes), ...consoleArgs, ...joinArgs]
      : [
          "--node-id",
          String(party),
          "--supernode",
          this.endpoints.join(","),
          ...zoneArgs,
          ...metricsArgs,
          ...dataNodeArgs,
        ];
    return new ProcessMember({
      party,
      address: addressOf(host, port + index),
      directory,
      logFile: join(logDir, `${component}-${port + index}.log`),
      script: binaryScript(component),
      args: [...args, ...roleArgs, "--log-level", logLevel, "--log-format", "none"],
      clock: this.#clock,
      environment: this.#options.environment,
      onUnexpectedExit: (member, exit) => this.#exitListeners.get(member)?.(exit),
    });
  }

  #gatewayOn(port: number): ProcessMember {
    const { host, dataDir, websitePort = "off", logLevel = "info" } = this.#options;
    const directory = join(dataDir, gatewayDirectory);
    const logDir = join(dataDir, "logs");
    return new ProcessMember({
      party: "gateway",
      address: addressOf(host, port),
      directory,
      logFile: join(logDir, `s3-${port}.log`),
      script: binaryScript("s3"),
      args: [
        ...["--endpoint", this.endpoints.join(","), "--host", host, "--port", String(port), "--data-dir", directory],
        ...["--metrics-port", this.#options.metrics === true ? String(this.#options.s3MetricsPort ?? 0) : "off"],
        ...["--website-port", String(websitePort)],
        ...["--log-dir", logDir, "--log-level", logLevel, "--log-format", "none"],
      ],
      clock: this.#clock,
      environment: this.#options.environment,
      onUnexpectedExit: (member, exit) => this.#exitListeners.get(member)?.(exit),
    });
  }

  /** Starts these members and restarts any that dies, unless its own `stop` or `kill` ended it. */
  async #supervise(members: readonly ProcessMember[]): Promise<void> {
    if (this.#closing) return;
    const supervisor = new Supervisor<MemberProcess>({
      clock: this.#clock,
      random: systemRandom(),
      onExit: ({ member }, error, inMs) => this.#onExit(member, error, inMs),
    });
    this.#supervisors.push(supervisor);
    const spawnerOf = (member: ProcessMember) => (): MemberProcess => {
      const isRestart = this.#exitListeners.has(member);
      const exited = new Promise<Exit>((resolve) => this.#exitListeners.set(member, resolve));
      return {
        member,
        ready: this.start(member, isRestart).then(() => member.address),
        exited: exited.then((exit) => new QuorumError({ code: errorOfExit(exit).code, message: describeExit(exit) })),
        stop: () => member.stop(),
      };
    };
    await supervisor.startAll(members.map(spawnerOf));
  }

  #onExit(member: ProcessMember, error: QuorumError, inMs: number | undefined): void {
    if (this.#closing) return;
    if (this.#onExitDuringStart) return this.#onExitDuringStart(startError(member, error));
    // Without a restart delay, the failure is permanent, and the process is "left" stopped.
    const next =
      inMs === undefined ? ({ kind: "left", command: member.command } as const) : ({ kind: "restart", inMs } as const);
    this.#emit({ kind: "ended", member: member.party, how: error.message, next });
  }

  #emit(event: ProcessEvent): void {
    this.#options.onEvent?.(event);
  }
}

async function localAccessKeyAt(endpoints: readonly string[]): Promise<KeyPair> {
  await using client = await connect({ endpoints });
  return await localAccessKey(client);
}

function startError(member: ProcessMember, cause: QuorumError): QuorumError {
  const message = `${partyName(member.party)} did not start: ${cause.message}`;
  return new QuorumError({ code: cause.code, message, cause });
}
