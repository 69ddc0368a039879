import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { pacedWorker } from "./paced-worker.js";

const files = 20;
const moveTimeoutMs = 60_000;

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

const text = async (name: string): Promise<string> => new TextDecoder().decode((await client.get(name)).content);
const nodeIdOf = (id: number): number => cluster.nodes.find((node) => node.id === id)?.nodeId ?? 0;
const setAside = (id: number): readonly string[] =>
  readdirSync(cluster.nodes[id - 1]?.dataDir ?? "").filter((name) => name.startsWith("set-aside-"));

async function fill(directory: string): Promise<void> {
  await Promise.all(Array.from({ length: files }, (_, index) => client.put(`files/${directory}/${index}`, `${index}`)));
}

async function checkAll(directory: string): Promise<void> {
  for (let index = 0; index < files; index += 1) expect(await text(`files/${directory}/${index}`)).toBe(`${index}`);
}

async function replaceNode(old: number, replacement: number): Promise<void> {
  await cluster.waitUntil("the old node is down", async () =>
    (await client.nodes()).some(({ id, state }) => id === old && state === "down"),
  );
  await client.layout.replace(old, replacement, { lost: true });
  const states: string[] = [];
  const signal = AbortSignal.timeout(moveTimeoutMs);
  for await (const { state } of client.layout.watch({ signal })) states.push(state);
  expect(states.at(-1)).toBe("done");
  expect((await client.nodes()).map(({ id }) => id)).not.toContain(old);
}

describe("while clients write to three DataNodes", () => {
  test("a node whose disk is lost is replaced by a new node", async () => {
    await fill("first");
    const workers = pacedWorker(client);
    await cluster.replaceDisk(2, "empty");
    expect(nodeIdOf(2)).toBe(4);
    expect(setAside(2)).toEqual([]);
    await replaceNode(2, 4);
    await workers.stop();
    expect(workers.failures).toEqual([]);
    await cluster.kill(1);
    // The quorum now needs the new node's votes.
    await checkAll("first");
    await cluster.restart(1);
    await cluster.ready();
  });

  test("a node whose disk is rolled back sets it aside without voting, and rejoins under a new id", async () => {
    const snapshot = await cluster.snapshotDisk(3);
    await cluster.ready();
    await fill("second");
    const workers = pacedWorker(client);
    await cluster.replaceDisk(3, { snapshot });
    expect(nodeIdOf(3)).toBe(5);
    expect(setAside(3)).toEqual(["set-aside-1"]);
    expect(existsSync(join(cluster.nodes[2]?.dataDir ?? "", "set-aside-1", "data.mdb"))).toBe(true);
    const { replicas } = await client.put("files/votes", "x");
    expect(replicas).not.toContain(5);
    await replaceNode(3, 5);
    await workers.stop();
    expect(workers.failures).toEqual([]);
    await cluster.kill(1);
    await checkAll("first");
    await checkAll("second");
    await cluster.restart(1);
    await cluster.ready();
  });

  test("a node keeps its rolled-back disk until the other nodes have all the data", async () => {
    const snapshot = await cluster.snapshotDisk(2);
    await cluster.ready();
    await fill("third");
    await cluster.kill(1);
    await cluster.waitUntil("node 1 is no longer up", async () =>
      (await client.nodes()).some(({ id, state }) => id === 1 && state !== "up"),
    );
    const replaced = cluster.replaceDisk(2, { snapshot });
    await cluster.waitUntil("the old copy has been refused", async () => {
      const { events } = await client.events({ kinds: ["node.refused"], node: 4 });
      return events.length > 0;
    });
    expect(setAside(2)).toEqual([]);
    await cluster.restart(1);
    await replaced;
    expect(nodeIdOf(2)).toBe(6);
    expect(setAside(2)).toEqual(["set-aside-1"]);
    await checkAll("third");
  });

  test("a removed node exits on its own, and its store cannot rejoin", async () => {
    const id = nodeIdOf(2);
    // Without a fourth node, the removal would be refused once this one has replaced its predecessor.
    await cluster.addNode();
    await cluster.ready();
    await client.layout.remove(id);
    await cluster.waitUntil("the node has exited", () => !cluster.nodes[1]?.running);
    expect(cluster.nodes[1]?.failure).toBeUndefined();
    await cluster.restart(2);
    expect(nodeIdOf(2)).toBe(id + 2);
    expect(setAside(2)).toEqual(["set-aside-1", "set-aside-2"]);
  });
});
