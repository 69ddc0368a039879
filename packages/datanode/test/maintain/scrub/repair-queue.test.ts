import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { DamageLedger } from "../../../src/maintain/scrub/damage-ledger.js";
import { type RepairOutcome, RepairQueue } from "../../../src/maintain/scrub/repair-queue.js";
import { MemoryDisk } from "../../../../storage/test/disk/memory-disk.js";
import { CountingRandom } from "../../support/small-cluster.js";
import { settle, VirtualClock } from "../../../../platform/test/virtual-clock.js";

let clock: VirtualClock;
let disk: MemoryDisk;
let ledger: DamageLedger;
/** The attempts, in order. */
let tried: { readonly item: string; readonly atMs: number }[];
let running: number;
let runningMax: number;
let outcomeOf: (item: string, signal: AbortSignal) => RepairOutcome | Promise<RepairOutcome>;
const opened: RepairQueue<string>[] = [];

beforeEach(() => {
  clock = new VirtualClock();
  disk = new MemoryDisk();
  ledger = new DamageLedger({ disk, log: silentLog });
  tried = [];
  running = runningMax = 0;
  outcomeOf = () => "repaired";
});
afterEach(async () => {
  for (const queue of opened.splice(0)) await queue.close();
});

function open(concurrency = 2): RepairQueue<string> {
  const queue = new RepairQueue<string>({
    kind: "chunk",
    ledger,
    clock,
    random: new CountingRandom(),
    log: silentLog,
    concurrency,
    entriesMax: 400,
    encode: (item) => Buffer.from(item),
    decode: (key) => key.toString(),
    describe: (item) => ({ item }),
    repair: async (item, signal) => {
      tried.push({ item, atMs: clock.nowMs() });
      running += 1;
      runningMax = Math.max(runningMax, running);
      try {
        return await outcomeOf(item, signal);
      } finally {
        running -= 1;
      }
    },
  });
  opened.push(queue);
  return queue;
}

const items = () => tried.map(({ item }) => item);

