/** What it costs to restart a DataNode, and to let it catch up: three simulated nodes on a generated store. */
import type { QuorumFs } from "@quorumfs/client";
import { assert, bucketId, partitionCount } from "@quorumfs/core";
import { SimulatedCluster } from "../system/cluster/simulated-cluster.js";
import { GeneratedRows } from "../system/storage/generated-rows.js";
import { Rows } from "../system/storage/rows.js";
import { World } from "../system/world/world.js";
import { generatePhotos, photoBytes } from "./generated-photos.js";

const pollMs = 100;
/** The count goes on for this long after the node is in sync, so that it includes scans that are only put off. */
const afterwardsMs = 15_000;
const accessesPerSample = 16_384;

/** The comparison of the older subdirectories goes on at a fixed pace, so it would only dilute the count. */
const pacedSources = new Set(["files", "chunk-places"]);

export interface RestartCost {
  /** Rows that all nodes read or wrote, and file names that they listed. */
  readonly accesses: number;
  /** The most memory that was in use beyond that before the start, without the content of files. */
  readonly heldBytes: number;
}

export interface RestartOptions {
  readonly chunks: number;
  readonly missedFiles: number;
  readonly partitions?: number;
  /** The memory that this process uses, without garbage. */
  readonly heldBytes?: () => number;
}

export function measureRestarts(options: RestartOptions): Promise<Record<"start" | "catchUp", RestartCost>> {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({
    world,
    nodes: 3,
    superNode: { replicas: 3, partitions: options.partitions ?? partitionCount },
    dataNode: {},
  });
  const scenario = async () => {
    await cluster.start();
    const { client } = await cluster.connect();
    await fill(cluster, client, options);
    const restart = async (missedFiles: number) => {
      await cluster.dataNodes[2]?.stop();
      const content = new Uint8Array(photoBytes);
      for (let file = 0; file < missedFiles; file += 1) await client.put(`box/missed/${file}`, content);
      await world.sleep(afterwardsMs);
      return await measureStart(cluster, client, options);
    };
    const costs = { start: await restart(0), catchUp: await restart(options.missedFiles) };
    const { nodes } = await client.status();
    const isComplete = nodes.every(({ load }) => load?.chunks === options.chunks + options.missedFiles);
    assert(isComplete, "a node that is in sync has all chunks");
    await client.close();
    return costs;
  };
  return world.run(scenario());
}

/** Only the first node counts the generated rows. The others get its totals and digests. */
async function fill(
  cluster: SimulatedCluster,
  client: QuorumFs,
  { chunks, partitions }: RestartOptions,
): Promise<void> {
  const { world, dataNodes } = cluster;
  const [first, ...others] = dataNodes;
  assert(first !== undefined, "the cluster has nodes");
  const { tables, subdirectories } = generatePhotos(
    bucketId((await client.buckets.create("box")).id),
    chunks,
    partitions,
  );
  await untilInSync(cluster, client);
  // Digests count only in the run after the one that stored them, so all nodes must start equally often.
  for (const node of dataNodes) await node.stop();
  await Promise.all(others.map((node) => node.start()));
  await world.sleep(2000);
  for (const node of others) await node.stop();
  for (const { volume } of dataNodes) {
    for (const [name, table] of tables) volume.tables.set(name, new GeneratedRows(table, new Rows()));
    volume.generatedSubdirectories = subdirectories;
    volume.published = subdirectories.size;
  }
  const summaries = ["chunk-summary", "digests"];
  for (const name of summaries) first.volume.tables.delete(name);
  await first.start();
  while (summaries.some((name) => first.volume.rows(name).size === 0)) await world.sleep(pollMs);
  await first.stop();
  for (const { volume } of others)
    for (const name of summaries) volume.tables.set(name, first.volume.rows(name).clone());
  await Promise.all(dataNodes.map((node) => node.start()));
  await untilInSync(cluster, client);
}

async function measureStart(
  cluster: SimulatedCluster,
  client: QuorumFs,
  { heldBytes: sample = () => 0 }: RestartOptions,
): Promise<RestartCost> {
  const node = cluster.dataNodes[2];
  assert(node !== undefined, "the cluster has three nodes");
  // The previous run stays referenced, so that its memory does not offset the new one's.
  const previousRun = node.latest;
  const held = () => sample() - node.volume.usedBytes();
  const bytesBefore = held();
  const cost = { accesses: 0, heldBytes: 0 };
  const note = () => (cost.heldBytes = Math.max(cost.heldBytes, held() - bytesBefore));
  let isServing = false;
  for (const { volume } of cluster.dataNodes) {
    volume.onAccess = (source) => {
      if (pacedSources.has(source) && (isServing || volume !== node.volume)) return;
      cost.accesses += 1;
      if (cost.accesses % accessesPerSample === 0) note();
    };
  }
  await node.start();
  isServing = true;
  await untilInSync(cluster, client);
  await cluster.world.sleep(afterwardsMs);
  note();
  for (const { volume } of cluster.dataNodes) volume.onAccess = undefined;
  assert(node.latest !== previousRun, "the node has started");
  return cost;
}

async function untilInSync({ world }: SimulatedCluster, client: QuorumFs): Promise<void> {
  // The SuperNode reports the load of the previous run until the first heartbeat.
  do await world.sleep(1000);
  while (!(await client.nodes()).every(({ state, load }) => state === "up" && load?.sync?.state === "in_sync"));
}
