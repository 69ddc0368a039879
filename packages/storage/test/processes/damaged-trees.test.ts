/** Tests the full check of a store at startup. The soak suite flips more bits. */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Disk, type Log, type LogFields, QuorumError } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { inMemory, pathTo, readStore } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { LmdbTables } from "../../src/adapters/lmdb-tables.js";
import { findTreeDamage } from "../../src/lmdb/tree-check.js";

const pageBytes = 4096;
const headerBytes = 24;
const names = ["records", "contents", "promises"];
const rowsPerTable = 120;
// Selects the bits to flip.
const seed = 4711;
const randomFlips = isSoak ? 50 : 2;
const bitsOfEachByte = isSoak ? [0, 1, 2, 3, 4, 5, 6, 7] : [1];

const keyOf = (index: number): Buffer => Buffer.from(`path/of/file-${index}`);

/** A mix of long, short and overflow values. */
const valueOf = (index: number): Buffer => Buffer.alloc(index % 17 === 0 ? 9000 : (index * 37) % 700, index);

async function fill(directory: string): Promise<void> {
  const indexes = Array.from({ length: rowsPerTable * 2 }, (_, index) => index);
  // The second round creates free pages and free lists.
  for (const round of [
    indexes.map((index) => [index, valueOf(index)] as const),
    indexes.slice(rowsPerTable).map((index) => [index, undefined] as const),
  ]) {
    const disk = openLmdbDisk({ directory });
    await disk.commit(
      names.flatMap((name) => round.map(([index, value]) => ({ table: disk.table(name), key: keyOf(index), value }))),
    );
    await disk.close();
  }
}

/** Counts rows that are silently missing, and rows under keys that were never written. */
function losses(disk: Disk): { readonly lost: number; readonly strange: number } {
  let lost = 0;
  let strange = 0;
  for (const name of names) {
    const table = disk.table(name);
    const keys = new Set<string>();
    for (let index = 0; index < rowsPerTable; index += 1) {
      keys.add(keyOf(index).toString("latin1"));
      if (!table.get(keyOf(index))) lost += 1;
    }
    for (const { key } of table.range({ start: Buffer.of(0) })) {
      if (!keys.has(Buffer.from(key).toString("latin1"))) strange += 1;
    }
  }
  return { lost, strange };
}

/** Some damage shows only when LMDB writes: it frees pages that are in use, skips a page, or crashes the process. */
async function expectWritable(directory: string): Promise<void> {
  const indexes = Array.from({ length: rowsPerTable }, (_, index) => index);
  const tables = new LmdbTables(directory);
  try {
    for (const fill of [1, 2, 3]) {
      const rows = indexes.map((index) => ({ key: keyOf(index), value: valueOf(index).fill(fill) }));
      tables.applySync(names.flatMap((table) => rows.map((row) => ({ table, ...row }))));
      for (const name of names) {
        expect(rows.filter(({ key, value }) => !value.equals(tables.table(name).get(key) ?? Buffer.of(0)))).toEqual([]);
      }
    }
  } finally {
    await tables.close();
  }
  expect(findTreeDamage(inMemory(readStore(directory)))).toBeUndefined();
}

class WarningLog implements Log {
  readonly warnings: unknown[] = [];

  warn(event: string, fields: LogFields = {}): void {
    this.warnings.push([event, fields["page"], fields["bit"]]);
  }

  error(): void {}
  info(): void {}
  debug(): void {}

  child(): Log {
    return this;
  }
}

