/**
 * The cluster under test. SuperNodes and DataNodes run as separate processes, each behind a proxy that injects network
 * faults. S3 gateways are processes too. They are clients of the cluster, so faults on the "client" links also hit
 * them.
 *
 * A `Party` names what a fault can hit: a DataNode by its number, the first SuperNode as "supernode", further ones as
 * "supernode-2" and so on, the gateways as "gateway", and all clients together as "client".
 *
 * With `servers`, a number names a machine that runs `quorumfs-server`, with all its processes, and there are no proxies.
 */
import { dirname, join } from "node:path";
import { connect, type Login, type QuorumFs } from "@quorumfs/client";
import { assert, type Clock, noop, QuorumError, type Random } from "@quorumfs/core";
import {
  copyDirectory,
  describeExit,
  type Exit,
  freePorts,
  type Party,
  partyName,
  ProcessMember,
  removeDirectory,
  type SuperNodeParty,
  superNodeParty,
} from "@quorumfs/local-cluster";
import { commandScript } from "@quorumfs/platform";
import { ConnectingProcesses, type Connection } from "../adapters/connecting-process.js";
import { LinkProxy } from "../adapters/link-proxy.js";
import {
  copyContents,
  emptyDirectory,
  insertDisk,
  isLogged,
  readAdminLogin,
  writeEncryptionKey,
} from "../adapters/node-files.js";
import { signalTree } from "../adapters/process-tree.js";
import { controlVolume, createVolume, mountImage, unmountVolume, type VolumeKind } from "../adapters/volumes.js";
import type { Watchdog } from "../adapters/watchdog.js";
import type { Progress } from "../progress.js";
import { type Access, grantAccess } from "./access.js";
import { Links } from "./links.js";
import { host, serverAddress, serverPorts, Servers } from "./servers.js";

/** The size of a DataNode's volume: several times what a run writes, but small enough to fill quickly. */
const volumeBytes = 512 * 2 ** 20;

/** A process that exits unexpectedly is restarted after this delay, as a service manager would do. */
const restartDelayMs = 500;

/**
 * The run gives up after this many failed starts in a row, which is more than even the longest fault (such as a full
 * disk) can cause.
 */
const failedStartsMax = 20;

/** One process of the cluster under test, and its proxy. */
interface BedNode {
  readonly member: ProcessMember;
  readonly proxy: LinkProxy | undefined;
  /** The `host:port` that all other processes connect to: that of the proxy, or of a server's DataNode. */
  readonly address: string;
  /** Whether its data is on a small volume of its own. */
  readonly hasVolume: boolean;
}

/** A service that runs with `--disks`. Its DataNodes are not behind proxies, and other faults never pick them. */
export interface DisksMachine {
  readonly member: ProcessMember;
  readonly disks: readonly [BedDisk, BedDisk];
}

interface BedDisk {
  readonly path: string;
  readonly address: string;
}

export interface TestBedOptions {
  /** The number of machines that run `quorumfs-server`; 0 for separate processes. */
  readonly servers: number;
  /** Initial number of DataNodes. */
  readonly nodes: number;
  readonly superNodes: number;
  readonly gateways: number;
  /** Whether the cluster requires TLS and access keys. */
  readonly tls: boolean;
  /** Whether each DataNode encrypts its data, with a key of its own. */
  readonly encrypt: boolean;
  /** The buckets that the load may use. */
  readonly buckets: readonly string[];
  /** The replication factor N. */
  readonly replicas: number;
  readonly zones: readonly string[];
  readonly dataDir: string;
  /** The kind of small volume that every DataNode gets, if any. */
  readonly volumes: VolumeKind | undefined;
  /** How long an abandoned upload is kept, such as `40s`. */
  readonly uploadLease: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly watchdog: Watchdog;
  readonly progress: Progress;
  /** The process ids of the clients, whose connections belong to the party "client". */
  readonly clientPids: () => readonly number[];
  /** Called when a process exits unexpectedly. */
  readonly onExit: (party: Party, exitDescription: string) => void;
}

