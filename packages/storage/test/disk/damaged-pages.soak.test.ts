import { closeSync, openSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, jest, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import {
  absentKeys,
  countBit,
  flipInFile,
  keyOf,
  pathTo,
  readStore,
  rowChecks,
  rowOf,
  sweep,
  writeStore,
} from "@quorumfs/test-support/disks";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { checkedAtStartBytesMax, pageFile } from "../../src/adapters/lmdb-page-file.js";

jest.setTimeout(20 * 60_000);

let directory: TemporaryDirectory;
beforeEach(async () => void (directory = await temporaryDirectory("quorumfs-")));
afterEach(() => directory.remove());

test("no single flipped bit on the path to a key makes a key appear absent", async () => {
  await writeStore(directory.path);
  expect(sweep(readStore(directory.path), 1).silent).toEqual([]);
});

test("a store of 8,400 inline files loses no key to a flipped bit at any level", async () => {
  const written = Array.from({ length: 8400 }, (_, index) => keyOf(index));
  const content = Buffer.alloc(128 * 1024, 1);
  const filling = openLmdbDisk({ directory: directory.path, rowChecks });
  for (let from = 0; from < written.length; from += 100) {
    await filling.commit(
      written.slice(from, from + 100).flatMap((key) => [
        { table: filling.table("records"), key, value: rowOf(key) },
        { table: filling.table("contents"), key, value: content },
      ]),
    );
  }
  await filling.close();
  const path = join(directory.path, "data.mdb");
  expect(statSync(path).size).toBeGreaterThan(checkedAtStartBytesMax);
  const descriptor = openSync(path, "r");
  const steps = pathTo(
    pageFile(() => descriptor),
    "records",
    keyOf(4200),
  );
  closeSync(descriptor);
  expect(steps.length).toBeGreaterThan(2);

  for (const step of steps) {
    flipInFile(path, countBit(step));
    const onDamage = jest.fn();
    const damaged = openLmdbDisk({ directory: directory.path, rowChecks, onDamage });
    expect(absentKeys(damaged.table("records"), written)).toEqual([]);
    expect(onDamage).toHaveBeenCalledTimes(1);
    await damaged.close();
    const restarted = openLmdbDisk({ directory: directory.path, rowChecks });
    expect(written.every((key) => rowOf(key).equals(restarted.table("records").get(key) ?? content))).toBe(true);
    await restarted.close();
  }
});
