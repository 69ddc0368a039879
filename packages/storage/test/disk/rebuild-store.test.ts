import { cpSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import {
  inMemory,
  keyOf,
  keys,
  pathTo,
  readStore,
  recordsIn,
  rowChecks,
  rowOf,
  writeStore,
} from "@quorumfs/test-support/disks";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { rebuildStore } from "../../src/adapters/rebuild-store.js";

let root: TemporaryDirectory;
let directory: string;
const write = { table: "records", key: Buffer.from("new"), value: Buffer.from("row") };
const plan = () => ({ writes: [write], areCommitsLost: false });

beforeEach(async () => {
  root = await temporaryDirectory("quorumfs-");
  directory = join(root.path, "store");
  await writeStore(directory);
});

afterEach(() => root.remove());

async function contentOf(path: string) {
  const disk = openLmdbDisk({ directory: path });
  const content = { rows: disk.table("records").count(), commits: disk.commits };
  await disk.close();
  return content;
}

test("a rebuilt store continues the count of commits, and the original is set aside unchanged", async () => {
  const before = readStore(directory);
  const { original } = await rebuildStore({ directory }, plan);
  expect(readStore(original).equals(before)).toBe(true);
  expect(await contentOf(directory)).toEqual({ rows: 1, commits: 1 });
});

test("a rebuild that fails changes nothing", async () => {
  function* writes() {
    yield write;
    throw new Error("no space left on device");
  }
  const failing = rebuildStore({ directory }, () => ({ writes: writes(), areCommitsLost: false }));
  await expect(failing).rejects.toThrow("keep all its files");
  expect(await contentOf(directory)).toMatchObject({ rows: keys.length });
});

test.each([
  ["rebuilding", [], keys.length],
  ["rebuilt", [], 1],
  ["rebuilt", ["data.mdb"], 1],
  ["installing", ["data.mdb", "lock.mdb", "journal-0", "journal-1"], 1],
])("after a crash with %s/ and %j moved, the store is the old or the new one", async (step, moved, rows) => {
  const other = join(root.path, "other/store");
  cpSync(directory, other, { recursive: true });
  await rebuildStore({ directory: other }, plan);
  cpSync(join(other, "data.mdb"), join(directory, step, "data.mdb"));
  if (moved.length > 0) mkdirSync(join(directory, "damaged"));
  for (const name of moved) renameSync(join(directory, name), join(directory, "damaged", name));
  expect(await contentOf(directory)).toMatchObject({ rows });
  expect(readdirSync(directory)).not.toContain(step);
  if (rows === 1) expect(await contentOf(join(root.path, "set-aside-1"))).toMatchObject({ rows: keys.length });
});

test("a key that a bad sector has changed in a well-formed page does not read as absent", async () => {
  // Nodes of this length begin at every distance from the start of a sector.
  const disk = openLmdbDisk({ directory });
  await disk.commit(keys.map((key) => ({ table: disk.table("records"), key, value: rowOf(key, 1, 300) })));
  await disk.close();
  const bytes = readStore(directory);
  const nodeOf = (key: Buffer) => pathTo(inMemory(bytes), "records", key).at(-1)?.node ?? 0;
  const key = keys.find((each) => nodeOf(each) % 512 > 220 && nodeOf(each) % 512 < 500) ?? keyOf(0);
  const node = nodeOf(key);
  // From the sector's start to the end of the row.
  bytes.fill(0, Math.ceil(node / 512) * 512, node + 8 + key.length + 300);
  expect(recordsIn(bytes).get(key)).toHaveLength(0);
  writeFileSync(join(directory, "data.mdb"), bytes);
  expect(() => openLmdbDisk({ directory, rowChecks })).toThrow("a row whose key may be garbled");
});