export class TestBed {
  readonly links = new Links();
  readonly #options: TestBedOptions;
  readonly #nodes = new Map<Party, BedNode>();
  readonly #processes = new ConnectingProcesses(() => [...this.#partyByPid.keys()]);
  readonly #gateways: ProcessMember[] = [];
  readonly #disksMachines = new Set<ProcessMember>();
  /** Failed starts of each member since it was last ready. */
  readonly #failedStarts = new Map<ProcessMember, number>();
  /** Cancels the pending restart of each member. */
  readonly #cancelRestart = new Map<ProcessMember, () => void>();
  readonly #clones = new Set<ProcessMember>();
  /** The machines whose volume is not mounted. */
  readonly #detached = new Set<Party>();
  #servers: Servers | undefined;
  #access: Access | undefined;
  #highestNodeNumber = 0;

  private constructor(options: TestBedOptions) {
    this.#options = options;
  }

  /** Resolves when every process is ready. */
  static async start(options: TestBedOptions): Promise<TestBed> {
    const bed = new TestBed(options);
    try {
      await (options.servers > 0 ? bed.#startServers() : bed.#startProcesses());
      return bed;
    } catch (error) {
      await bed.close();
      throw error;
    }
  }

  async #startProcesses(): Promise<void> {
    const { nodes, gateways } = this.#options;
    for (const party of this.superNodes) {
      await this.#addSuperNode(party);
      await this.start(party);
      this.#access ??= await this.#grantAccess();
    }
    for (let count = 0; count < nodes; count += 1) await this.addNode();
    await Promise.all(this.dataNodes.map((party) => this.start(party)));
    for (let count = 0; count < gateways; count += 1) await this.#addGateway();
    await Promise.all(this.gateways.map((gateway) => this.startMember(gateway)));
  }