describe("repair queue", () => {
  test("repairs and counts each item once, however often it is added", async () => {
    const queue = open();
    for (const item of ["a", "b", "a", "a", "b"]) queue.add(item);
    await settle();
    expect(items()).toEqual(["a", "b"]);
    expect(ledger.counts).toMatchObject({ chunksDamaged: 2, chunksRepaired: 2 });
    expect(queue.size).toBe(0);
  });

  test("repairs an item again if it is damaged again", async () => {
    const queue = open();
    queue.add("a");
    await settle();
    queue.add("a");
    await settle();
    expect(ledger.counts).toMatchObject({ chunksDamaged: 2, chunksRepaired: 2 });
  });

  test("starts a repair only once the damage is durably counted", async () => {
    const queue = open();
    disk.hold();
    queue.add("a");
    await settle();
    expect(items()).toEqual([]);
    disk.release();
    await settle();
    expect(items()).toEqual(["a"]);
  });

  test("limits concurrent repairs", async () => {
    const gates: (() => void)[] = [];
    outcomeOf = () => new Promise((resolve) => gates.push(() => resolve("repaired")));
    const queue = open(2);
    for (const item of ["a", "b", "c", "d", "e"]) queue.add(item);
    for (let round = 0; round < 5; round += 1) {
      await settle();
      gates.shift()?.();
    }
    await settle();
    expect(items()).toEqual(["a", "b", "c", "d", "e"]);
    expect(runningMax).toBe(2);
  });

  test("retries with back-off of up to five minutes while there is no good copy", async () => {
    outcomeOf = () => "failed";
    open().add("a");
    await clock.advance(3_600_000);
    const gaps = tried.slice(1).map(({ atMs }, index) => atMs - (tried[index]?.atMs ?? 0));
    expect(gaps[0]).toBeLessThanOrEqual(1000);
    expect(gaps[0]).toBeGreaterThanOrEqual(500);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(300_000);
    expect(gaps.at(-1)).toBeGreaterThanOrEqual(150_000);
    expect(tried.length).toBeLessThan(40);
    expect(ledger.counts).toMatchObject({ chunksDamaged: 1, chunksRepaired: 0 });
  });

  test("treats an attempt that throws as failed", async () => {
    outcomeOf = () => Promise.reject(new Error("no route"));
    const queue = open();
    queue.add("a");
    await settle();
    outcomeOf = () => "repaired";
    await clock.advance(1000);
    expect(ledger.counts).toMatchObject({ chunksDamaged: 1, chunksRepaired: 1 });
    expect(queue.size).toBe(0);
  });

  test("aborts a hung attempt and retries later", async () => {
    outcomeOf = (_item, signal) =>
      new Promise((_resolve, reject) => signal.addEventListener("abort", () => reject(new Error("given up"))));
    const queue = open(1);
    queue.add("a");
    queue.add("b");
    await clock.advance(119_000);
    expect(items()).toEqual(["a"]);
    await clock.advance(2000);
    expect(items()).toEqual(["a", "b"]);
    outcomeOf = () => "repaired";
    await clock.advance(300_000);
    expect(ledger.counts).toMatchObject({ chunksDamaged: 2, chunksRepaired: 2 });
  });

  test("aborts a running attempt on close", async () => {
    outcomeOf = (_item, signal) =>
      new Promise((_resolve, reject) => signal.addEventListener("abort", () => reject(new Error("given up"))));
    const queue = open();
    queue.add("a");
    await settle();
    await queue.close();
    expect(clock.timers).toBe(0);
    expect([...ledger.pending("chunk", 1)]).toHaveLength(1);
  });

  test("retries immediately on retryNow", async () => {
    outcomeOf = () => "failed";
    const queue = open();
    queue.add("a");
    await clock.advance(600_000);
    outcomeOf = () => "repaired";
    queue.retryNow();
    await settle();
    expect(ledger.counts.chunksRepaired).toBe(1);
    expect(clock.timers).toBe(0);
  });

  test("does not let unrepairable items block the others", async () => {
    outcomeOf = (item) => (item.startsWith("bad") ? "failed" : "repaired");
    const queue = open(1);
    for (let index = 0; index < 20; index += 1) queue.add(`bad ${index}`);
    queue.add("good");
    await settle();
    expect(ledger.counts.chunksRepaired).toBe(1);
    expect(queue.size).toBe(20);
  });

  test("drops an item that is no longer needed, without counting a repair", async () => {
    outcomeOf = () => "gone";
    const queue = open();
    queue.add("a");
    await clock.advance(600_000);
    expect(items()).toEqual(["a"]);
    expect(ledger.counts).toMatchObject({ chunksDamaged: 1, chunksRepaired: 0 });
  });

  test("resumes pending repairs after a restart without counting them again", async () => {
    outcomeOf = () => "failed";
    const first = open();
    first.add("a");
    await settle();
    await first.close();
    disk = disk.crash();
    ledger = new DamageLedger({ disk, log: silentLog });
    outcomeOf = () => "repaired";
    open().resume();
    await settle();
    expect(ledger.counts).toMatchObject({ chunksDamaged: 1, chunksRepaired: 1 });
    expect([...ledger.pending("chunk", 1)]).toEqual([]);
  });

  test("a full queue drops newly found damage without counting it", async () => {
    outcomeOf = () => "failed";
    const queue = open();
    for (let index = 0; index < 450; index += 1) queue.add(`item ${index}`);
    expect(queue.size).toBe(400);
    await settle();
    expect(ledger.counts.chunksDamaged).toBe(400);
  });

  test("is congested only while it is nearly full and repairs are succeeding", async () => {
    const queue = open(1);
    outcomeOf = () => "failed";
    for (let index = 0; index < 200; index += 1) queue.add(`item ${index}`);
    await settle();
    expect(queue.isCongested).toBe(false);
    outcomeOf = (item) => (item === "good" ? "repaired" : "failed");
    queue.add("good");
    await settle();
    expect(queue.isCongested).toBe(true);
    await clock.advance(61_000);
    expect(queue.isCongested).toBe(false);
    outcomeOf = () => "repaired";
    queue.retryNow();
    await clock.advance(1000);
    expect(queue.size).toBe(0);
    expect(queue.isCongested).toBe(false);
  });

  test("makes no attempts after close", async () => {
    outcomeOf = () => "failed";
    const queue = open();
    queue.add("a");
    await settle();
    await queue.close();
    queue.add("b");
    await clock.advance(600_000);
    expect(items()).toEqual(["a"]);
    expect(clock.timers).toBe(0);
  });
});
