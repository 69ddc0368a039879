/** Larger damage to a DataNode's `data.mdb`, and which objects it hits. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { expect } from "@jest/globals";
import { openLmdbDisk, readDamagedStore, readDataKeys, type SalvagedRow } from "@quorumfs/storage";

export const pageBytes = 4096;
const pageHeaderBytes = 24;
/** Where a meta page names the roots of the list of tables and of the list of free pages. */
const rootOffsets = { tables: 136, free: 88 };
const hashOffsetInRecord = 80;

const run = (first: number, length: number) => Array.from({ length }, (_, index) => first + index);
const rootsAt = (file: Buffer, offset: number) => [0, pageBytes].map((meta) => file.readUInt32LE(meta + offset));

type Draw = (what: string, below: number) => number;

function randomRun(file: Buffer, draw: Draw, bytes: number): number[] {
  const length = Math.min(bytes, file.length) / pageBytes;
  return run(draw("start", file.length / pageBytes - length + 1), length);
}

/** Each returns the pages to destroy. */
export const accidents = {
  "both lists of tables": (file: Buffer) => rootsAt(file, rootOffsets.tables),
  "all four roots": (file: Buffer) => Object.values(rootOffsets).flatMap((offset) => rootsAt(file, offset)),
  "a pair of pages": (file: Buffer, draw: Draw) => {
    // Most pages hold one object's content, and their loss proves little. So these are branches or leaves.
    const isInTree = (page: number) => [1, 2].includes(file.readUInt16LE(page * pageBytes + 18));
    const pages = run(0, file.length / pageBytes).filter(isInTree);
    return ["one", "other"].flatMap((what) => pages.splice(draw(what, pages.length), 1));
  },
  "a run of 64 KiB": (file: Buffer, draw: Draw) => randomRun(file, draw, 2 ** 16),
  "a run of 1 MiB": (file: Buffer, draw: Draw) => randomRun(file, draw, 2 ** 20),
  "its tail": (file: Buffer, draw: Draw) => {
    const length = 1 + draw("length", Math.ceil(file.length / pageBytes / 4));
    return run(file.length / pageBytes - length, length);
  },
};

/**
 * Reads the sound store of a DataNode.
 *
 * @returns a function that gives the pages with an object's record and content; none if the journal holds them
 */
export function ownPagesIn(dataDirectory: string, key: Buffer | undefined): (content: Buffer) => readonly number[] {
  const keys = key && readDataKeys(dataDirectory, key);
  if (typeof keys === "string") throw new Error(`cannot read the data keys: ${keys}`);
  using store = readDamagedStore({ directory: join(dataDirectory, "records"), keys });
  const inLmdb = ({ location, value }: SalvagedRow) =>
    location.value ? run(location.value, Math.ceil((pageHeaderBytes + value.length) / pageBytes)) : [location.leaf];
  const encrypted = new Map(
    [...(store.file.encryptedRows?.rows() ?? [])].map((row) => [row.key.readUIntBE(0, 6), row]),
  );
  const pagesOf = (row: SalvagedRow | undefined) =>
    row?.location ? inLmdb(keys ? encrypted.get(row.location.value ?? row.location.leaf) : row) : [];
  const contents = new Map([...store.table("contents").rows()].map((row) => [row.key.toString("hex"), row]));
  const byHash = new Map<string, number[]>();
  for (const record of store.table("records").rows()) {
    // An object's name is only in the leaf.
    const name = record.location && { ...record, location: { leaf: record.location.leaf } };
    const hash = record.value.toString("hex", hashOffsetInRecord, hashOffsetInRecord + 32);
    byHash.set(hash, [name, record, contents.get(record.key.toString("hex"))].flatMap(pagesOf));
  }
  return (content) => byHash.get(createHash("sha256").update(content).digest("hex"));
}

/** Reads the records of a stopped DataNode until it meets damage, so that its next start begins with the mend. */
export async function meetDamage(dataDirectory: string, key: Buffer | undefined): Promise<void> {
  const keys = key && readDataKeys(dataDirectory, key);
  const disk = openLmdbDisk({ directory: join(dataDirectory, "records"), keys });
  expect(() => [...disk.table("records").range({ start: Buffer.of(0) })]).toThrow("damaged");
  await disk.close();
}
