/** Work that blocks its thread asks for pages beforehand, so that the disk gets many reads at once. */
import { closeSync, existsSync, openSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { testIf } from "@quorumfs/test-support/needs";
import { pageFile } from "../../src/adapters/lmdb-page-file.js";
import { openTables } from "../../src/adapters/open-tables.js";
import { ReadAhead } from "../../src/adapters/read-ahead.js";
import { DataKeys, saltBytes } from "../../src/encryption/data-keys.js";
import { RowCipher } from "../../src/encryption/row-cipher.js";
import { findTreeDamage, newestCommit } from "../../src/lmdb/tree-check.js";
import { salvageCommit } from "../../src/salvage/commit-salvage.js";
import { withCheckProgress } from "../../src/salvage/progress.js";

const rows = 1500;
let directory;
let descriptor;

beforeEach(async () => {
  directory = await temporaryDirectory("quorumfs-");
});

afterEach(async () => {
  if (descriptor !== undefined) closeSync(descriptor);
  descriptor = undefined;
  await directory.remove();
});

/** A store whose keys were written out of order. `waits` counts the first reads of pages that nobody had asked for. */
async function watchedStore(keys) {
  const tables = openTables({ directory: directory.path, keys });
  const write = (index) => ({
    table: "contents",
    key: Buffer.from(String(1e7 + ((index * 7919) % rows))),
    value: Buffer.alloc(index % 3 === 0 ? 5000 : 1200, index),
  });
  for (let first = 0; first < rows; first += 100)
    await tables.apply(Array.from({ length: 100 }, (_, index) => write(first + index)));
  await tables.close();
  descriptor = openSync(join(directory.path, keys ? "encrypted" : "", "data.mdb"), "r");
  const real = pageFile(() => descriptor);
  const [asked, read] = [new Set(), new Set()];
  const counts = { waits: 0, hints: 0, read };
  const file = {
    ...real,
    onProgress: noop,
    onLateDamage: noop,
    readAhead(runs) {
      if (runs.some(({ first }) => !asked.has(first))) counts.hints += 1;
      for (const { first } of runs) asked.add(first);
    },
    read(page, count) {
      if (!asked.has(page) && !read.has(page)) counts.waits += 1;
      read.add(page);
      return real.read(page, count);
    },
  };
  return { file, counts };
}

function expectFewWaits({ waits, hints, read }) {
  expect(read.size).toBeGreaterThan(rows / 2);
  expect(waits + hints).toBeLessThan(read.size / 16);
}

describe.each([
  ["plain", undefined],
  ["encrypted", new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }])],
])("a %s store", (_, keys) => {
  test("is checked with few waits for the disk", async () => {
    const { file, counts } = await watchedStore(keys);
    let progress;
    expect(findTreeDamage(withCheckProgress(file, (newest) => (progress = newest)))).toBeUndefined();
    expectFewWaits(counts);
    expect(progress.done).toBeLessThanOrEqual(counts.read.size + 8);
  });

  test("is salvaged with few waits for the disk", async () => {
    const { file, counts } = await watchedStore(keys);
    const cipher = keys && new RowCipher({ keys, salt: Buffer.alloc(saltBytes) });
    const { tables } = salvageCommit(file, newestCommit(file), { cipher, rowChecks: {}, distinctChecks: {} });
    expect([...tables.get("contents").rows()]).toHaveLength(rows);
    expectFewWaits(counts);
  });
});

const bytesRead = () => Number(/rchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))[1]);

testIf(existsSync("/proc/self/io"), "/proc/self/io")(
  "pages are read while the caller blocks, also beside numbers that damage has garbled",
  () => {
    const [path, size] = [join(directory.path, "file"), 128 * 2 ** 20];
    writeFileSync(path, "");
    truncateSync(path, size);
    using ahead = new ReadAhead({ path, size });
    const runs = Array.from({ length: 256 }, (_, index) => ({ first: index * 128, count: 64 }));
    const enough = bytesRead() + size / 2;
    ahead.ofPages(4096)([{ first: 2 ** 47, count: 1 }, ...runs]);
    const pause = new Int32Array(new SharedArrayBuffer(4));
    for (let tries = 0; tries < 3000 && bytesRead() < enough; tries += 1) Atomics.wait(pause, 0, 0, 20);
    expect(bytesRead()).toBeGreaterThanOrEqual(enough);
  },
  90_000,
);
