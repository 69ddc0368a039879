import { afterEach, expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { Jobs } from "../../../src/jobs/jobs.js";
import { ChunkDebts } from "../../../src/maintain/reconcile/chunk-debts.js";
import { clusterOf } from "../../serve/large-files/fixture.js";
import { keyOf, range, TestStore } from "../../store/chunks/fixture.js";

let node: TestStore;
let debts: ChunkDebts;
afterEach(async () => {
  await debts.close();
  await node.store.close();
});

/** Node 1 owes `count` chunks. Node 2 has them all, and node 3 those with an even index. */
async function owe(count: number, restore: (index: number) => void) {
  node = await TestStore.open();
  const calls = { finds: 0, reads: 0 };
  const has = (holder: number, index: number) => holder === 2 || (holder === 3 && index % 2 === 0);
  const find = async (holder, chunks) => {
    calls.finds += 1;
    return {
      pieces: chunks.flatMap(({ index }, chunk) =>
        has(holder, index) ? [{ node: holder, chunk, size: 1, crc32c: 1, kept: true }] : [],
      ),
    };
  };
  debts = new ChunkDebts({
    self: { id: 1 },
    store: clusterOf(3),
    chunks: node.store,
    large: {
      pieces: { find },
      ownerWalks: { check: async () => (calls.reads += 1) && [range(1, 0, count)] },
      fetch: { restore: async ({ index }) => restore(index) },
    },
    clock: node.clock,
    log: silentLog,
    jobs: new Jobs({ clock: node.clock, log: silentLog }),
  });
  debts.start();
  await node.store.owed.owe(Array.from({ length: count }, (_, index) => keyOf(1, index)));
  return calls;
}

test.each([10, 600])("of %d owed chunks, those with one copy are fetched first, in batches", async (count) => {
  const fetched: number[] = [];
  const calls = await owe(count, (index) => fetched.push(index));
  await node.clock.advance(1000);
  expect(fetched.map((index) => index % 2).join("")).toBe("1".repeat(count / 2) + "0".repeat(count / 2));
  expect(node.store.owed.count("owed")).toBe(0);
  expect(calls.finds + calls.reads).toBeLessThanOrEqual(20);
});

test("a chunk that cannot be fetched stays owed, says why, and does not hold up the others", async () => {
  let isFailing = true;
  await owe(3, (index) => {
    if (isFailing && index === 1) throw new QuorumError({ code: "unavailable", message: "no answer" });
  });
  await node.clock.advance(30_000);
  expect(node.missing).toEqual([keyOf(1, 1)]);
  expect(debts.obstacle).toBe("cannot fetch a chunk: no answer");
  isFailing = false;
  await node.clock.advance(10_000);
  expect(node.missing).toEqual([]);
  expect(debts.obstacle).toBe("");
});
