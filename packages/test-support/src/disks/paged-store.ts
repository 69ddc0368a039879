/** A store with trees of three levels, and helpers that find and damage its pages. */
import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { QuorumError, type Table } from "@quorumfs/core";
import { openLmdbDisk } from "@quorumfs/storage";
import { StoreReader } from "../../../storage/src/lmdb/store-reader.js";
import { newestCommit, type PageFile, tablesOf } from "../../../storage/src/lmdb/tree-check.js";
import { compareBytes, TreePage } from "../../../storage/src/lmdb/tree-page.js";

export const pageBytes = 4096;
export const keyOf = (index: number): Buffer => Buffer.from(`${String(index * 10).padStart(6, "0")}/`.padEnd(300, "k"));
export const keys = Array.from({ length: 160 }, (_, index) => keyOf(index));

export function rowOf(key: Buffer, fill = 1, bytes = 200): Buffer {
  const row = Buffer.alloc(bytes, fill);
  row.writeUInt32LE(crc32(row.subarray(4), crc32(key)));
  return row;
}

const isIntact = (key: Buffer, row: Buffer): boolean =>
  row.length > 4 && row.readUInt32LE() === crc32(row.subarray(4), crc32(key));

export const rowChecks = { records: isIntact };

/** Writes two tables, `records` and `contents`, which have the same keys and leaves with the same ranges. */
export async function writeStore(directory: string): Promise<void> {
  const disk = openLmdbDisk({ directory });
  await disk.commit(
    keys.flatMap((key) => [
      { table: disk.table("records"), key, value: rowOf(key) },
      { table: disk.table("contents"), key, value: Buffer.alloc(200) },
    ]),
  );
  await disk.close();
}

export function inMemory(bytes: Buffer): PageFile {
  return {
    pageBytes,
    pages: bytes.length / pageBytes,
    read: (page, count) => Buffer.from(bytes.subarray(page * pageBytes, (page + count) * pageBytes)),
  };
}

export interface Step {
  /** Where the page begins in the file. */
  readonly start: number;
  readonly page: TreePage;
  /** Where the node for the key begins in the file. */
  readonly node: number;
}

/** The pages from the root of a table down to the leaf of a key. */
export function pathTo(file: PageFile, table: string, key: Buffer): readonly Step[] {
  const commit = newestCommit(file);
  const { root = 0, depth = 0 } = tablesOf(file, commit).get(table) ?? {};
  const steps: Step[] = [];
  for (let number = root, level = depth; level > 0; level -= 1) {
    const page = new TreePage(file.read(number, 1), { page: number, isLeaf: level === 1, txn: commit.txn });
    const index = level === 1 ? page.search(key) : page.childFor(key);
    steps.push({ start: number * pageBytes, page, node: number * pageBytes + page.offset(index) });
    number = page.child(index);
  }
  return steps;
}

/** The bit that, when cleared, lowers a leaf's row count and so hides its last rows. */
export function countBit({ start, page }: Step): number {
  return (start + 20) * 8 + Math.log2((page.count * 2) & -(page.count * 2));
}

export function flipInFile(path: string, bit: number): void {
  const descriptor = openSync(path, "r+");
  const byte = Buffer.alloc(1);
  readSync(descriptor, byte, 0, 1, Math.floor(bit / 8));
  writeSync(descriptor, Buffer.of(byte.readUInt8() ^ (1 << (bit % 8))), 0, 1, Math.floor(bit / 8));
  closeSync(descriptor);
}

export const readStore = (directory: string): Buffer => readFileSync(join(directory, "data.mdb"));

export function recordsIn(bytes: Buffer): Table {
  const onDamage = ({ message }: Error) => new QuorumError({ code: "corrupt", message });
  return new StoreReader({ file: () => inMemory(bytes), rowChecks, onDamage }).table("records");
}

/** Keys that were written but that `get` reports as absent. */
export function absentKeys(table: Table): readonly string[] {
  return keys.filter((key) => table.get(key) === undefined).map((key) => key.toString("latin1", 0, 6));
}

/**
 * Flips every `stride`-th bit of the table of tables and of the pages above one key, one at a time.
 *
 * @returns the flips that lost a key silently, and how many were reported
 */
export function sweep(
  bytes: Buffer,
  stride: number,
): { readonly silent: readonly string[]; readonly reported: number } {
  const file = inMemory(bytes);
  const steps = pathTo(file, "records", keyOf(80));
  const main = newestCommit(file).main.root * pageBytes;
  const regions = [
    { from: main, length: 32 },
    { from: main + pageBytes - 220, length: 220 },
    ...steps.flatMap(({ start, node }) => [
      { from: start, length: 48 },
      { from: node, length: 20 },
    ]),
  ];
  const silent: string[] = [];
  let reported = 0;
  for (const { from, length } of regions) {
    for (let bit = from * 8; bit < (from + length) * 8; bit += stride) {
      const damaged = Buffer.from(bytes);
      damaged.writeUInt8(damaged.readUInt8(bit >>> 3) ^ (1 << (bit & 7)), bit >>> 3);
      try {
        const records = recordsIn(damaged);
        if (absentKeys(records).length > 0) silent.push(`bit ${bit}: get`);
        const scanned = [...records.range({ start: Buffer.of(0) })].map(({ key }) => Buffer.from(key));
        const isSorted = scanned.every((key, index) => compareBytes(scanned[index - 1] ?? Buffer.of(), key) < 0);
        if (scanned.length !== keys.length || !isSorted) silent.push(`bit ${bit}: range`);
      } catch (error) {
        if (QuorumError.from(error).code !== "corrupt") throw error;
        reported += 1;
      }
    }
  }
  return { silent, reported };
}
