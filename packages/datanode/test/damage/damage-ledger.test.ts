import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { DamageLedger } from "../../src/damage/damage-ledger.js";

const a = Buffer.from("a");
const b = Buffer.from("b");
const open = (disk: MemoryDisk) => new DamageLedger({ disk, log: silentLog });
const none = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };

test("counts and pending repairs survive a crash", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  await Promise.all([
    ledger.record("record", a, "damaged"),
    ledger.record("chunk", a, "damaged"),
    ledger.record("chunk", b, "damaged"),
  ]);
  await ledger.record("chunk", a, "repaired");
  const counts = { recordsDamaged: 1, recordsRepaired: 0, chunksDamaged: 2, chunksRepaired: 1 };
  expect(ledger.counts).toEqual(counts);
  const reopened = open(disk.crash());
  expect(reopened.counts).toEqual(counts);
  expect([...reopened.pending("record")].flat()).toEqual([a]);
  expect([...reopened.pending("chunk")].flat()).toEqual([b]);
});

test("only durable counts are shown, so a count never decreases", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  disk.hold();
  const noting = ledger.record("record", a, "damaged");
  expect(ledger.counts).toEqual(none);
  expect(open(disk.crash()).counts).toEqual(none);
  disk.release();
  await noting;
  expect(ledger.counts).toEqual({ ...none, recordsDamaged: 1 });
});

test("a dropped item is no longer pending but still counts as damaged", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  await ledger.record("chunk", a, "damaged");
  await ledger.record("chunk", a, "gone");
  expect(ledger.counts).toEqual({ ...none, chunksDamaged: 1 });
  expect([...ledger.pending("chunk")].flat()).toEqual([]);
});

test("a flipped bit in the counts is corrected", async () => {
  const disk = new MemoryDisk();
  await open(disk).record("chunk", a, "damaged");
  const [row] = disk.table("upkeep").rows;
  if (!row) throw new Error("no counts were stored");
  row.value[22] = (row.value[22] ?? 0) ^ 0x40;
  expect(open(disk).counts).toEqual({ ...none, chunksDamaged: 1 });
});

test("an item counts once, however often it is found, and again after its repair", async () => {
  const ledger = open(new MemoryDisk());
  const states = ["damaged", "damaged", "repaired", "repaired", "damaged"] as const;
  await Promise.all(states.map(async (state) => ledger.record("chunk", a, state)));
  expect(ledger.record("chunk", a, "damaged")).toBeUndefined();
  expect(ledger.counts).toEqual({ ...none, chunksDamaged: 2, chunksRepaired: 1 });
  expect(ledger.pendingCounts).toEqual({ record: 0, chunk: 1 });
});
