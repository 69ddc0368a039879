import { afterEach, expect, test } from "@jest/globals";
import { pause, QuorumError, silentLog } from "@quorumfs/core";
import { Jobs } from "../../../src/jobs/jobs.js";
import { Reconciler } from "../../../src/maintain/reconcile/reconciler.js";
import { clusterOf } from "../../serve/large-files/fixture.js";
import { keyOf, range, TestStore } from "../../store/chunks/fixture.js";

let node: TestStore;
let reconciler: Reconciler;
let jobs: Jobs;
afterEach(async () => {
  await jobs.close();
  await node.store.close();
});

/** Node 1 owes `count` chunks. Node 2 has them all, and node 3 those with an even index. */
async function owe(count: number, restore: (index: number) => void) {
  node = await TestStore.open();
  await node.store.owed.owe(
    Array.from({ length: count }, (_, index) => keyOf(1, index)),
    "missing",
  );
  return start(count, restore);
}

function start(count: number, restore: (index: number) => void, { findMs = 0 } = {}) {
  const calls = { finds: 0, reads: 0 };
  const has = (holder: number, index: number) => holder === 2 || (holder === 3 && index % 2 === 0);
  const find = async (holder, chunks, { signal }) => {
    calls.finds += 1;
    if (findMs > 0) await pause(node.clock, findMs, signal);
    return {
      revision: 1,
      pieces: chunks.flatMap(({ index }, chunk) =>
        has(holder, index) ? [{ node: holder, chunk, size: 1, crc32c: 1, kept: true }] : [],
      ),
    };
  };
  jobs = new Jobs({ clock: node.clock, log: silentLog });
  reconciler = new Reconciler({
    self: { id: 1 },
    store: clusterOf(3),
    chunks: node.store,
    pieces: { find },
    ownerWalks: { check: async () => (calls.reads += 1) && [range(1, 0, count)] },
    assembler: { restore: async ({ index }) => restore(index) },
    clock: node.clock,
    log: silentLog,
    jobs,
  });
  jobs.start();
  return calls;
}

/** A batch takes more turns of the event loop than one step of the clock allows for. */
async function pass(ms: number): Promise<void> {
  for (let step = 0; step < 20; step += 1) await node.clock.advance(ms / 20);
}

test.each([10, 600])("of %d owed chunks, those with one copy are fetched first, in batches", async (count) => {
  const fetched: number[] = [];
  const calls = await owe(count, (index) => fetched.push(index));
  await pass(1000);
  expect(fetched.map((index) => index % 2).join("")).toBe("1".repeat(count / 2) + "0".repeat(count / 2));
  expect(node.store.owed.count("all")).toBe(0);
  expect(calls.finds + calls.reads).toBeLessThanOrEqual(40);
});

test("a full batch of chunks with one copy does not wait for more chunks to be ranked", async () => {
  const findsBefore: number[] = [];
  const calls = await owe(600, () => findsBefore.push(calls.finds));
  await pass(1000);
  // The second batch asks its two holders, and nothing else happens in between.
  expect(findsBefore[64] - findsBefore[63]).toBe(2);
});

test("a chunk that cannot be fetched stays owed across a restart, says why, and holds up no other", async () => {
  let isFailing = true;
  const restore = (index: number) => {
    if (isFailing && index === 1) throw new QuorumError({ code: "unavailable", message: "no answer" });
  };
  await owe(3, restore);
  await pass(30_000);
  await jobs.close();
  node = await node.restart(node.disk.crash());
  expect(node.missing).toEqual([keyOf(1, 1)]);
  expect(node.store.owed.count("owed")).toBe(1);
  start(3, restore);
  await pass(1000);
  expect(reconciler.obstacles.owed).toBe("cannot fetch a chunk: no answer");
  isFailing = false;
  await pass(10_000);
  expect(node.missing).toEqual([]);
  expect(reconciler.obstacles.owed).toBe("");
});

test("a review that began before a new cause does not end the task", async () => {
  await owe(1, () => undefined);
  await jobs.close();
  const { owed } = node.store;
  const [task] = await owed.first("new", 1);
  await owed.owe([keyOf(1, 0)], "damaged");
  await owed.settle(new Map([[task, undefined]]));
  expect(await owed.first("new", 9)).toMatchObject([{ state: { causes: new Set(["missing", "damaged"]) } }]);
});

