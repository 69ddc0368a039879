import { expect, test } from "@jest/globals";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { SpareLog } from "../../../src/damage/spare/spare-log.js";

/** A disk on which run 1 has logged so many rows of one key each. */
async function diskWith(rows: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const log = new SpareLog(disk, 1);
  for (let row = 0; row < rows; row = log.endRow()) log.add(Buffer.from(String(row)));
  await log.attachTo(disk).commit([]);
  return disk;
}

test("the log gives the keys of the previous run, also across the end of its ring", async () => {
  const disk = await diskWith(1026);
  expect(new SpareLog(disk, 2).keysOfPreviousRun(1023)?.map(String)).toEqual(["1023", "1024", "1025"]);
  expect(new SpareLog(disk, 3).keysOfPreviousRun(0)).toEqual([]);
});

test("a log with overwritten or damaged rows gives no answer", async () => {
  const disk = await diskWith(1026);
  expect(new SpareLog(disk, 2).keysOfPreviousRun(1)).toBeUndefined();
  disk.table("spare-log").put(Buffer.from("1023"), Buffer.alloc(20, 7));
  expect(new SpareLog(disk, 2).keysOfPreviousRun(1020)).toBeUndefined();
});
