import { join } from "node:path";
import { connect, type ConnectOptions, type NodeInfo, type QuorumFs } from "@quorumfs/client";
import type { Console } from "@quorumfs/console";
import { invalidArgument, parseFileName, QuorumError } from "@quorumfs/core";
import { copyDirectory, removeDirectory } from "../adapters/directories.js";
import type { DelayOptions, DropOptions, Fault } from "../faults/fault-table.js";
import { FaultyNetwork } from "../faults/faulty-network.js";
import { type Party, partyName, type SuperNodeParty, superNodeParty } from "../faults/party.js";
import { Power } from "../faults/power.js";
import type { ClusterS3, LocalGateway } from "./gateway.js";
import type { Member, MemberDeps } from "./member.js";
import type { ClusterConsoleOptions } from "./start-cluster.js";
import { waitUntil } from "./wait-until.js";

/** One of the cluster's DataNodes. */
export interface LocalNode {
  /** The number that `kill`, `restart` and other methods take. Nodes are numbered from 1, in order of creation. */
  readonly id: number;
  /**
   * The node's id in the cluster and the SDK. Equals `id` unless the node rejoined with an empty or outdated disk and
   * got a new one. Undefined while the node is stopped.
   */
  readonly nodeId: number | undefined;
  /** `host:port`, the same after a restart. */
  readonly address: string;
  readonly dataDir: string;
  readonly running: boolean;
  /** Why the node stopped on its own: a disk write failed, or the cluster rejected it. */
  readonly failure: QuorumError | undefined;
}

/** One of the cluster's SuperNodes. */
export interface LocalSuperNode {
  /** The name to pass to `kill`, `restart` and `partition`. */
  readonly id: SuperNodeParty;
  /** `host:port`, the same after a restart. */
  readonly address: string;
  readonly dataDir: string;
  readonly running: boolean;
  /**
   * Whether this SuperNode believes that it leads. A partitioned leader takes a moment to notice that it no longer
   * does.
   */
  readonly leader: boolean;
}

export interface PartitionOptions {
  /** Only messages from the first group to the second are lost. Default: both ways. */
  readonly oneWay?: boolean;
}

export interface AddNodeOptions {
  /** Default: the next one of the cluster's `zones`. */
  readonly zone?: string;
  /** Determines the node's share of the files. Default: the size of the volume, as for the other nodes. */
  readonly capacityBytes?: number;
}

/** A copy of a node's disk; see `snapshotDisk`. */
export interface DiskSnapshot {
  readonly directory: string;
}

/** The contents of a replacement disk: empty, or an earlier snapshot, as after a restore from backup. */
export type ReplacedDisk = "empty" | { readonly snapshot: DiskSnapshot };

export interface ClusterParts {
  readonly deps: MemberDeps;
  readonly superNodes: readonly Member[];
  readonly dataNodes: readonly Member[];
  /** Creates another DataNode with this number, on its own port. */
  readonly makeNode: (id: number, options: AddNodeOptions) => Promise<Member>;
  readonly startConsole: (options?: ClusterConsoleOptions) => Promise<Console>;
  readonly dataDir: string;
  readonly seed: number;
  readonly removeData: () => Promise<void>;
}

/** A cluster in this process. Close it, or let `await using` do so. */
export class LocalCluster implements AsyncDisposable {
  readonly #parts: ClusterParts;
  readonly #dataNodes: Member[];
  #snapshots = 0;
  readonly #clients: QuorumFs[] = [];
  /** Shared by all clients, and cut only by `close`, to end any connection that is still open. */
  readonly #clientPower = new Power();
  /** The client that this class uses to query the SuperNode. */
  #admin: Promise<QuorumFs> | undefined;
  #console: Console | undefined;
  #gateway: LocalGateway | undefined;
  #closing: Promise<void> | undefined;

