import { closeSync, cpSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { isSoak } from "@quorumfs/test-support/suite";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { type DamagedStore, readDamagedStore } from "../../src/adapters/damaged-store.js";
import { salvageJournal } from "../../src/adapters/journal-salvage.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import type { DataKeys } from "../../src/encryption/data-keys.js";
import { encodeFrame } from "../../src/journal/frame.js";
import { allKeys, isInRange, soleKeyOf, tableOfLeaves } from "../../src/salvage/salvaged-table.js";
import { isSealedRow, SealedTable } from "../../src/sealed-table.js";

const rowChecks = { records: isSealedRow, node: isSealedRow };
const noise = (seed: string, bytes: number) => createHash("shake256", { outputLength: bytes }).update(seed).digest();
const keyOf = (index: number) => Buffer.from(`${index % 7}/${index}`.padEnd(20 + (index % 5) * 40, "k"));

const directories: TemporaryDirectory[] = [];
afterAll(() => Promise.all(directories.map((directory) => directory.remove())));

async function newDirectory(): Promise<string> {
  const directory = await temporaryDirectory("quorumfs-");
  directories.push(directory);
  return directory.path;
}

/** By table and key. */
type Model = Record<string, Map<string, Buffer>>;

/** Writes, overwrites and deletes over several runs, so that the file is full of outdated pages and rows. */
async function writeStore(directory: string, keys: DataKeys | undefined, crashedCopy?: string): Promise<Model> {
  const model: Model = { records: new Map(), contents: new Map(), node: new Map() };
  for (let run = 0; run < 3; run += 1) {
    const disk = openLmdbDisk({ directory, keys, settleMs: 3_600_000 });
    const write = (table: string, key: Buffer, value: Buffer | undefined) => {
      const row = new SealedTable(disk.table(table)).write(key, value);
      if (row.value) model[table]?.set(key.toString(), Buffer.from(row.value));
      else model[table]?.delete(key.toString());
      return row;
    };
    for (let group = 0; group < 3; group += 1) {
      const writes = [write("node", Buffer.from("incarnation"), Buffer.of(run))];
      for (let index = group; index < 240; index += 3 * (run + 1)) {
        const [key, isDeleted] = [keyOf(index), run > 0 && index % 5 === run];
        const bytes = index % 11 === 0 ? 900 : 120;
        writes.push(write("records", key, isDeleted ? undefined : noise(`${run} ${index}`, bytes)));
        if (index % 16 === 0) writes.push(write("contents", key, isDeleted ? undefined : noise(`c${run}`, 3000)));
      }
      await disk.commit(writes);
    }
    if (crashedCopy && run === 2) cpSync(directory, crashedCopy, { recursive: true });
    await disk.close();
  }
  return model;
}

/** Fails if a row is wrong or outdated, or missing without notice. @returns how many records are missing */
function missingRecords(store: DamagedStore, model: Model, context: string): number {
  const faults: string[] = [];
  for (const [name, written] of Object.entries(model)) {
    const table = store.table(name);
    const rows = [...table.rows()];
    for (const [index, { key, value }] of rows.entries()) {
      if (rows[index - 1]?.key.compare(key) === 1) faults.push(`${name}: out of order`);
      const isRight = written.get(key.toString())?.equals(value);
      if (!isRight && (name in rowChecks || isSealedRow(key, value))) faults.push(`${name} ${key.toString()}: wrong`);
    }
    for (const key of [...written.keys()].map((text) => Buffer.from(text))) {
      if (!table.get(key) && !table.lost.some((range) => isInRange(key, range)))
        faults.push(`${name} ${key.toString()}: missing without notice`);
    }
  }
  if (store.areCommitsLost) faults.push("commits are lost");
  expect({ context, faults }).toEqual({ context, faults: [] });
  return (model["records"]?.size ?? 0) - [...store.table("records").rows()].length;
}

function overwrite(path: string, position: number, bytes: Buffer): void {
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, bytes, 0, bytes.length, position);
  closeSync(descriptor);
}

