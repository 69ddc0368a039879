/**
 * The encoding of a tree's root pointer and table list. Part of the storage format; numbers are little-endian.
 *
 *     0  u16  format, 1        2  u32  CRC-32 of what follows
 *     6  u48  row of the root  12  u48  number of the next row
 *    18  for each table: u8 its number, u48 count of its keys, u8 length of its name, the name
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { QuorumError } from "@quorumfs/core";
import type { TreeState } from "./ordered-tree.js";

const format = 1;
const offsets = { checksum: 2, root: 6, nextRow: 12, tables: 18 } as const;
const tableHeadBytes = 8;
export const rowKeyBytes = 6;

/** The table of LMDB that holds the rows of the tree. */
export const rowsTable = "encrypted";

/** The number of the row that holds this encoding. */
export const rootRow = 0;

/** The key under which a row of the tree is stored. */
export function rowKeyOf(id: number): Buffer {
  const key = Buffer.allocUnsafe(rowKeyBytes);
  key.writeUIntBE(id, 0, rowKeyBytes);
  return key;
}

/** @returns undefined if the key is damaged */
export function rowNumberOf(key: Buffer): number | undefined {
  return key.length === rowKeyBytes ? key.readUIntBE(0, rowKeyBytes) : undefined;
}

export interface TableState {
  /** The table's number, which is the first byte of each of its keys in the tree. */
  readonly number: number;
  readonly count: number;
}

export interface TreeRoot {
  readonly treeState: TreeState;
  readonly tables: ReadonlyMap<string, TableState>;
}

export function encodeRoot({ treeState, tables }: TreeRoot): Buffer {
  const head = Buffer.alloc(offsets.tables);
  head.writeUInt16LE(format);
  head.writeUIntLE(treeState.root, offsets.root, 6);
  head.writeUIntLE(treeState.nextRow, offsets.nextRow, 6);
  const entries = [...tables].map(([name, { number, count }]) => {
    const entry = Buffer.alloc(tableHeadBytes + Buffer.byteLength(name));
    entry[0] = number;
    entry.writeUIntLE(count, 1, 6);
    entry[7] = entry.write(name, tableHeadBytes);
    return entry;
  });
  const bytes = Buffer.concat([head, ...entries]);
  bytes.writeUInt32LE(crc32(bytes.subarray(offsets.root)), offsets.checksum);
  return bytes;
}

/** @returns undefined if it is damaged. @throws QuorumError `unavailable`: a newer release wrote it */
export function decodeRoot(bytes: Buffer): TreeRoot | undefined {
  if (bytes.length < offsets.tables) return undefined;
  const storedFormat = bytes.readUInt16LE();
  // Damage to the start of the row garbles all of it, the format too.
  if (crc32(bytes.subarray(offsets.root)) !== bytes.readUInt32LE(offsets.checksum)) return undefined;
  if (storedFormat !== format) {
    const message = `the encrypted store has format ${storedFormat}, and this release knows only ${format}; start a newer release`;
    throw new QuorumError({ code: "unavailable", message });
  }
  const tables = new Map<string, TableState>();
  for (let offset: number = offsets.tables; offset < bytes.length;) {
    const end = offset + tableHeadBytes + bytes.readUInt8(offset + 7);
    const name = bytes.toString("utf8", offset + tableHeadBytes, end);
    tables.set(name, { number: bytes.readUInt8(offset), count: bytes.readUIntLE(offset + 1, 6) });
    offset = end;
  }
  return {
    treeState: { root: bytes.readUIntLE(offsets.root, 6), nextRow: bytes.readUIntLE(offsets.nextRow, 6) },
    tables,
  };
}
