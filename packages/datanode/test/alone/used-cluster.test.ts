import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { QuorumError, type QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

const generations = 2;
const partitions = isSoak ? 1_024 : 16;
const filesPerGeneration = 1.5 * partitions;

let cluster: Cluster;

// Deletes and collects files in every partition, several times over.
beforeAll(async () => {
  cluster = await startCluster({
    nodes: 3,
    superNode: { partitions },
    dataNode: { tombstoneGraceMs: 300, compareEveryMs: 1_000 },
  });
  const client = await cluster.client();
  for (let generation = 0; generation < generations; generation += 1) {
    await eachOf(filesPerGeneration, async (index) => {
      await client.put(`files/${generation}-${index}`, "x");
      await client.delete(`files/${generation}-${index}`);
    });
    await cluster.waitUntil("the deleted files are collected", () => isCollected(client, generation));
  }
}, 240_000);

afterAll(() => cluster.close());

/** Asks the replicas. Their load reports may be older than the writes, and floors would then rise during the test. */
async function isCollected(client: QuorumFs, generation: number): Promise<boolean> {
  for (let index = 0; index < filesPerGeneration; index += 1) {
    const { votes } = await client.explain(`files/${generation}-${index}`);
    if (votes.some(({ copy }) => !copy || copy.version !== undefined)) return false;
  }
  return true;
}

async function eachOf(count: number, action: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await action(next++);
  };
  await Promise.all(Array.from({ length: 32 }, work));
}

/** The operation's error, or `ok`. */
async function codeOf(operation: Promise<unknown>): Promise<string> {
  try {
    await operation;
    return "ok";
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    return `${code}: ${message}`;
  }
}

describe("a cluster with a history of deletes", () => {
  test("no outcome is unknown for new files while nodes die one after another", async () => {
    const client = await cluster.client();
    // A client learns a node's floors with its first answer. Replicas' floors may differ, and a write that began below
    // one of them is rightly unknown once that node has restarted and no longer knows which files it has erased.
    await eachOf(128, (index) => client.put(`files/first-${index}`, "x"));
    const codes = new Map<string, number>();
    let isOver = false;
    let index = 0;
    const work = async (): Promise<void> => {
      while (!isOver) {
        // At its deadline, a write is rightly unknown. A busy machine must not bring that about.
        const code = await codeOf(client.put(`files/new-${index++}`, "x", { timeoutMs: 100_000 }));
        codes.set(code, (codes.get(code) ?? 0) + 1);
      }
    };
    const workers = Array.from({ length: 32 }, work);
    for (const node of [1, 2, 3, 1, 2, 3]) {
      await cluster.kill(node);
      await cluster.restart(node);
      await cluster.waitUntil(`node ${node} is up again`, async () =>
        (await client.nodes()).every(({ state }) => state === "up"),
      );
    }
    isOver = true;
    await Promise.all(workers);
    expect([...codes.keys()]).toEqual(["ok"]);
  });
});
