import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { DamageLedger } from "../../../src/maintain/scrub/damage-ledger.js";
import { MemoryDisk } from "../../../../storage/test/disk/memory-disk.js";

const a = Buffer.from("a");
const b = Buffer.from("b");
const open = (disk: MemoryDisk) => new DamageLedger({ disk, log: silentLog });
const none = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };

test("counts and pending repairs survive a crash", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  await Promise.all([
    ledger.recordDamage("record", a),
    ledger.recordDamage("chunk", a),
    ledger.recordDamage("chunk", b),
  ]);
  await ledger.recordRepair("chunk", a);
  const counts = { recordsDamaged: 1, recordsRepaired: 0, chunksDamaged: 2, chunksRepaired: 1 };
  expect(ledger.counts).toEqual(counts);
  const reopened = open(disk.crash());
  expect(reopened.counts).toEqual(counts);
  expect([...reopened.pending("record", 10)]).toEqual([a]);
  expect([...reopened.pending("chunk", 10)]).toEqual([b]);
});

test("only durable counts are shown, so a count never decreases", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  disk.hold();
  const noting = ledger.recordDamage("record", a);
  expect(ledger.counts).toEqual(none);
  expect(open(disk.crash()).counts).toEqual(none);
  disk.release();
  await noting;
  expect(ledger.counts).toEqual({ ...none, recordsDamaged: 1 });
});

test("a dropped item is no longer pending but still counts as damaged", async () => {
  const disk = new MemoryDisk();
  const ledger = open(disk);
  await ledger.recordDamage("chunk", a);
  await ledger.recordDrop("chunk", a);
  expect(ledger.counts).toEqual({ ...none, chunksDamaged: 1 });
  expect([...ledger.pending("chunk", 10)]).toEqual([]);
});

test("a flipped bit in the counts is corrected", async () => {
  const disk = new MemoryDisk();
  await open(disk).recordDamage("chunk", a);
  const [row] = disk.table("upkeep").rows;
  if (!row) throw new Error("no counts were stored");
  row.value[22] = (row.value[22] ?? 0) ^ 0x40;
  expect(open(disk).counts).toEqual({ ...none, chunksDamaged: 1 });
});

test("pending returns no more keys than requested", async () => {
  const ledger = open(new MemoryDisk());
  await Promise.all([ledger.recordDamage("chunk", a), ledger.recordDamage("chunk", b)]);
  expect([...ledger.pending("chunk", 1)]).toEqual([a]);
});
