/** Whether a simulated DataNode with default settings collects tombstones as fast as a client makes them. */
import { Semaphore } from "@quorumfs/core";
import { SimulatedCluster } from "../system/cluster/simulated-cluster.js";
import { World } from "../system/world/world.js";
import type { Cost } from "./cost.js";

const deletesPerSecond = 2000;
/** Longer than the grace period and the pause between two passes. */
const patienceMs = 1_000_000;

export const tombstoneCosts: readonly Cost[] = [
  {
    name: "history: time to collect 10,000 tombstones against time to make them",
    basis: "virtual time, simulator",
    goal: 1,
    measure: () => collectionAgainstDeletion(10_000),
  },
];

/** The time during which tombstones are being collected, divided by the time that their deletes took. */
export function collectionAgainstDeletion(files: number): Promise<number> {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({ world, nodes: 1, superNode: { replicas: 1, initialNodes: 1 }, dataNode: {} });
  const scenario = async () => {
    await cluster.start();
    const { client } = await cluster.connect();
    await client.buckets.create("box");
    const names = Array.from({ length: files }, (_, index) => `box/${index}`);
    const slots = new Semaphore({ unitsMax: 64 });
    await Promise.all(names.map((name) => slots.run(() => client.put(name, "x"))));
    const startedAtMs = world.nowMs;
    await Promise.all(
      names.map(async (name, index) => {
        await world.sleep((1000 * index) / deletesPerSecond);
        await slots.run(() => client.delete(name));
      }),
    );
    const deletionMs = world.nowMs - startedAtMs;
    await client.close();
    const records = () => cluster.dataNodes[0]?.volume.rows("records").size;
    const stepMs = 50;
    let collectionMs = 0;
    for (let left = records(); left !== 0; left = records()) {
      if (world.nowMs - startedAtMs > patienceMs) return Infinity;
      await world.sleep(stepMs);
      if (records() !== left) collectionMs += stepMs;
    }
    return collectionMs / deletionMs;
  };
  return world.run(scenario());
}
