import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type Log, silentLog, type Table } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { volumeSpace } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { inMemory, type SmallVolume, smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { EncryptedTables } from "../../src/adapters/encrypted-tables.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import type { LmdbWrite } from "../../src/adapters/lmdb-tables.js";
import { ShrinkingTables } from "../../src/adapters/shrinking-tables.js";
import { commitIn, findTreeDamage, newestCommit } from "../../src/lmdb/tree-check.js";
import { TreePage } from "../../src/lmdb/tree-page.js";

const mib = 2 ** 20;
const rows = 3000;

let temporary: TemporaryDirectory;
let volume: SmallVolume | undefined;
let directory: string;
let tables: ShrinkingTables | undefined;
/** What the tables should hold, by table and key. */
let expected: Map<string, string>;
let events: string[];

const note = (event: string) => void events.push(event);
const log: Log = { ...silentLog, info: note, warn: note };

beforeEach(async () => {
  temporary = await temporaryDirectory("quorumfs-");
  // How much a copy must gain depends on the size of the volume.
  volume = smallVolume({ bytes: 64 * mib });
  directory = join(volume?.path ?? temporary.path, "store");
  mkdirSync(directory);
  expected = new Map();
  events = [];
});

afterEach(async () => {
  await tables?.close();
  tables = undefined;
  // The file that was replaced is closed in the background.
  await waitUntil("the volume is removed", () => {
    volume?.remove();
    return true;
  });
  await temporary.remove();
});

const keyOf = (index: number) => String(index).padStart(5, "0");
const fileBytes = (...path: string[]) => statSync(join(directory, ...path, "data.mdb")).size;
const indexes = (count: number) => Array.from({ length: count }, (_, index) => index);

function write(table: string, index: number, text: string | undefined, bytes = 3000): LmdbWrite {
  const value = text?.padEnd(bytes, ".");
  if (value === undefined) expected.delete(`${table}/${keyOf(index)}`);
  else expected.set(`${table}/${keyOf(index)}`, value);
  return { table, key: Buffer.from(keyOf(index)), value: value === undefined ? undefined : Buffer.from(value) };
}

function contentOf(store: { table(name: string): Table }): Map<string, string> {
  const rowsOf = (name: string) => [...store.table(name).range({ start: Buffer.of(0) })].map((row) => ({ name, row }));
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
  return new Map(["a", "b", "c"].flatMap(rowsOf).map(({ name, row }) => [`${name}/${text(row.key)}`, text(row.value)]));
}

/** Opens a store of 24 MiB, and deletes all rows except every `keepEvery`-th. */
async function thinnedStore(keepEvery = 4): Promise<ShrinkingTables> {
  tables = new ShrinkingTables(directory, { log });
  for (const name of ["b", "c"]) await tables.apply(indexes(rows).map((index) => write(name, index, `row ${index}`)));
  const deleted = indexes(rows).filter((index) => index % keepEvery !== 0);
  for (const name of ["b", "c"]) await tables.apply(deleted.map((index) => write(name, index, undefined)));
  return tables;
}

function fillVolume(freeBytes: number): void {
  const path = join(directory, "..", "stranger");
  writeFileSync(path, Buffer.alloc(volumeSpace(directory).freeBytes - freeBytes));
}

testOnVolume("a store shrinks while it is written, and a crash after any step loses nothing", async () => {
  const store = await thinnedStore();
  expect(store.reusableBytes).toBeGreaterThan(17 * mib);
  let step = 0;
  for (let hasMore = true; hasMore; step += 1) {
    hasMore = await store.shrinkSome();
    // Before and behind the copy's position, and in a table that is new.
    const writes = indexes(12).flatMap((part) => [
      write("b", part * 250 + step, `step ${step}`),
      write("c", part * 250 + step, step % 2 === 0 ? undefined : "back"),
    ]);
    await store.apply(step === 3 ? [...writes, write("a", 1, "new")] : writes);
    const crashed = join(temporary.path, String(step));
    cpSync(directory, crashed, { recursive: true });
    const restarted = new ShrinkingTables(crashed);
    expect(contentOf(restarted)).toEqual(expected);
    expect(existsSync(join(crashed, "shrinking"))).toBe(false);
    await restarted.close();
    rmSync(crashed, { recursive: true });
  }
  expect(step).toBeGreaterThan(5);
  expect(events).toEqual(["store.shrinking", "store.shrunk"]);
  expect(fileBytes()).toBeLessThan(8 * mib);
  expect(contentOf(store)).toEqual(expected);
});

testOnVolume("a scan continues in the file that has replaced its own", async () => {
  const store = await thinnedStore();
  const keys: string[] = [];
  for (const { key } of store.table("b").range({ start: Buffer.of(0) })) {
    if (keys.push(Buffer.from(key).toString()) === 10) while (await store.shrinkSome());
  }
  expect(events).toContain("store.shrunk");
  expect(keys).toEqual(indexes(rows / 4).map((index) => keyOf(index * 4)));
});

testOnVolume("a store that is mostly in use is left alone", async () => {
  const store = await thinnedStore(1);
  await store.apply(indexes(rows / 4).map((index) => write("b", index, undefined)));
  expect(await store.shrinkSome()).toBe(false);
  expect(events).toEqual([]);
});

testOnVolume("a copy gives way if the volume fills up, and is made once holes have made room", async () => {
  const store = await thinnedStore();
  expect([await store.shrinkSome(), await store.shrinkSome()]).toEqual([true, true]);
  fillVolume(mib);
  await store.shrinkSome();
  expect(existsSync(join(directory, "shrinking"))).toBe(false);
  while (await store.shrinkSome());
  expect(events.slice(0, 4)).toEqual(["store.shrinking", "store.shrink-failed", "store.shrinking", "store.shrunk"]);
  expect(contentOf(store)).toEqual(expected);
});

testOnVolume.each([
  { bytes: 400, count: 36_000, isEncrypted: false },
  { bytes: 400, count: 36_000, isEncrypted: true },
  { bytes: 7000, count: 3000, isEncrypted: false },
  ...(isSoak ? [false, true].map((isEncrypted) => ({ bytes: 1200, count: 15_000, isEncrypted })) : []),
])(
  "a full volume gets the room of every fourth row back: $bytes bytes, encrypted: $isEncrypted",
  async ({ bytes, count, isEncrypted }) => {
    const lmdb = (tables = new ShrinkingTables(directory, {
      log,
      ...(isEncrypted && { packTree: () => tree.pack() }),
    }));
    const tree = isEncrypted && new EncryptedTables({ lmdb, keys: testKeys() });
    const store = tree || lmdb;
    for (const text of ["row", undefined]) {
      const all = indexes(count).filter((index) => text ?? index % 4 === 0);
      while (all.length > 0)
        await store.apply(all.splice(0, 300).map((index) => write("b", index, text && `${text} ${index}`, bytes)));
      if (text) fillVolume(6 * mib);
    }
    for (let step = 0; await lmdb.shrinkSome(); step += 1) {
      if (step % 4 === 3) await store.apply([write("b", (step * 997) % count, `step ${step}`, bytes)]);
      if (step % 40 !== 2) continue;
      // Both commits stay whole.
      const file = inMemory(readFileSync(join(directory, "data.mdb")));
      expect([0, 1].map((page) => findTreeDamage(file, commitIn(file.read(page, 1))))).toEqual([undefined, undefined]);
    }
    expect(volumeSpace(directory).freeBytes - 6 * mib).toBeGreaterThan((0.6 * count * bytes) / 4);
    expect(events).not.toContain("store.shrink-failed");
    expect([...contentOf(store)].join()).toBe([...expected].sort(([a], [b]) => (a < b ? -1 : 1)).join());
  },
  300_000,
);

testOnVolume("no hole is punched where a damaged list of free pages says so", async () => {
  const store = await thinnedStore(1);
  await store.apply(indexes(rows / 2).map((index) => write("b", index, undefined)));
  await store.apply([write("a", 1, "later")]);
  fillVolume(4 * mib);
  const bytes = readFileSync(join(directory, "data.mdb"));
  const { free, txn } = newestCommit(inMemory(bytes));
  const leaf = new TreePage(bytes.subarray(free.root * 4096, (free.root + 1) * 4096), {
    page: free.root,
    isLeaf: true,
    txn,
  });
  const list = leaf.value(leaf.count - 1);
  // A run of a hundred pages of table c.
  if (list.kind === "inline") Buffer.from(BigInt64Array.of(2n, -100n, 5000n).buffer).copy(list.bytes);
  writeFileSync(join(directory, "data.mdb"), bytes, { flag: "r+" });
  expect(await store.shrinkSome()).toBe(false);
  expect(events).toEqual(["store.shrink-failed"]);
  expect(readFileSync(join(directory, "data.mdb")).equals(bytes)).toBe(true);
});

testOnVolume("a write succeeds although the copy has no room for it", async () => {
  const store = await thinnedStore();
  for (let step = 0; step < 3; step += 1) await store.shrinkSome();
  fillVolume(0);
  await store.apply(indexes(400).map((index) => write("b", index, "again")));
  expect(events).toEqual(["store.shrinking", "store.shrink-failed"]);
  expect(contentOf(store)).toEqual(expected);
});

testOnVolume("an encrypted store shrinks by itself, and stays encrypted", async () => {
  const options = { directory, keys: testKeys(), settleMs: 10, log };
  const disk = openLmdbDisk(options);
  const commit = (writes: readonly LmdbWrite[]) =>
    disk.commit(writes.map((row) => ({ ...row, table: disk.table(row.table) })));
  await commit(indexes(1500).map((index) => write("b", index, "a secret")));
  await waitUntil("the file has grown", () => fileBytes("encrypted") > 4 * mib);
  await commit(indexes(1490).map((index) => write("b", index, undefined)));
  await waitUntil("the file has shrunk", () => fileBytes("encrypted") < mib);
  await commit([write("a", 1, "afterwards")]);
  await disk.close();
  expect(readFileSync(join(directory, "encrypted", "data.mdb")).includes("a secret")).toBe(false);
  const reopened = openLmdbDisk(options);
  expect(contentOf(reopened)).toEqual(expected);
  await reopened.close();
});

test("encrypting a store deletes the plaintext copy that a crash has left", async () => {
  await openLmdbDisk({ directory }).close();
  mkdirSync(join(directory, "shrinking"));
  await openLmdbDisk({ directory, keys: testKeys() }).close();
  expect(existsSync(join(directory, "shrinking"))).toBe(false);
});