  /** Use `startCluster`. */
  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.#dataNodes = [...parts.dataNodes];
  }

  get nodes(): readonly LocalNode[] {
    return this.#dataNodes.map(({ party, nodeId, address, directory, running, failure }, index) => ({
      id: typeof party === "number" ? party : index + 1,
      nodeId,
      address,
      dataDir: directory,
      running,
      failure,
    }));
  }

  get superNodes(): readonly LocalSuperNode[] {
    return this.#parts.superNodes.map(({ address, directory, running, isLeader }, index) => ({
      id: superNodeParty(index),
      address,
      dataDir: directory,
      running,
      leader: isLeader,
    }));
  }

  /** Waits until there is exactly one leader and returns it: `await cluster.kill(await cluster.leader())`. */
  async leader(): Promise<SuperNodeParty> {
    let leaders: readonly LocalSuperNode[] = [];
    await this.waitUntil("one SuperNode leads", () => {
      leaders = this.superNodes.filter(({ leader }) => leader);
      return leaders.length === 1;
    });
    return leaders[0]?.id ?? "supernode";
  }

  /** `host:port` of the SuperNodes, for `connect({ endpoints })` and for the command line. */
  get endpoints(): readonly string[] {
    return this.#parts.superNodes.map(({ address }) => address);
  }

  /** `http://127.0.0.1:PORT`, if the cluster was started with a console. */
  get consoleUrl(): string | undefined {
    return this.#console?.url;
  }

  /** Starts the console, as `startCluster({ console: true })` does, and returns its URL. */
  async openConsole(options: ClusterConsoleOptions = {}): Promise<string> {
    this.#console ??= await this.#parts.startConsole(options);
    return this.#console.url;
  }

  /**
   * The S3 endpoint, and a key with all rights, as the AWS SDK takes them: `new S3Client(cluster.s3)`.
   *
   * @throws QuorumError `invalid_argument` if the cluster was started without `s3: true`
   */
  get s3(): ClusterS3 {
    if (this.#gateway) return this.#gateway.s3;
    throw invalidArgument("this cluster serves no S3; start it with s3: true");
  }

  /** Starts the S3 gateway, as `startCluster({ s3: true })` does. Faults that name "client" apply to it. */
  async openS3(): Promise<ClusterS3> {
    const { startLocalGateway } = await import("./gateway.js");
    this.#gateway ??= await startLocalGateway(await this.client({ keepEncryption: false }), {
      ...this.#parts.deps,
      dataDir: this.dataDir,
    });
    return this.#gateway.s3;
  }

  get dataDir(): string {
    return this.#parts.dataDir;
  }

  /** The seed for random faults. Pass it to `startCluster` to reproduce them. */
  get seed(): number {
    return this.#parts.seed;
  }

  /** Opens a client that is closed with the cluster. Faults that name "client" apply to it. */
  async client(options: Omit<ConnectOptions, "endpoints" | "network"> = {}): Promise<QuorumFs> {
    const { network: inner, clock, log, faults, parties } = this.#parts.deps;
    const network = new FaultyNetwork({ inner, self: "client", parties, faults, clock, power: this.#clientPower });
    const client = await connect({ log, ...options, endpoints: this.endpoints, network });
    this.#clients.push(client);
    return client;
  }

  /** Simulates kill -9: the member stops at once, without flushing or answering. Resolves when it has stopped. */
  kill(member: number | SuperNodeParty): Promise<void> {
    return this.#member(member).kill();
  }

  /** Stops a member gracefully. */
  stop(member: number | SuperNodeParty): Promise<void> {
    return this.#member(member).stop();
  }

  /** Starts a member with its previous address and data. A running member is stopped first. */
  async restart(member: number | SuperNodeParty): Promise<void> {
    await this.#member(member).stop();
    await this.#member(member).start();
  }

  /**
   * Starts another DataNode, and resolves when the SuperNode sees it up. Its share of the data moves to it afterwards.
   *
   * @throws QuorumError if it fails to start; it then remains a stopped member, and `restart` tries again
   */
  async addNode(options: AddNodeOptions = {}): Promise<LocalNode> {
    const id = this.#dataNodes.length + 1;
    const member = await this.#parts.makeNode(id, options);
    this.#dataNodes.push(member);
    await member.start();
    await this.ready();
    const node = this.nodes.find((other) => other.id === id);
    if (node) return node;
    throw new QuorumError({ code: "internal", message: `DataNode ${id} was not added` });
  }

  /** Stops a DataNode, copies its disk and starts it again. The copy is removed with the cluster's data. */
  async snapshotDisk(id: number): Promise<DiskSnapshot> {
    const member = this.#member(id);
    const wasRunning = member.running;
    await member.stop();
    this.#snapshots += 1;
    const directory = join(this.#parts.dataDir, `snapshot-${this.#snapshots}-of-${id}`);
    await copyDirectory(member.directory, directory);
    if (wasRunning) await member.start();
    return { directory };
  }

  /**
   * Kills a DataNode, gives it an empty disk or an earlier snapshot, and starts it. This simulates a lost disk or a
   * restore from backup. The node does not vote under its old id; it joins under a new one.
   */
  async replaceDisk(id: number, disk: ReplacedDisk): Promise<void> {
    const member = this.#member(id);
    await member.kill();
    if (disk === "empty") await removeDirectory(member.directory);
    else await copyDirectory(disk.snapshot.directory, member.directory);
    await member.start();
  }

  /**
   * Cuts the network between two groups until `heal()`: messages are lost, open connections break and new ones fail. A
   * number names a DataNode, "supernode", "supernode-2" and so on name a SuperNode, and "client" names all clients.
   */
  partition(groupA: readonly Party[], groupB: readonly Party[], options: PartitionOptions = {}): Fault {
    const { faults } = this.#parts.deps;
    const forward = faults.cut({ from: groupA, to: groupB });
    if (options.oneWay) return forward;
    const back = faults.cut({ from: groupB, to: groupA });
    return {
      get hits() {
        return forward.hits + back.hits;
      },
      end: () => {
        forward.end();
        back.end();
      },
    };
  }

  /** Drops individual messages (requests, responses, stream frames) while connections stay up. */
  dropMessages(options: DropOptions): Fault {
    return this.#parts.deps.faults.drop(options);
  }

  /** Delays messages. Order within a stream is preserved. */
  delayMessages(options: DelayOptions): Fault {
    return this.#parts.deps.faults.delay(options);
  }

  /** Removes all network faults. Does not restart killed members. */
  heal(): void {
    this.#parts.deps.faults.heal();
  }

  /**
   * Polls a condition every 20 ms until it holds. A condition that throws counts as false.
   *
   * @throws QuorumError `unavailable` after `timeoutMs` (default 10,000), with `what` in its message
   */
  waitUntil(what: string, condition: () => boolean | Promise<boolean>, timeoutMs = 10_000): Promise<void> {
    return waitUntil({ what, condition, timeoutMs, clock: this.#parts.deps.clock });
  }

  /** How many DataNodes report holding the newest version of a file; 0 if none has the file. */
  async replicaCount(name: string): Promise<number> {
    const { bucket, path } = parseFileName(name);
    const client = await this.#adminClient();
    for await (const file of client.state({ bucket, prefix: path })) if (file.path === path) return file.holders.length;
    return 0;
  }

  /** Resolves when there is a layout and the SuperNode sees every running DataNode as up. */
  async ready(timeoutMs = 10_000): Promise<void> {
    const ids = this.#dataNodes.filter((node) => node.running).map(({ party, nodeId }) => nodeId ?? party);
    const isUp = (nodes: readonly NodeInfo[]) =>
      ids.every((id) => nodes.some((node) => node.id === id && node.state === "up"));
    await this.waitUntil(
      "the cluster is ready",
      async () => {
        const status = await (await this.#adminClient()).status();
        return status.ready && isUp(status.nodes);
      },
      timeoutMs,
    );
  }

  /** Stops everything, closes all clients, removes temporary data. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { superNodes, removeData } = this.#parts;
    this.heal();
    await this.#console?.close();
    await this.#gateway?.close();
    await Promise.all(this.#clients.map((client) => client.close()));
    this.#clientPower.cut();
    await Promise.all(this.#dataNodes.map((node) => node.stop()));
    // Stop the leader first, while the others can still store its last events.
    await superNodes.find(({ isLeader }) => isLeader)?.stop();
    await Promise.all(superNodes.map((superNode) => superNode.stop()));
    await removeData();
  }

  #adminClient(): Promise<QuorumFs> {
    this.#admin ??= this.client().catch((error: unknown) => {
      this.#admin = undefined;
      throw error;
    });
    return this.#admin;
  }

  #member(which: number | SuperNodeParty): Member {
    const member = [...this.#parts.superNodes, ...this.#dataNodes].find(({ party }) => party === which);
    if (member) return member;
    throw invalidArgument(
      `${partyName(which)} does not exist; the cluster has DataNodes 1 to ${this.#dataNodes.length}`,
    );
  }
}
