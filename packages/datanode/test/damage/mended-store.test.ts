import { expect, test } from "@jest/globals";
import { hasLostCommits, SealedTable } from "@quorumfs/storage";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { LocalPartitions } from "../../src/cluster/local-partitions.js";
import { checkStoreFormat, mendGuardRemovals, mendGuardWrites } from "../../src/cluster/store-format.js";
import { LostRanges } from "../../src/damage/lost-ranges.js";
import { noteMendedRecords } from "../../src/rebuild/mended-store.js";

const bytes = (text: string) => Buffer.from(text);

test("what a mend has taken becomes lost records, and a store that may have replicas has gone back", async () => {
  const disk = new MemoryDisk();
  const lost = [
    ["b", "d"],
    ["x", "x\0"],
    ["y", "y\0"],
  ].map(([start, end]) => ({ table: "records", start: btoa(start), end: btoa(end) }));
  await disk.commit([
    new SealedTable(disk.table("quorumfs.mended")).write(bytes("1"), bytes(JSON.stringify({ damage: "a page", lost }))),
    new SealedTable(disk.table("node")).write(bytes("summarized"), bytes("1,1,1")),
    { table: disk.table("contents"), key: bytes("c"), value: bytes("content") },
    { table: disk.table("records"), key: bytes("y"), value: bytes("later") },
    ...mendGuardWrites(disk, bytes("1")),
  ]);
  await noteMendedRecords(disk);
  expect(new LostRanges(disk).all).toEqual([{ start: bytes("b"), end: bytes("d") }]);
  expect(["c", "x", "y"].map((key) => disk.table("records").get(bytes(key))?.length)).toEqual([0, 0, 5]);
  expect(hasLostCommits(disk)).toBe(true);
  expect(disk.table("node").count()).toBe(0);
  expect(disk.table("holdings").count()).toBe(0);
  expect(await noteMendedRecords(disk)).toBeUndefined();
});

test.each([
  { when: "after two mends", replayed: undefined, format: 2 },
  { when: "if the journal raises its format", replayed: 5, format: 5 },
])("a start that knows nothing of mends refuses the store $when", async ({ replayed, format }) => {
  const disk = new MemoryDisk();
  const holdings = new SealedTable(disk.table("holdings"));
  const setFormat = (number: number) => disk.commit([holdings.write(bytes("format"), Uint8Array.of(number))]);
  await setFormat(2);
  await disk.commit(mendGuardWrites(disk, bytes("1")));
  expect(() => checkStoreFormat(disk)).toThrow("start a newer release");
  await (replayed ? setFormat(replayed) : disk.commit(mendGuardWrites(disk, bytes("2"))));
  expect(() => new LocalPartitions({ disk })).toThrow(expect.objectContaining({ code: "corrupt" }));
  await noteMendedRecords(disk);
  expect(holdings.entries().map(({ value }) => [...value])).toEqual([[format]]);
});

test("a second mend stays guarded when the journal replays the end of the first", async () => {
  const disk = new MemoryDisk();
  await disk.commit(mendGuardWrites(disk, bytes("1")));
  const onlyInJournal = mendGuardRemovals(disk);
  await disk.commit(mendGuardWrites(disk, bytes("2")));
  await disk.commit(onlyInJournal);
  expect(() => new LocalPartitions({ disk })).toThrow(expect.objectContaining({ code: "corrupt" }));
  await noteMendedRecords(disk);
  expect(disk.table("holdings").count()).toBe(0);
});