describe.each([
  { kind: "a plain", keys: undefined, file: "data.mdb", missingMax: 5 },
  { kind: "an encrypted", keys: testKeys(), file: "encrypted/data.mdb", missingMax: 30 },
])("$kind store", ({ keys, file, missingMax }) => {
  test("loses only what a bad sector has hit, and says what that is", async () => {
    const directory = await newDirectory();
    const model = await writeStore(directory, keys);
    const path = join(directory, file);
    const original = readFileSync(path);
    const missing: number[] = [];
    for (let sector = 0; sector < original.length / 512; sector += 1) {
      // This stride meets every place within a page.
      if (!isSoak && sector % 21 !== 0) continue;
      const kinds = [Buffer.alloc(512), noise(`sector ${sector}`, 512)];
      for (const bytes of kinds.filter((_, kind) => isSoak || kind === (sector >> 3) % 2)) {
        overwrite(path, sector * 512, bytes);
        using store = readDamagedStore({ directory, keys, rowChecks });
        missing.push(missingRecords(store, model, `sector ${sector}: ${store.damage.join("; ")}`));
      }
      overwrite(path, sector * 512, original.subarray(sector * 512, (sector + 1) * 512));
    }
    expect(Math.max(...missing)).toBeGreaterThan(0);
    expect(Math.max(...missing)).toBeLessThanOrEqual(missingMax);
  }, 300_000);

  test("is read whole without both of its meta pages, and stays unchanged", async () => {
    const directory = await newDirectory();
    const model = await writeStore(directory, keys);
    overwrite(join(directory, file), 0, Buffer.alloc(8192));
    const before = readFileSync(join(directory, file));
    using store = readDamagedStore({ directory, keys, rowChecks });
    expect(missingRecords(store, model, "no meta pages")).toBe(0);
    expect(readFileSync(join(directory, file)).equals(before)).toBe(true);
  });

  test("gets the commits in its journal, and says if one of them is lost", async () => {
    const directory = await newDirectory();
    const model = await writeStore(await newDirectory(), keys, directory);
    {
      using store = readDamagedStore({ directory, keys, rowChecks });
      expect(missingRecords(store, model, "after a crash")).toBe(0);
      expect(store.damage).toEqual([]);
    }
    overwrite(join(directory, "journal-0"), 4096, Buffer.alloc(512));
    using store = readDamagedStore({ directory, keys, rowChecks });
    expect(store.areCommitsLost).toBe(true);
    expect(store.table("node").get(Buffer.from("incarnation"))?.[0]).toBe(2);
  });

  test("gets the commits in its journal after a crash, whichever sector of its tables is bad", async () => {
    const directory = await newDirectory();
    const model = await writeStore(await newDirectory(), keys, directory);
    const path = join(directory, file);
    const original = readFileSync(path);
    // Rows fill a page from its end.
    for (let end = 4096; end <= original.length; end += 4096) {
      overwrite(path, end - 512, noise(`end ${end}`, 512));
      using store = readDamagedStore({ directory, keys, rowChecks });
      missingRecords({ ...store, areCommitsLost: false }, model, `the page that ends at ${end}`);
      overwrite(path, end - 512, original.subarray(end - 512, end));
    }
  }, 300_000);

  test("keeps the later commits of its first run if the journal has a gap", async () => {
    const [directory, crashed] = [await newDirectory(), await newDirectory()];
    const disk = openLmdbDisk({ directory, keys, settleMs: 3_600_000 });
    for (const index of [1, 2])
      await disk.commit([new SealedTable(disk.table("records")).write(keyOf(index), noise("", 9))]);
    cpSync(directory, crashed, { recursive: true });
    await disk.close();
    overwrite(join(crashed, "journal-0"), 4096, Buffer.alloc(512));
    using store = readDamagedStore({ directory: crashed, keys, rowChecks });
    expect(store.areCommitsLost).toBe(true);
    expect([...store.table("records").rows()].map(({ key }) => key)).toEqual([keyOf(2)]);
  });

  test("has lost all keys if its file is gone", async () => {
    const directory = await newDirectory();
    await writeStore(directory, keys);
    rmSync(join(directory, file));
    using store = readDamagedStore({ directory, keys, rowChecks });
    expect(store.table("records").lost).toEqual([{ start: Buffer.alloc(0), end: undefined }]);
  });
});

test("replays no outdated frame if it has forgotten which ones its tables have", () => {
  const [salt, key] = [noise("salt", 8), Buffer.from("key")];
  const frame = (number: number, table: string) =>
    encodeFrame({ salt, number, writes: [{ table: { name: table }, key, value: Buffer.of(number) }] });
  // Frame 2 is left over from the first use of its segment, and frames 3 to 6 are gone.
  const label = Buffer.alloc(4096);
  const segments = [
    [label, frame(8, "new"), frame(2, "outdated")],
    [label, frame(7, "new")],
  ].map((blocks) => Buffer.concat(blocks));
  const { changes, applied } = salvageJournal(tableOfLeaves([], [allKeys]), {
    segments,
    keys: undefined,
    lastKnown: { get: () => undefined },
    isNewest: true,
    hasTables: true,
  });
  expect({ tables: [...changes.keys()], applied }).toEqual({ tables: ["new"], applied: 8 });
});

test("names a row of which only the value is damaged", async () => {
  const directory = await newDirectory();
  const value = (await writeStore(directory, undefined))["records"]?.get(keyOf(0).toString()) ?? Buffer.alloc(0);
  const bytes = readFileSync(join(directory, "data.mdb"));
  for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value)) bytes.fill(0, at + 10, at + 20);
  writeFileSync(join(directory, "data.mdb"), bytes);
  for (const name of ["journal-0", "journal-1"]) rmSync(join(directory, name));
  using store = readDamagedStore({ directory, rowChecks });
  expect(store.table("records").lost.map(soleKeyOf)).toEqual([keyOf(0)]);
});
