import type { QuorumFs } from "@quorumfs/client";
import { assert, type Method, QuorumError } from "@quorumfs/core";
import {
  AdminServiceService,
  ClusterServiceService,
  CreateBucketRequest,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import type { SuperNode, SuperNodeConfig } from "@quorumfs/supernode";
import { ControlLedger } from "../../control-ledger.js";
import { Coverage } from "../../simulation/coverage.js";
import type { Prng } from "../../simulation/prng.js";
import { SimulatedCluster, superNodeAddress } from "../cluster/simulated-cluster.js";
import type { SimulatedServer } from "../cluster/simulated-server.js";
import type { Refusal } from "../network/simulated-network.js";
import type { Machine } from "../world/machine.js";
import type { SimulatedProcess } from "../world/simulated-process.js";
import type { World } from "../world/world.js";

export type Server = SimulatedServer<SuperNode>;

export interface OnMachine {
  readonly machine: Machine;
}

const healTimeoutMs = 60_000;

/** A simulated cluster with several SuperNodes: the actions available to scenarios, and the invariants they check. */
export class ControlBed {
  readonly world: World;
  readonly random: Prng;
  readonly cluster: SimulatedCluster;
  readonly ledger = new ControlLedger();
  readonly coverage = new Coverage();
  longestTakeoverMs = 0;
  readonly #clients: OnMachine[] = [];
  /** Called for every message that arrives. */
  onMessage: (path: string, message: unknown) => void = () => undefined;
  #admin: { readonly client: QuorumFs; readonly process: SimulatedProcess } | undefined;

  constructor(world: World) {
    this.world = world;
    this.random = world.random.fork();
    this.cluster = new SimulatedCluster({
      world,
      nodes: 4,
      superNode: { partitions: 8, initialNodes: 4 },
      dataNode: {},
    });
    this.cluster.network.observe = (path, message) => {
      const update = path === ClusterServiceService.watchLayout.path && (message as WatchLayoutResponse).update;
      if (update && update.$case === "cluster") this.ledger.observe(update.value);
      this.onMessage(path, message);
    };
  }

  /** A client that, like the DataNodes, was given only the first SuperNode's address. */
  get client(): QuorumFs {
    return this.#adminConnection.client;
  }

  get allParties(): readonly OnMachine[] {
    return [...this.cluster.superNodes, ...this.cluster.dataNodes, this.#adminConnection.process, ...this.#clients];
  }

  /** The SuperNodes that have not been removed. */
  get superNodes(): readonly Server[] {
    return this.cluster.superNodes.filter(({ hasLeft }) => !hasLeft);
  }

  /** Starts a cluster with one SuperNode, uses it, and then adds the others. */
  async start(superNodes: number): Promise<Server> {
    const { cluster } = this;
    await cluster.start();
    for (const server of [cluster.superNode, ...cluster.dataNodes]) void server.supervise();
    this.#admin = await cluster.connect();
    await this.createBucket();
    await Promise.all(Array.from({ length: superNodes - 1 }, () => this.join()));
    return cluster.superNode;
  }

  /** @returns the leader, then the others in the order in which they would take over */
  async startThree(): Promise<readonly [Server, Server, Server]> {
    return [await this.start(1), await this.join(), await this.join()];
  }

  async join(flags: Partial<SuperNodeConfig> = {}): Promise<Server> {
    const join = this.cluster.endpoints;
    const server = this.cluster.addSuperNode();
    this.cluster.flags.set(server.machine, { join, ...flags });
    void server.supervise();
    await this.until(`${server.machine.name} has joined`, () => server.latest !== undefined);
    return server;
  }

  /** Connects a further client, on a machine of its own. */
  async addClient(): Promise<OnMachine & { readonly client: QuorumFs }> {
    const { client, process } = await this.cluster.connect();
    const added = { client, machine: process.machine };
    this.#clients.push(added);
    return added;
  }

  leader(): Promise<Server> {
    return this.until("one SuperNode leads", () => {
      const leaders = this.superNodes.filter(({ running, isPaused }) => running?.isLeader && !isPaused);
      return leaders.length === 1 && leaders[0];
    });
  }

  /** Creates a bucket. */
  createBucket(): Promise<string> {
    return this.ledger.create((name) => this.client.buckets.create(name));
  }

  /** Creates a bucket through a given SuperNode, whether or not it is the leader. */
  createBucketAt(server: Server): Promise<string> {
    const { createBucket } = AdminServiceService;
    return this.ledger.create((name) => this.call(server, createBucket, CreateBucketRequest.fromPartial({ name })));
  }

  call<Request, Response>(server: Server, method: Method<Request, Response>, request: Request): Promise<Response> {
    const network = this.cluster.network.of(this.#adminConnection.process);
    const channel = network.connect({ address: superNodeAddress(server), purpose: "control", identity: new Map() });
    return channel.unary(method, request, { timeoutMs: 3000 }).finally(() => channel.close());
  }

  /** Awaits an operation that is allowed to fail, and counts its outcome. */
  async attempt<Result>(description: string, operation: Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await operation;
      this.coverage.count(`${description}: done`);
      return result;
    } catch (thrown) {
      const { code } = QuorumError.from(thrown);
      if (code === "internal") throw thrown;
      this.coverage.count(`${description}: ${code}`);
      return undefined;
    }
  }

  /** Kills a server. It stays down until `release` is called. */
  kill(server: Server, how: "killed" | "power" = "power"): void {
    server.hold(Infinity);
    server.kill(how);
  }

  /** Blocks traffic from the first group to the second. */
  block(from: readonly OnMachine[], to: readonly OnMachine[]): void {
    const machineNames = (group: readonly OnMachine[]) => group.map(({ machine }) => machine.name).join();
    this.world.log(() => `blocked: ${machineNames(from)} to ${machineNames(to)}`);
    for (const source of from) {
      for (const target of to) if (source !== target) this.cluster.network.links.block(source.machine, target.machine);
    }
  }

  cut(group: readonly OnMachine[], others = this.allParties.filter((source) => !group.includes(source))): void {
    this.block(group, others);
    this.block(others, group);
  }

  /** Refuses the connections that the first group opens to the second. */
  refuse(from: readonly OnMachine[], to: readonly OnMachine[], how: Refusal): void {
    for (const source of from) {
      for (const target of to) if (source !== target) this.cluster.network.refuse(source.machine, target.machine, how);
    }
  }

  healNetwork(): void {
    this.cluster.network.refuseNothing();
    this.world.log(() => "the network is healed");
    for (const from of this.allParties) {
      for (const to of this.allParties) this.cluster.network.links.heal(from.machine, to.machine);
    }
  }

  /** Ends all faults, and waits until every member is up. */
  async heal(): Promise<void> {
    this.healNetwork();
    for (const server of this.superNodes) {
      server.release();
      server.resume();
      server.volume.syncMs = { min: 0.05, max: 2 };
      server.volume.failsNext = false;
    }
    await this.world.sleep(1000);
    const { outdated } = await this.until("all nodes are up", async () => {
      const [superNodes, status] = [await this.client.superNodes.list(), await this.client.status()];
      return (status.outdated ?? [...superNodes, ...status.nodes].every(({ state }) => state === "up")) && status;
    });
    assert(!outdated, "the SuperNodes have lost a change that a DataNode knows");
  }

  /** Reads the newest events, none of which may ever change. @returns their messages */
  async readEvents(): Promise<readonly string[]> {
    const { events } = await this.client.events({ limit: 1000 });
    for (const { id, message } of events) this.ledger.expectUnchanged(`event id ${id}`, message);
    return events.map(({ message }) => message);
  }

  /** Heals the cluster, which must then work, have lost nothing, and have the same state on all SuperNodes. */
  async finish(): Promise<void> {
    if (this.ledger.violations.length > 0) return;
    await this.heal();
    await this.createBucket();
    await this.ledger.verify(this.client);
    await this.readEvents();
    const members = (await this.client.superNodes.list()).map(({ address }) => address);
    const servers = this.superNodes.filter((server) => members.includes(superNodeAddress(server)));
    await this.until(
      "all SuperNodes hold the same state",
      () => new Set(servers.map(controlStateOf)).size === 1,
      10_000,
    );
  }

  /** Polls a condition until it returns a result. A condition that rejects counts as not yet true. */
  async until<T>(
    description: string,
    condition: () => T | false | undefined | Promise<T | false>,
    withinMs = healTimeoutMs,
  ) {
    for (const endMs = this.world.nowMs + withinMs; this.world.nowMs < endMs; await this.world.sleep(110)) {
      const result = await Promise.resolve(condition()).catch(() => undefined);
      if (result) return result;
    }
    throw new Error(`timed out waiting until ${description}`);
  }

  get #adminConnection() {
    assert(this.#admin !== undefined, "the cluster has been started");
    return this.#admin;
  }
}

/** A SuperNode's replicated rows as text. The table "voter" is left out: it holds the node's own id and ballots. */
function controlStateOf({ volume }: Server): string {
  const rows = [...volume.tables].flatMap(([name, table]) =>
    Array.from({ length: name === "voter" ? 0 : table.size }, (_, index) => {
      const key = table.keyAt(index) ?? "";
      return `${name}/${key}=${table.get(Buffer.from(key, "latin1"))?.toString("latin1")}`;
    }),
  );
  return rows.sort().join();
}
