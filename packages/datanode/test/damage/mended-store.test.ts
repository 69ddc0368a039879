import { expect, test } from "@jest/globals";
import { hasLostCommits, SealedTable } from "@quorumfs/storage";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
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
  ]);
  await noteMendedRecords(disk);
  expect(new LostRanges(disk).all).toEqual([{ start: bytes("b"), end: bytes("d") }]);
  expect(["c", "x", "y"].map((key) => disk.table("records").get(bytes(key))?.length)).toEqual([0, 0, 5]);
  expect(hasLostCommits(disk)).toBe(true);
  expect(disk.table("node").count()).toBe(0);
  expect(await noteMendedRecords(disk)).toBeUndefined();
});