describe("a store with a flipped bit", () => {
  let original: TemporaryDirectory;
  let file: Buffer;
  let parents: ReadonlyMap<number, number>;

  beforeAll(async () => {
    original = await temporaryDirectory("quorumfs-");
    await fill(original.path);
    file = await readFile(join(original.path, "data.mdb"));
    parents = childrenIn(file);
  });

  afterAll(() => original.remove());

  /** @returns what the store reported, or what it lost */
  async function withBitFlipped(byte: number, bit: number): Promise<string> {
    const copy = await temporaryDirectory("quorumfs-");
    await cp(original.path, copy.path, { recursive: true });
    const damaged = Buffer.from(file);
    damaged[byte] = (damaged[byte] ?? 0) ^ (1 << bit);
    await writeFile(join(copy.path, "data.mdb"), damaged);
    try {
      const log = new WarningLog();
      const disk = openLmdbDisk({ directory: copy.path, log });
      const { lost, strange } = losses(disk);
      await disk.close();
      await expectWritable(copy.path).catch((cause) => Promise.reject(new Error(`not writable: ${String(cause)}`)));
      if (log.warnings.length > 0) {
        expect([lost, strange]).toEqual([0, 0]);
        expect(log.warnings).toEqual([
          ["store.bit-put-right", Math.floor(byte / pageBytes), (byte % pageBytes) * 8 + bit],
        ]);
        return "put right";
      }
      // The bit was in a row's key, which the row's checksum detects.
      if (lost === 1 && strange === 1) return "a row under another key";
      return lost + strange === 0 ? "nothing lost" : `${lost} lost, ${strange} strange`;
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      return code === "corrupt" ? "refused" : `${code}: ${message}`;
    } finally {
      await copy.remove();
    }
  }

  async function withEachBitFlipped(byte: number): Promise<readonly string[]> {
    const outcomes: string[] = [];
    for (const bit of bitsOfEachByte) outcomes.push(await withBitFlipped(byte, bit));
    return outcomes;
  }

  function* randomBits(count: number, byteOf: (random: number) => number): Generator<[number, number]> {
    let state = seed;
    const next = () => {
      state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
      return Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) >>> 0;
    };
    for (let index = 0; index < count; index += 1) yield [byteOf(next() / 2 ** 32), next() % 8];
  }

  const allowed = new Set(["put right", "refused", "nothing lost", "a row under another key"]);

  test.each([
    [
      "in a page's header or node offsets",
      (random: number) => {
        const location = Math.floor(random * (file.length / pageBytes) * 64);
        return Math.floor(location / 64) * pageBytes + (location % 64);
      },
    ],
    ["anywhere", (random: number) => Math.floor(random * file.length)],
  ])(`a flipped bit %s loses no key silently (seed ${seed})`, async (_where, byteOf) => {
    for (const [byte, bit] of randomBits(randomFlips, byteOf)) {
      const outcome = await withBitFlipped(byte, bit);
      expect([byte, bit, allowed.has(outcome) || outcome]).toEqual([byte, bit, true]);
    }
  });

  test("opens with all its keys if the bit is in a value", async () => {
    expect(await withBitFlipped(file.indexOf(valueOf(17)) + 100, 0)).toBe("nothing lost");
  });

  test.each([0, 1])("does not let LMDB crash the process if the bit is in meta page %i", async (page) => {
    for (const byte of [18, 19, 24, 27, 28, 29, 48, 49, 50, 52, 53, 93, 100, 141]) {
      for (const outcome of await withEachBitFlipped(page * pageBytes + byte)) {
        expect([byte, allowed.has(outcome) || outcome]).toEqual([byte, true]);
      }
    }
  });

  test.each([
    ["its page number", 3],
    ["its transaction number", 11],
    ["its kind", 18],
    ["its row count", 20],
    ["the start of its rows", 22],
    ["the offset of a row", 24],
  ])("is corrected if the bit is in a leaf: %s", async (_what, offset) => {
    expect(await withBitFlipped(leafPage() * pageBytes + offset, 1)).toBe("put right");
  });

  test.each([6, 7])("is corrected if bit %i of a leaf's flags would keep LMDB from writing its copy", async (bit) => {
    expect(await withBitFlipped(leafPage() * pageBytes + 19, bit)).toBe("put right");
  });

  test.each([
    ["its page number", 0],
    ["its transaction number", 15],
    ["its length", 20],
  ])("is corrected if the bit is in the header of an overflow page: %s", async (_what, offset) => {
    const leaf = pathTo(inMemory(file), "records", keyOf(17)).at(-1)?.page;
    const value = leaf?.value(leaf.search(keyOf(17)));
    if (value?.kind !== "overflow") throw new Error("the value is on overflow pages");
    expect(await withBitFlipped(value.page * pageBytes + offset, 2)).toBe("put right");
  });

  // Not always corrected, since more than one flip may make a wrong pointer look valid.
  test("is usually corrected, and never loses a key silently, if the bit is in a child pointer", async () => {
    const { node } = parentOf(leafPage());
    const outcomes = await withEachBitFlipped(node);
    expect(outcomes.filter((outcome) => outcome !== "put right" && outcome !== "refused")).toEqual([]);
    expect(outcomes.filter((outcome) => outcome === "put right").length).toBeGreaterThan(outcomes.length / 2);
  });

  test("loses nothing silently if the bit is in a branch's separator key", async () => {
    const { node } = parentOf(leafPage());
    const outcomes = await withEachBitFlipped(node + 8 + 3);
    expect(outcomes.filter((outcome) => !["put right", "nothing lost", "refused"].includes(outcome))).toEqual([]);
  });

  test("is refused with a reason if two bits are flipped", async () => {
    const leaf = leafPage() * pageBytes;
    const before = file;
    file = Buffer.from(file);
    file[leaf + 22] = (file[leaf + 22] ?? 0) ^ 4;
    try {
      expect(await withBitFlipped(leaf + 20, 2)).toBe("refused");
    } finally {
      file = before;
    }
  });

  /** Finds a branch's last leaf, so that its entry in the branch has a key. */
  function leafPage(): number {
    for (let page = Math.floor(file.length / pageBytes) - 1; page > 1; page -= 1) {
      const at = page * pageBytes;
      const isLeaf = file.readUInt16LE(at + 18) === 2;
      if (isLeaf && parents.has(page)) return page;
    }
    throw new Error("the store has a branch with leaves");
  }

  function parentOf(page: number): { readonly node: number } {
    const node = parents.get(page);
    if (node === undefined) throw new Error(`page ${page} has no branch above it`);
    return { node };
  }
});

/** The offsets of the child pointers in live branches, except each branch's first. */
function childrenIn(file: Buffer): ReadonlyMap<number, number> {
  const parents = new Map<number, number>();
  const root = newestRoots(file);
  for (const branch of root) {
    const at = branch * pageBytes;
    if (file.readUInt16LE(at + 18) !== 1) continue;
    for (let index = 1; index < file.readUInt16LE(at + 20) / 2; index += 1) {
      const node = at + headerBytes + file.readUInt16LE(at + headerBytes + 2 * index);
      parents.set(file.readUInt32LE(node), node);
    }
  }
  return parents;
}

/** The tables' root pages. Assumes that the table of tables is a single leaf. */
function newestRoots(file: Buffer): readonly number[] {
  const metas = [0, 1].map((page) => page * pageBytes + headerBytes);
  const txnOf = (meta: number) => file.readUInt32LE(meta + 128);
  const newest = metas.sort((a, b) => txnOf(b) - txnOf(a))[0] ?? 0;
  const main = file.readUInt32LE(newest + 72 + 40) * pageBytes;
  return Array.from({ length: file.readUInt16LE(main + 20) / 2 }, (_, index) => {
    const node = main + headerBytes + file.readUInt16LE(main + headerBytes + 2 * index);
    return file.readUInt32LE(node + 8 + file.readUInt16LE(node + 6) + 40);
  });
}
