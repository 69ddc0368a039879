/** A simulated cluster whose machines stand in racks, with what an operator or a power failure can do to them. */
import type { QuorumFs } from "@quorumfs/client";
import { assert, assignmentsOf } from "@quorumfs/core";
import type { DataNode } from "@quorumfs/datanode";
import type { Partition } from "@quorumfs/proto";
import type { SuperNode } from "@quorumfs/supernode";
import { untilInSync } from "../check/in-sync.js";
import { LayoutWatch } from "../check/layout-watch.js";
import { SimulatedCluster } from "../cluster/simulated-cluster.js";
import type { SimulatedServer } from "../cluster/simulated-server.js";
import type { Volume } from "../storage/volume.js";
import type { World } from "../world/world.js";

export interface FleetShape {
  readonly machines: number;
  /** At least three: the first machine of each of the first three runs a SuperNode. */
  readonly racks: number;
  readonly replicas: number;
  readonly partitions: number;
}

export interface FleetMachine {
  readonly rack: number;
  readonly dataNode: SimulatedServer<DataNode>;
  readonly superNode: SimulatedServer<SuperNode> | undefined;
}

/** Far longer than any wait of a healthy run. */
const waitMsMax = 120_000;

export class Fleet {
  readonly cluster: SimulatedCluster;
  readonly layouts = new LayoutWatch();
  readonly machines: FleetMachine[] = [];
  readonly #shape: FleetShape;
  /** A machine stays in here until the cluster is in sync again after its return. */
  readonly #away = new Set<FleetMachine>();
  #admin: QuorumFs | undefined;

  constructor(world: World, shape: FleetShape) {
    const { machines, racks, replicas, partitions } = shape;
    this.#shape = shape;
    const superNode = { replicas, partitions, initialNodes: machines };
    const cluster = new SimulatedCluster({ world, nodes: 0, superNode, dataNode: {} });
    this.cluster = cluster;
    const join = cluster.endpoints;
    for (const { machine } of [cluster.addSuperNode(), cluster.addSuperNode()]) cluster.flags.set(machine, { join });
    for (let index = 0; index < machines; index += 1) this.#add(index % racks, cluster.superNodes[index]);
  }

  get admin(): QuorumFs {
    assert(this.#admin !== undefined, "the fleet has been started");
    return this.#admin;
  }

  get racks(): readonly (readonly FleetMachine[])[] {
    return Array.from({ length: this.#shape.racks }, (_, index) => this.machines.filter(({ rack }) => rack === index));
  }

  /** As last published. */
  get partitions(): readonly Partition[] {
    return assignmentsOf(this.layouts.cluster?.layout);
  }

  /** The disks of the DataNodes that are not away, by id. */
  get running(): ReadonlyMap<number, Volume> {
    const present = this.machines.filter((machine) => !this.#away.has(machine));
    return new Map(present.map((machine) => [idOf(machine), machine.dataNode.volume]));
  }

  async start(): Promise<void> {
    await this.cluster.start();
    for (const superNode of this.cluster.superNodes.slice(1)) await superNode.start();
    this.#admin = (await this.cluster.connect()).client;
  }

  /** Starts an empty machine in each of these racks. Its disk is slow, so that a move to it takes seconds. */
  async add(racks: readonly number[]): Promise<readonly FleetMachine[]> {
    const added = racks.map((rack) => this.#add(rack, undefined));
    for (const machine of added) this.#away.add(machine);
    await this.turnOn(added);
    for (const { dataNode } of added) dataNode.volume.syncMs = { min: 20, max: 200 };
    return added;
  }

  cutPower(machines: readonly FleetMachine[]): void {
    for (const server of this.#leave(machines)) server.kill("power");
  }

  async shutDown(machines: readonly FleetMachine[]): Promise<void> {
    await Promise.all(this.#leave(machines).map((server) => server.stop()));
  }

  /** Resolves when the cluster is in sync, and has finished its layout change. */
  async turnOn(machines: readonly FleetMachine[]): Promise<void> {
    await Promise.all(machines.flatMap(serversOf).map((server) => server.start()));
    await this.untilInSync();
    for (const machine of machines) this.#away.delete(machine);
  }

  untilInSync(): Promise<void> {
    const idsInUse = () => this.machines.map(idOf);
    return untilInSync({ world: this.cluster.world, admin: this.admin, withinMs: waitMsMax, idsInUse });
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this.cluster;
    for (const endMs = world.nowMs + waitMsMax; !(await holds()); await world.sleep(50))
      if (world.nowMs > endMs) throw new Error(`waited in vain until ${what}`);
  }

  #leave(machines: readonly FleetMachine[]) {
    for (const machine of machines) this.#away.add(machine);
    return machines.flatMap(serversOf);
  }

  #add(rack: number, superNode: FleetMachine["superNode"]): FleetMachine {
    const machine = { rack, dataNode: this.cluster.addDataNode({ zone: `rack${rack + 1}` }), superNode };
    this.machines.push(machine);
    return machine;
  }
}

export function idOf({ dataNode: { latest } }: FleetMachine): number {
  assert(latest !== undefined, "the machine has joined");
  return latest.nodeId;
}

function serversOf({ dataNode, superNode }: FleetMachine) {
  return superNode ? [dataNode, superNode] : [dataNode];
}