test("a task is done although its row is damaged, or the clock was far ahead", async () => {
  const fetched: number[] = [];
  await owe(2, (index) => fetched.push(index));
  const { owed } = node.store;
  const [, second] = await owed.first("new", 2);
  await owed.settle(new Map([[second, { ...second, lane: "stuck", atMs: 2 * second.atMs }]]));
  node.disk.table("chunk-debts").rows[0].value.fill(0);
  await pass(1000);
  expect(fetched.toSorted()).toEqual([0, 1]);
  expect(owed.count("owed")).toBe(0);
});

test("chunks are fetched while new tasks keep arriving", async () => {
  let fetched = 0;
  node = await TestStore.open();
  start(200, () => (fetched += 1), { findMs: 50 });
  for (let index = 0; index < 200; index += 2) {
    await node.store.owed.owe([keyOf(1, index)], "missing");
    await node.clock.advance(20);
  }
  expect(fetched).toBeGreaterThan(50);
});

test.each(["new", "stuck"])("a trickle of urgent chunks does not starve a safer one that is %s", async (lane) => {
  const fetched: number[] = [];
  node = await TestStore.open();
  const { owed } = node.store;
  start(800, (index) => fetched.push(index), { findMs: 50 });
  for (let index = 1; index < 800; index += 2) {
    await owed.owe([keyOf(1, index)], "missing");
    await node.clock.advance(20);
    if (index !== 101) continue;
    await owed.owe([keyOf(1, 0)], "listed");
    const task = (await owed.first("new", 99)).find(({ chunk }) => chunk.index === 0);
    await owed.settle(new Map([[task, { ...task, lane }]]));
  }
  expect(fetched).toContain(0);
});

test("a chunk is fetched although it is owed again during each review", async () => {
  const fetched: number[] = [];
  node = await TestStore.open();
  start(1, (index) => fetched.push(index), { findMs: 50 });
  for (let step = 0; step < 100; step += 1) {
    await node.store.owed.owe([keyOf(1, 0)], "missing");
    await node.clock.advance(20);
  }
  expect(fetched).toContain(0);
});

/** All of `count` chunks are stuck, but only the one with index 1 fails again. @returns its number of tries */
async function unstick(count: number) {
  const tries = { count: 0 };
  node = await TestStore.open();
  const { owed } = node.store;
  const chunks = Array.from({ length: count }, (_, index) => keyOf(1, index));
  await owed.owe(chunks, "missing");
  await owed.settle(
    new Map(
      (await owed.first("new", count)).map((task) => [
        task,
        { ...task, lane: "stuck", state: { ...task.state, attempts: 9 } },
      ]),
    ),
  );
  await node.clock.advance(1);
  const restore = (index: number) => {
    if (index !== 1) return;
    tries.count += 1;
    throw new QuorumError({ code: "unavailable", message: "no answer" });
  };
  start(count, restore, { findMs: 10 });
  await pass(2000);
  return tries;
}

test("a chunk that stays stuck is not tried again for each batch of others that succeed", async () => {
  expect((await unstick(600)).count).toBeLessThanOrEqual(2);
  expect(node.store.owed.count("all")).toBe(1);
});

test("a stuck chunk is not tried constantly after the clock was set back", async () => {
  const tries = await unstick(2);
  node.clock.setWallMs(node.clock.wallMs() - 3_600_000);
  await pass(2000);
  expect(tries.count).toBeLessThanOrEqual(4);
});

test("a piece of an open upload that arrives does not end the task of sending the others", async () => {
  await owe(0, () => undefined);
  await node.store.owed.owe([keyOf(1, 0)], "swept");
  await node.put(keyOf(1, 0), Buffer.from("piece"));
  expect(node.store.owed.count("swept")).toBe(1);
});

test.each(["isMissing", "isListed", "isDamaged", "isForeign", "isLost", "isSwept", "isRequested"])(
  "a cause is stored as %s, as earlier releases write and read it",
  async (field) => {
    await owe(1, () => undefined);
    await jobs.close();
    const { owed } = node.store;
    const row = () => node.disk.table("chunk-debts").rows[0];
    const stored = () => JSON.parse(Buffer.from(row().value).toString());
    row().value = Buffer.from(JSON.stringify({ isLost: false, [field]: true, attempts: 2 }));
    const [task] = await owed.first("new", 1);
    expect([...task.state.causes]).toEqual([field.slice(2).toLowerCase()]);
    await owed.settle(new Map([[task, task]]));
    expect(stored()).toEqual({ [field]: true, attempts: 2 });
    await owed.settle(new Map([[task, { ...task, state: { ...task.state, causes: new Set() } }]]));
    expect(stored()).toEqual({ attempts: 2 });
  },
);
