/** Up to 0.4.0, a store got the page size of the system that created it. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { keyOf, readStore, rowOf } from "@quorumfs/test-support/disks";
import { loadLmdb } from "../../src/adapters/lmdb-library.js";
import { LmdbTables } from "../../src/adapters/lmdb-tables.js";
import { pageBytesIn } from "../../src/lmdb/meta-page.js";
import { StoreReader } from "../../src/lmdb/store-reader.js";

const mib = 2 ** 20;
const keysOf = (length: number) => Array.from({ length }, (_, index) => keyOf(index));

let directory: TemporaryDirectory;
beforeEach(async () => void (directory = await temporaryDirectory("quorumfs-")));
afterEach(() => directory.remove());

async function writeStore(pageBytes: number, keys: readonly Buffer[]): Promise<void> {
  await loadLmdb().open({ path: directory.path, pageSize: pageBytes, overlappingSync: false }).close();
  const tables = new LmdbTables(directory.path);
  await tables.apply(keys.map((key) => ({ table: "records", key, value: rowOf(key, 1, 1000) })));
  await tables.close();
}

describe.each([16_384, 65_536])("a store with pages of %d bytes", (pageBytes) => {
  const keys = keysOf(1000);
  beforeEach(() => writeStore(pageBytes, keys));

  test("opens with all its rows, and keeps its page size", async () => {
    const tables = new LmdbTables(directory.path);
    const rows = [...tables.table("records").range({ start: Buffer.of(0) })];
    await tables.close();
    expect(rows.filter(({ key, value }) => rowOf(Buffer.from(key), 1, 1000).equals(value)).length).toBe(keys.length);
    expect(pageBytesIn(readStore(directory.path))).toBe(pageBytes);
  });

  test("is read and written after a copy with pages of 4 KiB has replaced it, as when it shrinks", async () => {
    const copyPath = join(directory.path, "copy");
    mkdirSync(copyPath);
    const [tables, copy] = [new LmdbTables(directory.path), new LmdbTables(copyPath)];
    const records = tables.table("records");
    await copy.apply(keys.map((key) => ({ table: "records", key, value: records.get(key) })));
    await copy.close();
    await tables.replaceWith(copyPath);
    await tables.apply([{ table: "records", key: keyOf(0), value: undefined }]);
    const missing = keys.filter((key) => !rowOf(key, 1, 1000).equals(records.get(key) ?? Buffer.of()));
    await tables.close();
    expect(missing).toEqual([keyOf(0)]);
    expect(pageBytesIn(readStore(directory.path))).toBe(4096);
  });
});

test.each([4096, 65_536])("a store keeps about 8 MiB of its pages of %d bytes in memory", async (pageBytes) => {
  const keys = keysOf(10_000);
  await writeStore(pageBytes, keys);
  const bytes = readStore(directory.path);
  let reads = 0;
  const read = (page: number, count: number) => {
    reads += 1;
    return bytes.subarray(page * pageBytes, (page + count) * pageBytes);
  };
  const file = () => ({ pageBytes, pages: bytes.length / pageBytes, read });
  const table = new StoreReader({ file, rowChecks: {}, onDamage: (damage) => QuorumError.from(damage) }).table(
    "records",
  );
  for (const key of keys) table.get(key);
  reads = 0;
  const cached = keys.toReversed().filter((key) => table.get(key) && reads === 0);
  const cachedBytes = (bytes.length * cached.length) / keys.length;
  expect(cachedBytes).toBeGreaterThan(6 * mib);
  expect(cachedBytes).toBeLessThan(9 * mib);
});
