/** A cluster for tests, and what can be done to it; the SDK's `layout` goes along, since it needs nodes that come and go. */
import { readdirSync } from "node:fs";
import { connect, type LayoutChange, type NodeChange, type QuorumFs } from "@quorumfs/client";
import { type LocalCluster, startCluster } from "@quorumfs/local-cluster";
import { client } from "./client.js";
import { failureOf, kindOf, type Notes } from "./notes.js";

const patience = { timeoutMs: 30_000, signal: new AbortController().signal };

export async function localCluster(): Promise<Notes> {
  await using cluster = await startCluster({
    ...{ nodes: 3, replicas: 3, seed: 7, zones: ["a", "b", "c"], timeoutMs: 60_000 },
    console: { token: "a-long-enough-token" },
    // Few partitions move fast.
    ...{ superNode: { partitions: 16 }, dataNode: { capacityBytes: 2 ** 30 } },
  });
  return {
    start: {
      ...{ seed: cluster.seed, endpoints: cluster.endpoints.length, console: cluster.consoleUrl !== undefined },
      ...{ node: kindOf(cluster.nodes[0]), dataDir: readdirSync(cluster.dataDir).length > 3 },
      isSameConsole: (await cluster.openConsole()) === cluster.consoleUrl,
    },
    client: await client(cluster.endpoints),
    ...{ layout: await layout(cluster), faults: await faults(cluster), disks: await disks(cluster) },
    refused: await failureOf(() => startCluster({ nodes: 0, dataDir: "none", initiallyStopped: [1] })),
  };
}

async function layout(cluster: LocalCluster): Promise<Notes> {
  await using files = await connect({ endpoints: cluster.endpoints, login: false, timeoutMs: 60_000 });
  const { layout } = files;
  const four = await cluster.addNode({ zone: "d", capacityBytes: 2 ** 30 });
  const plan = await layout.plan([], patience);
  const applied = await layout.apply([], { baseLayout: plan.baseLayout, ...patience });
  const steps = await ended(files);
  const drained = await change(files, () => layout.drain(4, patience));
  const drain: readonly NodeChange[] = [{ node: 4, role: "active" }];
  const planned = await layout.plan(drain);
  await layout.activate(4, patience);
  const stopped = await layout.stop(patience);
  await ended(files);
  await change(files, () => layout.apply());
  await cluster.addNode();
  const replaced = await change(files, () => layout.replace(4, 5, { lost: false, ...patience }));
  const removed = await change(files, () => layout.remove(5, patience));
  await cluster.kill(4);
  await cluster.kill(5);
  const shown = await layout.show(patience);
  const [newest] = await layout.history(patience);
  return {
    ...{
      node: four.nodeId,
      plan: kindOf({ ...plan, warnings: [] }),
      moves: plan.moves.length,
      applied: kindOf(applied && { ...applied, remainingMs: undefined }),
    },
    ...{ steps: steps.at(-1)?.state ?? "done", drained, planned: planned.moves.length > 0, replaced, removed },
    stopped: stopped === undefined || ["stopping", "stopped", "done"].includes(stopped.state),
    show: { kind: kindOf({ ...shown, change: undefined }), nodes: shown.shares.map(({ node }) => node) },
    history: newest && kindOf({ ...newest, remainingMs: undefined, obstacles: [] }),
    partitions: (await layout.partitions(patience)).length,
    refused: [
      (await failureOf(() => layout.drain(99))) !== "none",
      (await failureOf(() => layout.remove(1, { lost: true }))) !== "none",
      await failureOf(() => layout.apply([{ node: 1, role: "draining" }], { baseLayout: 1 })),
    ],
  };
}

/** @returns in which state the change ended */
async function change(files: QuorumFs, begin: () => Promise<LayoutChange | undefined>): Promise<string> {
  const begun = await begin();
  await ended(files);
  const history = await files.layout.history();
  return history.find(({ id }) => id === begun?.id)?.state ?? "none";
}

async function ended({ layout }: QuorumFs): Promise<readonly LayoutChange[]> {
  const steps: LayoutChange[] = [];
  for await (const step of layout.watch(patience)) steps.push(step);
  return steps;
}

async function faults(cluster: LocalCluster): Promise<Notes> {
  const files = await cluster.client({ timeoutMs: 10_000 });
  await cluster.kill(2);
  const withoutOne = (await files.put("files/faults", "1", patience)).acknowledged.includes(2);
  await cluster.restart(2);
  await cluster.stop("supernode");
  const withoutSuperNode = (await files.get("files/faults", patience)).file.size;
  await cluster.restart("supernode");
  await cluster.ready(30_000);
  const cut = cluster.partition(["client"], [1], { oneWay: true });
  const lost = cluster.dropMessages({ from: "client", to: 2, fraction: 0.1 });
  const late = cluster.delayMessages({ from: 3, to: "client", delayMs: 5, jitterMs: 1 });
  const behindFaults = (await files.put("files/faults", "22", patience)).file.size;
  for (const fault of [cut, lost, late]) fault.end();
  cluster.heal();
  await cluster.waitUntil(
    "the file has three copies",
    async () => (await cluster.replicaCount("files/faults")) === 3,
    30_000,
  );
  return { ...{ withoutOne, withoutSuperNode, behindFaults }, hits: typeof (cut.hits + lost.hits + late.hits) };
}

async function disks(cluster: LocalCluster): Promise<Notes> {
  const snapshot = await cluster.snapshotDisk(3);
  const hasRecords = readdirSync(snapshot.directory).includes("records");
  await cluster.replaceDisk(3, "empty");
  await cluster.ready(30_000);
  const node = cluster.nodes.find(({ id }) => id === 3);
  return {
    hasRecords,
    running: node?.running,
    isAnotherNode: node?.nodeId !== 3,
    failure: node?.failure?.code ?? "none",
  };
}
