/**
 * Nodes of an ordered tree, as they are in memory and as bytes. Part of the storage format; numbers are little-endian.
 *
 *     0  u8  1: leaf, 2: branch        1  u32  number of entries
 *     5  u32  CRC-32 of bytes 0 to 4, and of everything from byte 9 up to the values
 *     9  for each entry: u16 length of the key, u32 length of the value, the key;
 *        if the value's length is 0xffffffff (always, in a branch): u48 number of the row with the value or child
 *        the values, one after the other
 *
 * Keys come first and have their own checksum. If multi-bit damage hits only values, the other values stay readable,
 * and the damaged ones fail their own checksums. A damaged key could hide a row, so such a node is rejected.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";

/** A value stored in a separate row. */
export interface ExternalValue {
  readonly row: number;
}

export interface Leaf {
  readonly kind: "leaf";
  /** Latin-1 strings, in ascending order. */
  readonly keys: readonly string[];
  readonly values: readonly (Buffer | ExternalValue)[];
}

/**
 * Child `i` holds keys from `keys[i]` (inclusive) to `keys[i + 1]` (exclusive). The first also holds all lower keys.
 */
export interface Branch {
  readonly kind: "branch";
  readonly keys: readonly string[];
  readonly children: readonly number[];
}

export type TreeNode = Leaf | Branch;

const headBytes = 9;
const entryHeadBytes = 6;
const rowBytes = 6;
const leafKind = 1;
const branchKind = 2;
const separateRowMarker = 0xffff_ffff;

/** The encoded size of an entry. */
export function entryBytes(node: TreeNode, index: number): number {
  const value = node.kind === "leaf" ? node.values[index] : undefined;
  return entryHeadBytes + (node.keys[index]?.length ?? 0) + (value instanceof Buffer ? value.length : rowBytes);
}

export function nodeBytes(node: TreeNode): number {
  let bytes = headBytes;
  for (let index = 0; index < node.keys.length; index += 1) bytes += entryBytes(node, index);
  return bytes;
}

export function encodeNode(node: TreeNode): Buffer {
  const bytes = Buffer.allocUnsafe(nodeBytes(node));
  bytes[0] = node.kind === "leaf" ? leafKind : branchKind;
  bytes.writeUInt32LE(node.keys.length, 1);
  let offset = headBytes;
  for (const [index, key] of node.keys.entries()) {
    const value = node.kind === "leaf" ? node.values[index] : undefined;
    const row = node.kind === "leaf" ? (value && "row" in value ? value.row : undefined) : node.children[index];
    bytes.writeUInt16LE(key.length, offset);
    bytes.writeUInt32LE(value instanceof Buffer ? value.length : separateRowMarker, offset + 2);
    offset += entryHeadBytes + bytes.write(key, offset + entryHeadBytes, "latin1");
    if (row !== undefined) offset = bytes.writeUIntLE(row, offset, rowBytes);
  }
  bytes.writeUInt32LE(checksumOf(bytes, offset), 5);
  for (const value of node.kind === "leaf" ? node.values : []) {
    if (value instanceof Buffer) offset += value.copy(bytes, offset);
  }
  return bytes;
}

/** @returns undefined if anything other than values is damaged */
export function decodeNode(bytes: Buffer): TreeNode | undefined {
  if (bytes.length < headBytes) return undefined;
  const keys: string[] = [];
  const rows: number[] = [];
  const lengths: number[] = [];
  let offset = headBytes;
  for (let remaining = bytes.readUInt32LE(1); remaining > 0; remaining -= 1) {
    if (offset + entryHeadBytes > bytes.length) return undefined;
    const length = bytes.readUInt32LE(offset + 2);
    const end = offset + entryHeadBytes + bytes.readUInt16LE(offset);
    keys.push(bytes.toString("latin1", offset + entryHeadBytes, end));
    if (end + (length === separateRowMarker ? rowBytes : 0) > bytes.length) return undefined;
    rows.push(length === separateRowMarker ? bytes.readUIntLE(end, rowBytes) : 0);
    lengths.push(length);
    offset = end + (length === separateRowMarker ? rowBytes : 0);
  }
  if (checksumOf(bytes, offset) !== bytes.readUInt32LE(5)) return undefined;
  if (bytes[0] === branchKind) return { kind: "branch", keys, children: rows };
  const values = lengths.map((length, index) => {
    if (length === separateRowMarker) return { row: rows[index] ?? 0 };
    offset += length;
    return bytes.subarray(offset - length, offset);
  });
  return { kind: "leaf", keys, values };
}

function checksumOf(bytes: Buffer, keysEnd: number): number {
  return crc32(bytes.subarray(headBytes, keysEnd), crc32(bytes.subarray(0, 5)));
}

/** Index of the first key that is not below `key`. */
export function lowerBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] ?? "") < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
