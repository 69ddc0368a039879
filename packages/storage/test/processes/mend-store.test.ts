/** A large store that meets a bad leaf is mended there, without reading the rest. */
import { createHash } from "node:crypto";
import fs, { cpSync, existsSync, readFileSync, rmSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { type Disk, silentLog } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { waitUntil } from "@quorumfs/test-support";
import { countBit, inMemory, pathTo } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { readDamagedStore } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { checkedAtStartBytesMax, isMarkedDamaged } from "../../src/adapters/lmdb-page-file.js";
import { adoptStore, markIfRestored } from "../../src/adapters/store-origin.js";
import { mendStore } from "../../src/adapters/mend-store.js";
import { ShrinkingTables } from "../../src/adapters/shrinking-tables.js";
import { mendNotesIn } from "../../src/mend/mend-notes.js";
import { isInRange, isLost, type RowLocation } from "../../src/salvage/salvaged-table.js";
import { rowKeyOf } from "../../src/tree/tree-root.js";

const [pageBytes, sectorBytes, rowCount] = [4096, 512, 1500];
const range = (length: number, first = 0) => Array.from({ length }, (_, index) => first + index);
const noise = (seed: string, bytes: number) => createHash("shake256", { outputLength: bytes }).update(seed).digest();
const keyOf = (index: number) => Buffer.from(String(index).padStart(5, "0").padEnd(120, "k"));
const isIntact = (key: Buffer, row: Buffer) =>
  row.length > 4 && row.readUInt32LE() === crc32(row.subarray(4), crc32(key));
const rowChecks = { records: isIntact };
const unprovenWrite = (tables: Disk, { key }) => ({ table: tables.table("unproven"), key, value: Buffer.of(1) });
const search = { byCheck: rowChecks, byHash: {} };

const recordsByName = new Map<string, Buffer>();

/** From 1,000 on, an encrypted store keeps each in a row of its own. */
function recordOf(index: number, run = 1): Buffer {
  const name = `${index} ${run}`;
  if (recordsByName.has(name)) return recordsByName.get(name);
  const row = noise(name, index < 1000 ? 150 : 1100);
  row.writeUInt32LE(crc32(row.subarray(4), crc32(keyOf(index))));
  recordsByName.set(name, row);
  return row;
}

/** Most of a damaged copy is an empty tail, which is costly to read. */
function readPart(path: string, position: number, length: number): Buffer {
  const [descriptor, bytes] = [fs.openSync(path, "r"), Buffer.alloc(length)];
  fs.readSync(descriptor, bytes, 0, length, position);
  fs.closeSync(descriptor);
  return bytes;
}

/** Reads of one page of a file fail while `action` runs, as they do with a bad sector in it. */
async function withUnreadableSector(path: string, at: number, action: () => Promise<void>): Promise<void> {
  const { readSync } = fs;
  const hits = ([descriptor, , , length, position]: number[]) =>
    position < at + pageBytes && at < position + length && fs.fstatSync(descriptor).ino === fs.statSync(path).ino;
  const spy = jest.spyOn(fs, "readSync").mockImplementation((...call) => {
    if (!hits(call)) return readSync(...call);
    const [descriptor, into, offset, , position] = call;
    // A read ends early just before a bad sector.
    if (position < at) return readSync(descriptor, into, offset, at - position, position);
    throw Object.assign(new Error("i/o error"), { code: "EIO" });
  });
  syncBuiltinESMExports();
  try {
    await action();
  } finally {
    spy.mockRestore();
    syncBuiltinESMExports();
  }
}

describe.each([
  { kind: "a plain", keys: undefined, file: "data.mdb" },
  { kind: "an encrypted", keys: testKeys(), file: "encrypted/data.mdb" },
])("$kind store", ({ keys, file }) => {
  let root: TemporaryDirectory;
  let directory: string;
  /** Where the key of each row is, and its value if that is elsewhere. */
  const offsets: Record<string, RowLocation[]> = {};
  const open = () => openLmdbDisk({ directory, keys, rowChecks });
  const mend = () =>
    mendStore({
      directory,
      keys,
      rowChecks,
      mayLose: (table) => table === "records",
      unprovenWrite,
      log: silentLog,
    });

  async function write(table: string, indexes: number[], valueOf: (index: number) => Buffer | undefined) {
    const disk = open();
    await disk.commit(indexes.map((index) => ({ table: disk.table(table), key: keyOf(index), value: valueOf(index) })));
    await disk.close();
  }

  beforeAll(async () => {
    root = await temporaryDirectory("quorumfs-");
    directory = join(root.path, "sound");
    for (const run of [0, 1]) await write("records", range(rowCount), (index) => recordOf(index, run));
    await write("contents", range(200), (index) => noise(String(index), 3000));
    using store = readDamagedStore({ directory, keys });
    const inLmdb = new Map(
      [...(store.file.encryptedRows?.rows() ?? [])].map(({ key, location }) => [
        key.join(),
        location.value ?? location.leaf,
      ]),
    );
    const offsetOf = (id = 0) => pageBytes * (keys ? inLmdb.get(rowKeyOf(id).join()) : id);
    for (const table of store.tableNames)
      offsets[table] = [...store.table(table).rows()].map(({ location }) => ({
        leaf: offsetOf(location.leaf),
        value: offsetOf(location.value),
      }));
    directory = join(root.path, "copy", "store");
  });

  afterAll(() => root.remove());

  /** Makes a damaged copy that is too large to be checked at its start. */
  function spoil(change: (bytes: Buffer) => void): void {
    rmSync(join(root.path, "copy"), { recursive: true, force: true });
    cpSync(join(root.path, "sound"), directory, { recursive: true });
    const bytes = readFileSync(join(directory, file));
    change(bytes);
    writeFileSync(join(directory, file), bytes);
    truncateSync(join(directory, file), checkedAtStartBytesMax + pageBytes);
  }

  const zero = (at: number, length = pageBytes) => spoil((bytes) => bytes.fill(0, at, at + length));

  /** @returns whether a scan has met damage */
  async function scan(table = "records", reverse = false): Promise<boolean> {
    let disk: Disk | undefined;
    try {
      disk = open();
      for (const _ of disk.table(table).range({ start: Buffer.of(0), reverse }));
      return false;
    } catch {
      return true;
    } finally {
      await disk?.close();
    }
  }

  /** Checks all trees, and fails if a record is outdated, or absent without a note. @returns the lost ones */
  async function losses(): Promise<number[]> {
    writeFileSync(join(directory, `${file}.damaged`), "");
    const disk = open();
    const noted = mendNotesIn(disk).flatMap(({ lost }) => lost);
    const rows = range(rowCount).map((index) => disk.table("records").get(keyOf(index)));
    await disk.close();
    const lost = range(rowCount).filter((index) => !rows[index] || !recordOf(index).equals(rows[index]));
    const isKnown = (index: number) =>
      rows[index]
        ? !isIntact(keyOf(index), Buffer.from(rows[index]))
        : noted.some((one) => isInRange(keyOf(index), one));
    expect(lost.filter((index) => !isKnown(index))).toEqual([]);
    return lost;
  }

  test("is checked whole before its first write if it was restored with its times", async () => {
    zero(offsets["records"][500].leaf);
    adoptStore(directory);
    markIfRestored(directory);
    expect(isMarkedDamaged(directory)).toBe(false);
    await waitUntil("a later file has replaced it, and its status has changed after its creation", () => {
      if (fs.statSync(join(directory, file)).birthtimeMs <= fs.statSync(join(directory, "origin")).birthtimeMs) {
        fs.copyFileSync(join(directory, file), join(directory, "restored"));
        fs.renameSync(join(directory, "restored"), join(directory, file));
        return false;
      }
      utimesSync(join(directory, file), 1e9, 1e9);
      const { birthtimeMs, ctimeMs } = fs.statSync(join(directory, file));
      return ctimeMs > birthtimeMs;
    });
    markIfRestored(directory);
    expect(open).toThrow("damaged");
  });

  test("is marked by a bad leaf, whose check and survey read no content", async () => {
    zero(offsets["records"][500].leaf);
    await write("contents", range(400, 200), (index) => noise(String(index), 9000));
    await scan();
    expect(isMarkedDamaged(directory)).toBe(true);
    const spy = jest.spyOn(fs, "readSync");
    syncBuiltinESMExports();
    try {
      // In an encrypted store, all tables share one tree of LMDB.
      if (!keys) expect(open).toThrow("damaged");
      using store = readDamagedStore({ directory, keys, rowChecks, search });
      expect([...store.table("contents").rows((key) => key.equals(keyOf(7)))]).toHaveLength(1);
      const read = new Set(spy.mock.calls.map((call) => call[4]));
      expect(offsets["contents"].filter(({ value }) => read.has(value)).length).toBeLessThan(10);
    } finally {
      spy.mockRestore();
      syncBuiltinESMExports();
    }
  });

  test("loses at most the rows of a bad leaf, notes them, and takes writes again", async () => {
    let mends = 0;
    // The first sector, the last one, and the whole page.
    const rounds = isSoak ? range(36) : [0, 7, 8];
    // A plain leaf that has lost only its first sector is left to the rebuild.
    for (const round of rounds.filter((one) => keys || one % 9 > 0)) {
      const [{ leaf }, sector] = [offsets["records"][100 + ((round * 97) % 800)], round % 9];
      const [at, length] = sector === 8 ? [leaf, pageBytes] : [leaf + sector * sectorBytes, sectorBytes];
      spoil((bytes) => bytes.fill(round % 2 === 0 ? 0 : noise(String(round), length), at, at + length));
      if (!(await scan("records", round % 4 === 3))) continue;
      expect({ round, isMended: await mend() }).toEqual({ round, isMended: true });
      mends += 1;
      const lost = await losses();
      expect(lost.length).toBeLessThanOrEqual(keys ? 30 : sector % 8 === 0 ? 14 : 3);
      await write("records", range(900), recordOf);
      await write("records", lost, recordOf);
      expect(await losses()).toEqual([]);
    }
    expect(mends).toBeGreaterThan(rounds.length / 2);
  }, 600_000);

  test("mends one place without reading another, and salvage knows of the loss", async () => {
    spoil((bytes) =>
      [200, 700].map((index) => offsets["records"][index].leaf).map((at) => bytes.fill(0, at, at + pageBytes)),
    );
    expect([await scan(), await mend(), await scan(), await mend(), await scan()]).toEqual([
      true,
      true,
      true,
      true,
      false,
    ]);
    const lost = await losses();
    expect(lost).toEqual(expect.arrayContaining([200, 700]));
    using store = readDamagedStore({ directory, keys, rowChecks });
    expect(store.damage).toEqual([]);
    expect(range(rowCount).filter((index) => isLost(store.table("records"), keyOf(index)))).toEqual(lost);
  });

  test("leaves an unreadable sector as it is, and takes no outdated row from it once it is readable again", async () => {
    const path = join(directory, file);
    spoil(() => undefined);
    const pageNow = () => readPart(path, offsets["records"][500].leaf, pageBytes);
    const before = pageNow();
    await withUnreadableSector(path, offsets["records"][500].leaf, async () => {
      expect([await scan(), await mend()]).toEqual([true, true]);
      // The first mend has only copied the damaged node.
      if (keys) expect([await scan(), await mend()]).toEqual([true, true]);
    });
    await write("records", range(100, 450), (index) => recordOf(index, 2));
    {
      using store = readDamagedStore({ directory, keys });
      const { leaf } = [...store.table("records").rows()].find(({ key }) => key.equals(keyOf(500))).location;
      const rows = [...(store.file.encryptedRows?.rows() ?? [])];
      const node = rows.find(({ key }) => key.equals(rowKeyOf(leaf)))?.location;
      const at = pageBytes * (node?.value ?? node?.leaf ?? leaf);
      const descriptor = fs.openSync(path, "r+");
      fs.writeSync(descriptor, Buffer.alloc(pageBytes), 0, pageBytes, at);
      fs.closeSync(descriptor);
    }
    using store = readDamagedStore({ directory, keys, rowChecks, search });
    const records = store.table("records");
    expect(range(100, 450).filter((index) => records.get(keyOf(index))?.equals(recordOf(index)))).toEqual([]);
    expect(isLost(records, keyOf(500))).toBe(true);
    expect(pageNow().equals(before)).toBe(true);
  });

  test("keeps a write to the bad leaf that only its journal has", async () => {
    zero(offsets["records"][500].leaf);
    await write("records", [500], recordOf);
    expect(await mend()).toBe(true);
    expect(await losses()).not.toContain(500);
  });

  test("hands over the copy of a lost row that its journal still has, if that is intact", async () => {
    zero(offsets["records"][500].leaf);
    await write("records", [499, 500, 501], (index) => (index === 500 ? recordOf(index) : Buffer.alloc(0)));
    expect(await mend()).toBe(true);
    using store = readDamagedStore({ directory, keys });
    expect([...store.table("unproven").rows()].map(({ key }) => key)).toEqual([keyOf(500)]);
  });

  test("can replace a large value whose first sector is bad", async () => {
    zero(offsets["contents"][100].value, sectorBytes);
    await write("contents", [100], () => Buffer.from("new"));
    expect(await mend()).toBe(true);
    expect(await losses()).toEqual([]);
    using store = readDamagedStore({ directory, keys });
    expect([99, 100].map((index) => store.table("contents").get(keyOf(index)))).toEqual([
      noise("99", 3000),
      Buffer.from("new"),
    ]);
  });

  test("leaves a table that must not lose rows to the rebuild", async () => {
    zero(offsets["contents"][100].leaf);
    expect([await scan("contents"), await mend()]).toEqual([true, false]);
    expect(open).toThrow("is damaged");
  });

  if (keys) {
    test("leaves a leaf of LMDB that has lost rows to the rebuild", async () => {
      using store = readDamagedStore({ directory: join(root.path, "sound"), keys });
      zero([...store.file.encryptedRows.rows()].at(-100).location.leaf * pageBytes);
      expect([await scan("contents"), await mend()]).toEqual([true, false]);
    });
    return;
  }

  const pathIn = (bytes: Buffer) => pathTo(inMemory(bytes), "records", keyOf(500));

  test("leaves a leaf without a header to the rebuild, which proves its rows by counting", async () => {
    zero(offsets["records"][500].leaf, 24);
    expect([await scan(), await mend()]).toEqual([true, false]);
    using store = readDamagedStore({ directory, rowChecks, search });
    expect([...store.table("records").rows()]).toHaveLength(rowCount);
  });

  test("has the rows of such a leaf as unproven if another loss spoils the count", () => {
    const [headless, gone] = [500, 700].map((index) => offsets["records"][index].leaf);
    spoil((bytes) => bytes.fill(0, headless, headless + 24).fill(0, gone, gone + pageBytes));
    using store = readDamagedStore({ directory, rowChecks, search });
    expect(isLost(store.table("records"), keyOf(500))).toBe(true);
    expect(store.unproven("records").get(keyOf(500))).toEqual(recordOf(500));
  });

  test("loses nothing to a flipped bit in a leaf", async () => {
    spoil((bytes) => {
      const bit = countBit(pathIn(bytes).at(-1));
      bytes[bit >>> 3] ^= 1 << (bit & 7);
    });
    expect([await scan(), await mend(), await losses()]).toEqual([true, true, []]);
  });

  test.each([
    ["is zeroed", (bytes: Buffer, { start }) => bytes.fill(0, start, start + pageBytes)],
    [
      "points to another leaf",
      (bytes: Buffer, { node }) => bytes.writeUInt32LE(offsets["records"][9].leaf / pageBytes, node),
    ],
    [
      "points to a value",
      (bytes: Buffer, { node }) => bytes.writeUInt32LE(offsets["contents"][9].value / pageBytes, node),
    ],
    ["has a wrong key", (bytes: Buffer, { node }) => bytes.fill("z", node + 20, node + 30)],
  ])("changes nothing if the branch above a good leaf %s", async (_, change) => {
    spoil((bytes) => change(bytes, pathIn(bytes).at(-2)));
    expect(await scan()).toBe(true);
    const path = join(directory, file);
    const usedBytes = fs.statSync(join(root.path, "sound", file)).size;
    const [before, { mtimeMs, size }] = [readPart(path, 0, usedBytes), fs.statSync(path)];
    expect(await mend()).toBe(false);
    expect(readPart(path, 0, usedBytes).equals(before)).toBe(true);
    expect(fs.statSync(path)).toMatchObject({ mtimeMs, size });
    expect(existsSync(join(directory, `${file}.damaged`))).toBe(true);
  });

  test("shrinks after a mend, and then counts its rows exactly again", async () => {
    zero(offsets["records"][500].leaf);
    expect([await scan(), await mend()]).toEqual([true, true]);
    const lost = await losses();
    truncateSync(join(directory, file), 4 * checkedAtStartBytesMax);
    const tables = new ShrinkingTables(directory);
    while (await tables.shrinkSome());
    const count = tables.table("records").count();
    await tables.close();
    expect(count).toBe(rowCount - lost.length);
  });
});
