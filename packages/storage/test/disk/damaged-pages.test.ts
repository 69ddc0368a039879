/** Damage that the startup check misses, because the store is too large to check or is already open. */
import { cpSync, existsSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumError } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import {
  absentKeys,
  countBit,
  flipInFile,
  inMemory,
  keyOf,
  keys,
  pageBytes,
  pathTo,
  readStore,
  recordsIn,
  rowChecks,
  rowOf,
  type Step,
  sweep,
  writeStore,
} from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { checkedAtStartBytesMax } from "../../src/adapters/lmdb-page-file.js";
import { LmdbTables } from "../../src/adapters/lmdb-tables.js";

const corrupt = expect.objectContaining({ code: "corrupt" });
const key = keyOf(80);

let root: TemporaryDirectory;
let original: Buffer;
let copies = 0;

beforeAll(async () => {
  root = await temporaryDirectory("quorumfs-");
  await writeStore(join(root.path, "original"));
  original = readStore(join(root.path, "original"));
});

afterAll(() => root.remove());

function copy(): { directory: string; path: string } {
  const directory = join(root.path, String((copies += 1)));
  cpSync(join(root.path, "original"), directory, { recursive: true });
  return { directory, path: join(directory, "data.mdb") };
}

/** Grows the file past the limit of the startup check. It is sparse, so the added pages take no space. */
const enlarge = (path: string): void => truncateSync(path, checkedAtStartBytesMax + pageBytes);

/** @param level 1 is the leaf */
function stepTo(bytes: Buffer, { table = "records", at = key, level = 1 } = {}): Step {
  const step = pathTo(inMemory(bytes), table, at).at(-level);
  if (!step) throw new Error(`the tree has no level ${level}`);
  return step;
}

test("no flipped bit on the path to a key hides that key from a get or a scan", () => {
  expect(pathTo(inMemory(original), "records", key)).toHaveLength(3);
  const { silent, reported } = sweep(original, isSoak ? 1 : 19);
  expect(silent).toEqual([]);
  expect(reported).toBeGreaterThan(40);
});

describe("damage that leaves every page well-formed", () => {
  test("a pointer to an earlier version of the leaf is reported", async () => {
    const { directory } = copy();
    const added = Buffer.concat([key, Buffer.of(1)]);
    const tables = new LmdbTables(directory);
    tables.applySync([{ table: "records", key: added, value: rowOf(added) }]);
    await tables.close();
    const bytes = readStore(directory);
    bytes.writeUInt32LE(stepTo(original).start / pageBytes, stepTo(bytes, { at: added, level: 2 }).node);
    expect(recordsIn(bytes).get(added)).toHaveLength(0);
    expect(() => [...recordsIn(bytes).range({ start: added })]).toThrow("free and in use");
  });

  test("a pointer to a leaf of another table is reported", () => {
    const bytes = Buffer.from(original);
    bytes.writeUInt32LE(stepTo(bytes, { table: "contents" }).start / pageBytes, stepTo(bytes, { level: 2 }).node);
    expect(() => [...recordsIn(bytes).range({ start: key })]).toThrow("in use twice");
    expect(recordsIn(bytes).get(Buffer.concat([key, Buffer.of(1)]))).toHaveLength(0);
  });

  test.each([
    ["raised", 1],
    ["lowered", -1],
  ])("reports a boundary between two leaves that was %s past a key", (_how, change) => {
    const bytes = Buffer.from(original);
    const { node, page } = stepTo(bytes, { level: 2 });
    const border = keys.findIndex((one) => one.equals(page.key(page.childFor(key))));
    keyOf(border + change).copy(bytes, node + 8);
    const lost = keyOf(change > 0 ? border : border - 1);
    const only = { start: lost, end: Buffer.concat([lost, Buffer.of(0)]) };
    expect(recordsIn(bytes).get(lost)).toHaveLength(0);
    for (const reverse of [false, true])
      expect(() => [...recordsIn(bytes).range({ ...only, reverse })]).toThrow(corrupt);
  });

  test.each(["recordq", "record\u00f3"])("a table whose name has changed to %s does not count as empty", (name) => {
    const bytes = Buffer.from(original.toString("latin1").replaceAll("records\0", `${name}\0`), "latin1");
    expect(() => recordsIn(bytes)).toThrow(`table records is stored as "${name}"`);
  });

  test.each(["b", "y"])("two neighbors are found although both keys are garbled to begin with %s", async (letter) => {
    const directory = join(root.path, letter);
    const written = ["a1", "m1", "m2", "z1"].map((name) => Buffer.from(name));
    const disk = openLmdbDisk({ directory });
    await disk.commit(written.map((at) => ({ table: disk.table("records"), key: at, value: rowOf(at, 1, 20) })));
    await disk.close();
    const bytes = readStore(directory);
    for (const { node } of written.slice(1, 3).map((at) => stepTo(bytes, { at }))) bytes.write(letter, node + 8);
    expect(written.map((at) => recordsIn(bytes).get(at))).toEqual(written.map((at) => rowOf(at, 1, 20)));
  });

  test("a row with a damaged key is still found, and the next write removes the damaged key", async () => {
    const { directory, path } = copy();
    flipInFile(path, (stepTo(original).node + 8 + 100) * 8);
    const tables = new LmdbTables(directory, { rowChecks });
    expect(tables.table("records").get(key)).toEqual(rowOf(key));
    await tables.apply([{ table: "records", key, value: undefined }]);
    expect(tables.table("records").get(key)).toBeUndefined();
    expect(tables.table("records").count()).toBe(keys.length - 1);
    await tables.close();
  });
});