  async #startServers(): Promise<void> {
    const { servers: count, volumes, buckets } = this.#options;
    const servers = (this.#servers = await Servers.plan(count, this.#options));
    for (const port of servers.ports) {
      const party = (this.#highestNodeNumber += 1);
      const args = await this.#serverArgs(servers, { party, port });
      const member = this.#createMember({ party, component: "server", name: `server-${party}`, port, args });
      await this.#createVolume(member.directory);
      const address = serverAddress(port, "datanode");
      this.#nodes.set(party, { member, proxy: undefined, address, hasVolume: volumes !== undefined });
    }
    await Promise.all(this.dataNodes.map((party) => this.start(party)));
    const [endpoint = ""] = this.endpoints;
    this.#access = await grantAccess({ endpoint, admin: await servers.logIn(endpoint), buckets });
  }

  get endpoints(): readonly string[] {
    const ports = this.#servers?.ports.slice(0, this.#options.superNodes);
    return (
      ports?.map((port) => serverAddress(port, "supernode")) ?? this.superNodes.map((one) => this.node(one).address)
    );
  }

  /** Those that are processes of their own. */
  get superNodes(): readonly SuperNodeParty[] {
    const { servers, superNodes } = this.#options;
    return Array.from({ length: servers > 0 ? 0 : superNodes }, (_, index) => superNodeParty(index));
  }

  /** Each gateway's `host:port`, and the URLs of the health checks that stand for it. */
  get s3Endpoints(): readonly { readonly address: string; readonly checks: readonly string[] }[] {
    const endpoint = (address: string, ...more: readonly string[]) => ({
      address,
      checks: [`http://${address}/minio/health/cluster`, ...more],
    });
    const ofServer = (port: number) =>
      endpoint(serverAddress(port, "s3"), `http://${serverAddress(port, "readyz")}/readyz`);
    return this.#servers?.ports.map(ofServer) ?? this.#gateways.map(({ address }) => endpoint(address));
  }

  /** The DataNodes' numbers in the test bed. */
  get dataNodes(): readonly number[] {
    return [...this.#nodes.keys()].filter((party) => typeof party === "number");
  }

  get gateways(): readonly ProcessMember[] {
    return this.#gateways;
  }

  get access(): Access {
    assert(this.#access !== undefined, "the first SuperNode has started");
    return this.#access;
  }

  /** The administrator's login, or false if the cluster has no TLS. */
  get login(): Login | false {
    return this.access.tls?.admin ?? false;
  }

  node(party: Party): BedNode {
    const node = this.#nodes.get(party);
    if (node) return node;
    throw new QuorumError({ code: "internal", message: `there is no ${partyName(party)} in the test bed` });
  }

  connect(): Promise<QuorumFs> {
    return connect({ endpoints: this.endpoints, login: this.login, timeoutMs: 20_000 });
  }

  /** Adds a DataNode without starting it. */
  async addNode(): Promise<number> {
    const id = (this.#highestNodeNumber += 1);
    // The initial nodes request their own numbers as ids. Later ones pass 0, which means any free id.
    const args = ["--node-id", String(id <= this.#options.nodes ? id : 0), ...(await this.#dataNodeArgs(id))];
    await this.#addBehindProxy(id, { hasVolume: this.#options.volumes !== undefined, args });
    return id;
  }

  /** Adds a machine with two empty disks, without starting it. */
  async addDisksMachine(): Promise<DisksMachine> {
    const { dataDir, random } = this.#options;
    const party = (this.#highestNodeNumber += 1);
    const name = `machine-${party}`;
    const port = await freePorts({ host, count: 2, random });
    const diskAt = (index: number) => ({
      path: join(dataDir, `${name}-disks`, `${index}`),
      address: `${host}:${port + index}`,
    });
    const disks = [diskAt(0), diskAt(1)] as const;
    for (const { path } of disks) await insertDisk(path);
    // The two disks share this capacity, so the machine gets as large a share as any other node.
    const capacity = this.#options.volumes ? ["--capacity", String(volumeBytes)] : [];
    const args = [
      "--disks",
      disks.map(({ path }) => path).join(","),
      ...capacity,
      ...(await this.#dataNodeArgs(party)),
    ];
    const member = this.#createMember({ party, component: "datanode", name, port, args });
    this.#disksMachines.add(member);
    return { member, disks };
  }

  /** Stops a machine whose DataNodes have left the cluster, and removes its data. */
  async dropDisksMachine({ member }: DisksMachine): Promise<void> {
    await this.#endProcess(member, () => member.stop());
    this.#disksMachines.delete(member);
    await removeDirectory(`${member.directory}-disks`);
  }

  async #dataNodeArgs(id: number): Promise<readonly string[]> {
    return [
      ...["--supernode", this.endpoints.join(","), ...this.#joinArgs, ...(await this.#storageArgs(id))],
      // No metrics, because their default port may belong to another member that is currently down.
      ...["--metrics-port", "off"],
    ];
  }

  async #serverArgs(servers: Servers, { party, port }: { party: number; port: number }): Promise<readonly string[]> {
    const superNodes = ["--supernodes", String(this.#options.superNodes)];
    return [...servers.argsFor(port), ...superNodes, ...(await this.#storageArgs(party))];
  }

  async #storageArgs(id: number): Promise<readonly string[]> {
    const { dataDir, zones, encrypt, uploadLease } = this.#options;
    const zone = zones[(id - 1) % zones.length];
    // The key file is outside the data directory, so that it survives the loss of the disk.
    const keyFile = join(dataDir, "keys", `datanode-${id}.key`);
    if (encrypt) await writeEncryptionKey(keyFile);
    return [
      ...(zone === undefined ? [] : ["--zone", zone]),
      // Each DataNode stands for a machine that fails independently, although they share a host.
      ...["--machine", `machine-${id}`],
      ...(encrypt ? ["--encrypt-with", keyFile] : []),
      // Short leases, so that unused chunks are deleted before the end of the run.
      ...["--upload-lease", uploadLease, "--retire-after", "3s", "--scrub-period", "0"],
      // A frozen disk stops a node that writes from its main thread. Any other goes on answering, and has to say so.
      ...(this.#options.volumes === "ext4" && id % 3 !== 1 ? ["--no-blocking-journal"] : []),
    ];
  }

  /** Stops a DataNode that has left the cluster, and removes its data. */
  async dropNode(party: number): Promise<void> {
    const { member, proxy, hasVolume } = this.node(party);
    this.#nodes.delete(party);
    await this.#endProcess(member, () => member.stop());
    await proxy?.close();
    if (hasVolume) await this.#unmount(member.directory);
    await removeDirectory(member.directory);
  }

  /** Resolves when the node is ready. */
  start(party: Party): Promise<void> {
    return this.startMember(this.node(party).member);
  }

  async startMember(member: ProcessMember, environment?: Readonly<Record<string, string>>): Promise<void> {
    if (member.running) return;
    const { watchdog, progress } = this.#options;
    const name = partyName(member.party);
    const started = member.start(environment);
    const { pid } = member;
    if (pid !== undefined) watchdog.add("process", pid);
    try {
      await progress.waitUntil(`${name} is ready`, () => started);
      this.#failedStarts.delete(member);
    } catch (thrown) {
      if (pid !== undefined) watchdog.remove("process", pid);
      const { code, message } = QuorumError.from(thrown);
      const failures = (this.#failedStarts.get(member) ?? 0) + 1;
      this.#failedStarts.set(member, failures);
      if (failures === failedStartsMax) progress.giveUp(`${name} failed to start ${failures} times: ${message}`);
      throw new QuorumError({ code, message: `${name} did not start: ${message}`, cause: thrown });
    }
  }

  kill(party: Party): Promise<void> {
    return this.killMember(this.node(party).member);
  }

  killMember(member: ProcessMember): Promise<void> {
    return this.#endProcess(member, () => {
      if (member.pid !== undefined) signalTree(member.pid, "SIGKILL");
      return member.kill();
    });
  }

  /** Pauses or resumes all processes of a party. */
  signal(party: Party, signal: "SIGSTOP" | "SIGCONT"): void {
    const { member } = this.node(party);
    if (signal === "SIGSTOP") member.pause();
    else member.resume();
    if (member.pid !== undefined) signalTree(member.pid, signal);
  }

  /** Unmounts the ext4 volume of a stopped node, which leaves an empty directory. */
  async detachVolume(party: Party): Promise<void> {
    await unmountVolume(this.node(party).member.directory);
    this.#detached.add(party);
  }

  /** Idempotent. */
  async attachVolume(party: Party): Promise<void> {
    if (this.#detached.has(party)) await mountImage(this.node(party).member.directory);
    this.#detached.delete(party);
  }

  /** Whether this is one of several machines, and the others have no SuperNode. */
  hasOnlySuperNode(party: number): boolean {
    const { servers, superNodes } = this.#options;
    return servers > 1 && superNodes === 1 && party === 1;
  }

  /** Starts a copy of a running machine at another address, without waiting for it. It is not restarted. */
  async startClone(party: number): Promise<ProcessMember> {
    const { random, watchdog } = this.#options;
    const servers = this.#servers;
    const [port = 0] = servers ? await serverPorts(1, random) : [await freePorts({ host, count: 1, random })];
    const args = await (servers ? this.#serverArgs(servers, { party, port }) : this.#dataNodeArgs(party));
    const component = servers ? "server" : "datanode";
    const clone = this.#createMember({ party, component, name: `clone-${port}`, port, args, isClone: true });
    this.signal(party, "SIGSTOP");
    try {
      await copyContents(this.node(party).member.directory, clone.directory);
    } finally {
      this.signal(party, "SIGCONT");
    }
    this.#clones.add(clone);
    clone.start().catch(noop);
    if (clone.pid !== undefined) watchdog.add("process", clone.pid);
    return clone;
  }

  /** Also true if the clone has refused to start. */
  async hasAskedToJoin(clone: ProcessMember): Promise<boolean> {
    return !clone.running || isLogged(dirname(clone.logFile), "membership.join");
  }

  async dropClone(clone: ProcessMember): Promise<void> {
    await this.killMember(clone);
    this.#clones.delete(clone);
    await removeDirectory(clone.directory);
  }

  async stop(party: Party): Promise<void> {
    const { member } = this.node(party);
    await this.#endProcess(member, () => member.stop());
  }

  /** Erases the disk of a stopped node, including its certificate and its data keys. */
  wipe(party: Party): Promise<void> {
    return emptyDirectory(this.node(party).member.directory);
  }

  /** Copies the disk of a stopped node. @returns the path of the copy */
  async copyOut(party: Party): Promise<string> {
    const copy = join(this.#options.dataDir, `copy-of-${party}`);
    await copyContents(this.node(party).member.directory, copy);
    return copy;
  }

  async copyIn(party: Party, copy: string): Promise<void> {
    await this.wipe(party);
    await copyContents(copy, this.node(party).member.directory);
    await removeDirectory(copy);
  }

  /**
   * Stops everything. Idempotent.
   * @param options.keepData copies the data on tmpfs volumes to `<directory>.kept`
   */
  async close({ keepData = false }: { readonly keepData?: boolean } = {}): Promise<void> {
    const nodes = [...this.#nodes.values()];
    this.#nodes.clear();
    const volumes = nodes.flatMap(({ member, hasVolume }) =>
      hasVolume && !this.#detached.has(member.party) ? member : [],
    );
    // A process that waits for a frozen volume cannot be killed.
    if (this.#options.volumes === "ext4") {
      for (const { directory } of volumes) await controlVolume(directory, "thaw").catch(noop);
    }
    // A graceful stop can take seconds, and is not needed at this point.
    const members = [
      ...nodes.map(({ member }) => member),
      ...this.#gateways.splice(0),
      ...this.#disksMachines,
      ...this.#clones,
    ];
    await Promise.all(members.map((member) => this.killMember(member)));
    await Promise.all(nodes.map(async ({ proxy }) => proxy?.close()));
    for (const { directory } of volumes) {
      // An image keeps its files.
      if (keepData && this.#options.volumes === "tmpfs") await copyDirectory(directory, `${directory}.kept`);
      await this.#unmount(directory);
    }
  }

  async #endProcess(member: ProcessMember, stopProcess: () => Promise<void>): Promise<void> {
    const { pid } = member;
    // Cancel a pending restart, or the member could start while a fault is replacing its data.
    this.#cancelRestart.get(member)?.();
    await this.#options.progress.waitUntil(`${partyName(member.party)} has exited`, stopProcess);
    if (pid !== undefined) this.#options.watchdog.remove("process", pid);
  }

  async #createVolume(path: string): Promise<void> {
    const { volumes: kind, watchdog } = this.#options;
    if (kind === undefined) return;
    watchdog.add("mount", path);
    await createVolume(path, { kind, bytes: volumeBytes });
  }

  async #unmount(path: string): Promise<void> {
    await unmountVolume(path);
    this.#options.watchdog.remove("mount", path);
  }

  async #grantAccess(): Promise<Access> {
    const { tls, buckets } = this.#options;
    const { address, member } = this.node("supernode");
    return grantAccess({ endpoint: address, admin: tls ? await readAdminLogin(member.directory) : undefined, buckets });
  }

  /** The `--join` arguments of DataNodes and gateways. */
  get #joinArgs(): readonly string[] {
    const { tls } = this.access;
    return tls ? ["--join", tls.nodeJoin] : [];
  }

  #addSuperNode(party: SuperNodeParty): Promise<void> {
    const { replicas, nodes, tls } = this.#options;
    return this.#addBehindProxy(party, {
      hasVolume: false,
      args: [
        ...["--replicas", String(replicas), "--initial-nodes", String(nodes), "--console-port", "off"],
        // A lifecycle pass runs every five seconds, and the archive's rules of 30 days are due after an hour.
        ...["--lifecycle-day", "120s"],
        ...(tls ? ["--tls", "required"] : []),
        ...(party === "supernode" ? [] : ["--join", this.access.tls?.superNodeJoin ?? this.node("supernode").address]),
      ],
    });
  }

  async #addBehindProxy(
    party: number | SuperNodeParty,
    { hasVolume, args }: { readonly hasVolume: boolean; readonly args: readonly string[] },
  ): Promise<void> {
    const { random } = this.#options;
    const port = await freePorts({ host, count: 2, random });
    const address = `${host}:${port + 1}`;
    const member = this.#createMember({
      ...{ party, port, args: [...args, "--advertise", address] },
      component: typeof party === "string" ? "supernode" : "datanode",
      name: typeof party === "string" ? party : `datanode-${party}`,
    });
    if (hasVolume) await this.#createVolume(member.directory);
    const proxy = await LinkProxy.start({
      host,
      port: port + 1,
      targetPort: port,
      to: party,
      links: this.links,
      identifyPeer: (connection) => this.#identifyPeer(connection),
    });
    this.#nodes.set(party, { member, proxy, address, hasVolume });
  }

  async #addGateway(): Promise<void> {
    const port = await freePorts({ host, count: 1, random: this.#options.random });
    const args = ["--endpoint", this.endpoints.join(","), ...this.#joinArgs, "--metrics-port", "off"];
    const name = `gateway-${this.#gateways.length + 1}`;
    this.#gateways.push(this.#createMember({ party: "gateway", component: "s3", name, port, args }));
  }

  /** @param options.name the name of its data directory */
  #createMember(options: {
    readonly party: Party;
    readonly component: "supernode" | "datanode" | "s3" | "server";
    readonly name: string;
    readonly port: number;
    readonly args: readonly string[];
    readonly isClone?: true;
  }): ProcessMember {
    const { party, component, name, port, args, isClone } = options;
    const { dataDir, clock } = this.#options;
    const directory = join(dataDir, name);
    const logDir = join(dataDir, "logs", isClone || component === "server" ? name : "");
    return new ProcessMember({
      party,
      address: `${host}:${port}`,
      directory,
      logFile: join(logDir, `${component}-${port}.log`),
      script: commandScript(`quorumfs-${component}`),
      args: [
        ...["--host", host, "--port", String(port), "--data-dir", directory, "--log-dir", logDir],
        ...[...args, "--log-level", "info", "--log-format", "none"],
      ],
      clock,
      onUnexpectedExit: isClone ? noop : (exitedMember, exit) => this.#onExit(exitedMember, exit),
    });
  }

  async #identifyPeer(connection: Connection): Promise<Party | undefined> {
    const pid = await this.#processes.find(connection);
    return pid === undefined ? undefined : this.#partyByPid.get(pid);
  }

  /** The party of each running process, keyed by process id. */
  get #partyByPid(): ReadonlyMap<number, Party> {
    const parties = new Map<number, Party>([[process.pid, "client"]]);
    for (const pid of this.#options.clientPids()) parties.set(pid, "client");
    for (const { pid } of this.#gateways) if (pid !== undefined) parties.set(pid, "client");
    for (const [party, { member }] of this.#nodes) if (member.pid !== undefined) parties.set(member.pid, party);
    return parties;
  }

  #onExit(member: ProcessMember, exit: Exit): void {
    const isStillMember = () =>
      this.#nodes.has(member.party) || this.#gateways.includes(member) || this.#disksMachines.has(member);
    if (!isStillMember()) return;
    this.#options.onExit(member.party, describeExit(exit));
    const cancel = this.#options.clock.after(restartDelayMs, () => {
      // If the start fails, the resulting exit reports it and triggers another attempt.
      if (isStillMember()) this.startMember(member).catch(() => undefined);
    });
    this.#cancelRestart.set(member, cancel);
  }
}
