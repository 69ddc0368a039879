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
import { assert } from "@quorumfs/core";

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
  // A cached node must not hold on to a buffer that it shares with others.
  const bytes = Buffer.allocUnsafeSlow(nodeBytes(node));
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
  return EncodedNode.of(bytes)?.decode();
}

/**
 * A node that is searched within its bytes. Decoded, it would be hundreds of objects, and a cache of those keeps the
 * garbage collector busy.
 */
export class EncodedNode {
  readonly kind: TreeNode["kind"];
  readonly bytes: Buffer;
  /** Where each entry begins, and then where the values do. */
  readonly #offsets: readonly number[];

  private constructor(bytes: Buffer, offsets: readonly number[]) {
    this.kind = bytes[0] === branchKind ? "branch" : "leaf";
    this.bytes = bytes;
    this.#offsets = offsets;
  }

  /** @returns undefined if anything other than values is damaged */
  static of(bytes: Buffer): EncodedNode | undefined {
    if (bytes.length < headBytes) return undefined;
    let offset = headBytes;
    const offsets = [offset];
    for (let remaining = bytes.readUInt32LE(1); remaining > 0; remaining -= 1) {
      if (offset + entryHeadBytes > bytes.length) return undefined;
      const hasRow = bytes.readUInt32LE(offset + 2) === separateRowMarker;
      offset += entryHeadBytes + bytes.readUInt16LE(offset) + (hasRow ? rowBytes : 0);
      offsets.push(offset);
    }
    const isSound = offset <= bytes.length && checksumOf(bytes, offset) === bytes.readUInt32LE(5);
    return isSound ? new EncodedNode(bytes, offsets) : undefined;
  }

  /** Copies the values. */
  static from(node: TreeNode): EncodedNode {
    const encoded = EncodedNode.of(encodeNode(node));
    assert(encoded !== undefined, "a node that was just encoded is sound");
    return encoded;
  }

  get count(): number {
    return this.#offsets.length - 1;
  }

  /** The rows of a branch's children. */
  get children(): number[] {
    return Array.from({ length: this.count }, (_, index) => this.row(index));
  }

  key(index: number): string {
    const offset = this.#offsetOf(index);
    const start = offset + entryHeadBytes;
    return this.bytes.toString("latin1", start, start + this.bytes.readUInt16LE(offset));
  }

  /** The row of a branch's child, or of a leaf's external value. */
  row(index: number): number {
    return this.bytes.readUIntLE(this.#offsetOf(index + 1) - rowBytes, rowBytes);
  }

  /** Index of the first key that is not below `key`. */
  lowerBound(key: string): number {
    // A branch's first key bounds nothing, and may even be above its second.
    let [low, high] = [this.kind === "branch" ? 1 : 0, this.count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** In a branch: the index of the child that holds `key`, or would hold it. */
  childFor(key: string): number {
    const index = this.lowerBound(key);
    return this.#hasAt(index, key) ? index : index - 1;
  }

  /** In a leaf: the value of `key`. */
  get(key: string): Buffer | ExternalValue | undefined {
    const index = this.lowerBound(key);
    return this.#hasAt(index, key) ? this.values(index, index + 1)[0] : undefined;
  }

  /** In a leaf: the values from index `first` (inclusive) to `end` (exclusive). */
  values(first: number, end: number): (Buffer | ExternalValue)[] {
    const values: (Buffer | ExternalValue)[] = [];
    for (let index = 0, start = this.#offsetOf(this.count); index < end; index += 1) {
      const length = this.bytes.readUInt32LE(this.#offsetOf(index) + 2);
      const isExternal = length === separateRowMarker;
      if (index >= first)
        values.push(isExternal ? { row: this.row(index) } : this.bytes.subarray(start, start + length));
      if (!isExternal) start += length;
    }
    return values;
  }

  decode(): TreeNode {
    const keys: string[] = [];
    for (let index = 0; index < this.count; index += 1) keys.push(this.key(index));
    if (this.kind === "leaf") return { kind: "leaf", keys, values: this.values(0, this.count) };
    return { kind: "branch", keys, children: this.children };
  }

  #hasAt(index: number, key: string): boolean {
    return index < this.count && this.#compare(index, key) === 0;
  }

  #compare(index: number, key: string): number {
    const offset = this.#offsetOf(index);
    const length = this.bytes.readUInt16LE(offset);
    for (let at = 0; at < length && at < key.length; at += 1) {
      const difference = this.bytes.readUInt8(offset + entryHeadBytes + at) - key.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  #offsetOf(index: number): number {
    const offset = this.#offsets[index];
    assert(offset !== undefined, "the node has this entry");
    return offset;
  }
}

function checksumOf(bytes: Buffer, keysEnd: number): number {
  return crc32(bytes.subarray(headBytes, keysEnd), crc32(bytes.subarray(0, 5)));
}
