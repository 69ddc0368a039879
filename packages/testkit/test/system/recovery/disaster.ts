/** A simulated cluster, with the steps that the recovery scenarios share. */
import assert from "node:assert/strict";
import { untilInSync } from "../../../src/system/check/in-sync.js";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

/** Runs a scenario in virtual time. The scenario fails by throwing. */
export function play(
  { seed = 1, nodes, replicas, partitions = 8, dataNode = {}, superNode: more = {}, mayRest = false },
  story,
): Promise<void> {
  const world = new World({ seed });
  const superNode = { replicas, partitions, initialNodes: nodes, ...more };
  const disaster = new Disaster(new SimulatedCluster({ world, nodes: 0, superNode, dataNode, mayRest }));
  return world.run(disaster.start(nodes).then(() => story(disaster)));
}

/** A content that is stored in chunks, one for each part. */
export function large(label: string): Buffer {
  return Buffer.alloc(132_000, `${label};`);
}

export async function all(items) {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

export class Disaster {
  readonly cluster: SimulatedCluster;
  readonly world: World;
  fs;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    this.world = cluster.world;
  }

  async start(nodes: number): Promise<void> {
    await this.cluster.superNode.start();
    await this.add(nodes);
    await this.connect();
  }

  async connect(): Promise<void> {
    await this.fs?.close();
    ({ client: this.fs } = await this.cluster.connect());
  }

  /** Adds nodes one at a time, so that the n-th node gets the id n. */
  async add(nodes: number): Promise<void> {
    for (let added = 0; added < nodes; added += 1) await this.cluster.addDataNode().start();
  }

  node(id: number) {
    return this.cluster.dataNodes[id - 1];
  }

  async kill(...ids: number[]): Promise<void> {
    for (const id of ids) this.node(id).kill("killed");
    await this.world.sleep(4000);
  }

  async restart(...ids: number[]): Promise<void> {
    for (const id of ids) void this.node(id).start();
    await this.world.sleep(2000);
  }

  /** @returns a function that heals the links between these servers */
  separate(...servers): () => void {
    const { links } = this.cluster.network;
    const pairs = servers.flatMap((one) => servers.filter((other) => other !== one).map((other) => [one, other]));
    for (const [from, to] of pairs) links.block(from.machine, to.machine);
    return () => pairs.forEach(([from, to]) => links.heal(from.machine, to.machine));
  }

  /** Makes these nodes answer a method with an internal error. @returns a function that ends that */
  breakMethod(method: string, ...ids: number[]): () => void {
    const { network } = this.cluster;
    network.hasBug = (machine, path) =>
      path.endsWith(`/${method}`) && ids.some((id) => this.node(id).machine === machine);
    return () => (network.hasBug = () => false);
  }

  async recover(...lost: number[]) {
    const plan = await this.fs.recovery.plan(lost);
    await this.fs.recovery.start(plan);
    return plan;
  }

  untilInSync(): Promise<void> {
    const idsInUse = () => this.cluster.dataNodes.map(({ latest }) => latest.nodeId);
    return untilInSync({ world: this.world, admin: this.fs, withinMs: 60_000, idsInUse });
  }

  async untilLayoutSettled(): Promise<void> {
    for (let waitedMs = 0; ; waitedMs += 500) {
      const { change } = await this.fs.layout.show();
      if (!change) return;
      assert(waitedMs < 60_000, `the layout change is stuck: ${change.obstacles.join("; ")}`);
      await this.world.sleep(500);
    }
  }

  /** The content as text, or the error code. */
  async read(name: string, options = {}): Promise<string> {
    try {
      return Buffer.from((await this.fs.get(name, { timeoutMs: 3000, ...options })).content).toString();
    } catch (error) {
      return error.code;
    }
  }

  /** The recovery report: the kind of loss for each file name. */
  async report(): Promise<Record<string, string>> {
    const losses = await all(this.fs.recovery.report());
    return Object.fromEntries(
      losses.map(({ name, versionId, kind }) => [versionId ? `${name}@${versionId}` : name, kind]),
    );
  }
}