describe.each([
  ["in a store that is too large for the startup check", false],
  ["while the store is open", true],
])("a leaf that loses rows %s", (_when, isOpen) => {
  test("is reported once, stops all commits, and is corrected at the next start", async () => {
    const { directory, path } = copy();
    const flip = () => flipInFile(path, countBit(stepTo(original)));
    const reports: QuorumError[] = [];
    enlarge(path);
    if (!isOpen) flip();
    const disk = openLmdbDisk({ directory, rowChecks, onDamage: (error) => reports.push(error) });
    if (isOpen) flip();
    const table = disk.table("records");
    expect(reports).toEqual([]);
    expect(absentKeys(table)).toEqual([]);
    expect(table.get(key)).toHaveLength(0);
    expect(() => [...table.range({ start: keyOf(0), reverse: true })]).toThrow(corrupt);
    expect(reports).toEqual([expect.objectContaining({ code: "internal", cause: corrupt })]);
    await expect(disk.commit([{ table, key: keyOf(0), value: undefined }])).rejects.toThrow("is damaged");
    await disk.close();

    const restarted = openLmdbDisk({ directory, rowChecks });
    expect(keys.map((one) => restarted.table("records").get(one))).toEqual(keys.map((one) => rowOf(one)));
    expect(existsSync(`${path}.damaged`)).toBe(false);
    await restarted.close();
  });
});

describe("a page that has passed its checks", () => {
  test("is not checked again after a commit that left it alone", async () => {
    let checks = 0;
    const records = (rowKey: Buffer, row: Buffer) => ((checks += 1), rowChecks.records(rowKey, row));
    const tables = new LmdbTables(copy().directory, { rowChecks: { records } });
    const lookUp = () => tables.table("records").get(Buffer.concat([key, Buffer.of(1)]));
    lookUp();
    const checksAtFirst = checks;
    await tables.apply([{ table: "other", key, value: key }]);
    lookUp();
    await tables.close();
    expect(checksAtFirst).toBeGreaterThan(0);
    expect(checks).toBe(checksAtFirst);
  });

  test("is not copied by a write if it has been damaged since", async () => {
    const { directory, path } = copy();
    const tables = new LmdbTables(directory, { rowChecks });
    expect(tables.table("records").get(key)).toEqual(rowOf(key));
    flipInFile(path, countBit(stepTo(original)));
    await expect(tables.apply([{ table: "records", key, value: rowOf(key) }])).rejects.toThrow(corrupt);
    await tables.close();
  });
});

test("a large store whose damage cannot be corrected is refused at the next start", async () => {
  const { directory, path } = copy();
  for (const bit of [0, 1]) flipInFile(path, stepTo(original, { table: "contents" }).start * 8 + bit);
  enlarge(path);
  const disk = openLmdbDisk({ directory });
  expect(() => disk.table("contents").get(key)).toThrow(corrupt);
  await disk.close();
  expect(() => openLmdbDisk({ directory })).toThrow(corrupt);
});

test.each([
  ["a write to a leaf that was damaged after it was read", rowOf(key, 2)],
  ["a removal that may merge its leaf with a damaged one", undefined],
])("%s is refused, because the write would hide the damage", async (_what, value) => {
  const { directory, path } = copy();
  const tables = new LmdbTables(directory, { rowChecks });
  expect(absentKeys(tables.table("records"))).toEqual([]);
  const { page: parent } = stepTo(original, { level: 2 });
  const written = value ? key : parent.key(parent.childFor(key) + 1);
  flipInFile(path, countBit(stepTo(original)));
  await expect(tables.apply([{ table: "records", key: written, value }])).rejects.toEqual(corrupt);
  await tables.close();
});

test("a write that replaces a value whose overflow header was damaged after the start is refused", async () => {
  const { directory, path } = copy();
  const tables = new LmdbTables(directory);
  const write = { table: "contents", key, value: Buffer.alloc(9000, 7) };
  tables.applySync([write]);
  // The highest bit of the header's transaction number.
  flipInFile(path, (readStore(directory).indexOf(write.value) - 8) * 8 - 1);
  await expect(tables.apply([write])).rejects.toEqual(corrupt);
  await tables.close();

  const restarted = new LmdbTables(directory);
  await expect(restarted.apply([write])).resolves.toBeUndefined();
  await restarted.close();
});

test("a scan that outlasts several commits continues in the newest one", async () => {
  const tables = new LmdbTables(copy().directory, { rowChecks });
  for (const reverse of [false, true]) {
    const seen: Buffer[] = [];
    for (const row of tables.table("records").range({ start: keyOf(0), reverse })) {
      if (seen.push(Buffer.from(row.key)) > 4) continue;
      tables.applySync(keys.map((one) => ({ table: "records", key: one, value: rowOf(one, seen.length) })));
    }
    expect(seen).toEqual(reverse ? keys.toReversed() : keys);
  }
  await tables.close();
});

test("a large encrypted store reports a damaged page, and is corrected at the next start", async () => {
  const directory = join(root.path, "encrypted-store");
  const first = openLmdbDisk({ directory, keys: testKeys() });
  await first.commit(keys.map((one) => ({ table: first.table("records"), key: one, value: rowOf(one) })));
  await first.close();
  const path = join(directory, "encrypted", "data.mdb");
  const leaf = stepTo(readStore(join(directory, "encrypted")), { table: "encrypted", at: Buffer.alloc(6) });
  flipInFile(path, countBit(leaf));
  enlarge(path);
  expect(() => openLmdbDisk({ directory, keys: testKeys() })).toThrow("the next start checks the store");
  const restarted = openLmdbDisk({ directory, keys: testKeys() });
  expect(absentKeys(restarted.table("records"))).toEqual([]);
  await restarted.close();
});
