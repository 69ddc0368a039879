/**
 * Tests a DataNode whose messages take seconds, although the SuperNode considers it healthy. The tests count the
 * operations that waited for it instead of timing the others, since these delays far exceed what a slow machine adds.
 * The SDK's slow-nodes.test.ts covers late responses, and the return to a node that has recovered.
 */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { countOver, timedLoad } from "./timed-load.js";

const files = 60;
const inFlight = 8;
// After a slow answer, a client waits up to about 3 s for that node. The delay must be clearly longer than that.
const delayMs = 5_000;

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 64 } });
  await useNewClient();
});

/** The client must know the files, since only then can it always tell whether its own write took effect. */
async function useNewClient(): Promise<void> {
  client = await cluster.client();
  await timedLoad({ client, operations: files, files, inFlight, writeEvery: 1 });
}

/** Waits for delayed messages to arrive, and drops the client's memory of slow answers in earlier tests. */
beforeEach(async () => {
  await cluster.waitUntil(
    "all nodes vote without delay",
    async () => {
      const { readsMs, writesMs } = await timedLoad({ client, operations: files, files, inFlight, writeEvery: 2 });
      const voted = new Set<number>();
      for (let round = 0; round < 12; round += 1) {
        for (const node of (await client.put(`files/settled-${round}`, "x")).acknowledged) voted.add(node);
      }
      return voted.size === 3 && countOver([...readsMs, ...writesMs], delayMs / 2) === 0;
    },
    30_000,
  );
  await client.close();
  await useNewClient();
});

afterEach(() => cluster.heal());

afterAll(() => cluster.close());

function delay(slow: number, others: readonly (number | "client")[]): void {
  cluster.delayMessages({ from: slow, to: others, delayMs });
  cluster.delayMessages({ from: others, to: slow, delayMs });
}

const stateOf = async (id: number) => (await client.nodes()).find((node) => node.id === id)?.state;

describe("a DataNode that takes seconds to answer", () => {
  test("reads and writes continue without it", async () => {
    delay(1, [2, 3, "client"]);
    const { readsMs, writesMs } = await timedLoad({ client, operations: 240, files, inFlight, writeEvery: 3 });
    expect(await stateOf(1)).toBe("up");
    expect(countOver(readsMs, delayMs)).toBe(0);
    // At most the writes in flight when the delay began, plus one probe for recovery.
    expect(countOver(writesMs, delayMs)).toBeLessThanOrEqual(2);
  });
});

describe("only some of a DataNode's messages are delayed", () => {
  test("operations on other nodes do not wait for the slow node's votes", async () => {
    delay(1, [2, 3]);
    const { readsMs, writesMs } = await timedLoad({ client, operations: 240, files, inFlight, writeEvery: 3 });
    expect(countOver(readsMs, delayMs)).toBe(0);
    expect(countOver(writesMs, delayMs)).toBeLessThanOrEqual(2);
  });

  test("a client that only writes also learns to avoid the slow node", async () => {
    delay(1, [2, 3]);
    const { writesMs } = await timedLoad({ client, operations: 240, files, inFlight, writeEvery: 1 });
    expect(countOver(writesMs, delayMs)).toBeLessThanOrEqual(2);
    // After each timeout, the client avoids the node for twice as long.
    expect(countOver(writesMs, 650)).toBeLessThanOrEqual(4 * inFlight);
  });
});
