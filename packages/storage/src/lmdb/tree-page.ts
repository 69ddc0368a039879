/**
 * The on-disk layout of LMDB's tree pages, from mdb.c of lmdb-js (data version 2), on a 64-bit little-endian machine.
 *
 * ```
 * page    number 8 | txn 8 | unused 2 | flags 2 | lower 2 | upper 2 | offsets of nodes, 2 each | ... | nodes
 * value   number 8 | txn 8 | unused 2 | flags 2 | pages 4 | a value too large for a leaf, on these overflow pages
 * node    low 4 | flags 2 | key length 2 | key | value, of a leaf
 * tree    mark 4 | flags 2 | depth 2 | branch pages 8 | leaf pages 8 | overflow pages 8 | entries 8 | root 8
 * ```
 * `lower` and `upper` bound the free space in the middle; they and the offsets count from the end of the header. In a
 * leaf, `low` is the value's length. In a branch, `low` and the flags together hold the child's page number, and the
 * first node's key is ignored.
 */
import type { Buffer } from "node:buffer";
import { differsByOneBitAt } from "../journal/flipped-bit.js";

export const pageHeaderBytes = 24;
export const pageFlags = { branch: 1, leaf: 2, overflow: 4 } as const;

export const nodeHeaderBytes = 8;
export const overflowNodeFlag = 1;
export const subTreeNodeFlag = 2;
/** The size of a leaf's reference to an overflow value: page number, txn and page count. */
export const overflowBytes = 24;

/** The file's structure is invalid. The message is for humans only. */
export class TreeDamage extends Error {
  override readonly name = "TreeDamage";
  /** The damaged page, followed by its ancestors. */
  readonly path: PageExpectation[] = [];
  /** Set if the damage is in the header of this value's overflow pages. */
  overflow: Overflow | undefined;
  location: DamageLocation | undefined;
}

/** Where a read or a write has met damage. It is stored in the clear, so it has no key of an encrypted store. */
export type DamageLocation =
  /** In the leaf of this key, which is in Latin-1, or near it. */
  | { readonly kind: "key"; readonly table: string; readonly key: string }
  /** In a node of an encrypted tree. */
  | { readonly kind: "node"; readonly row: number; readonly ancestors: readonly number[] };

/** A page's number, and what its place in the tree requires of it. */
export interface PageExpectation {
  readonly page: number;
  readonly isLeaf: boolean;
  /** The newest transaction. LMDB would treat a page from a later one as in-memory and write to it in place. */
  readonly txn: number;
  readonly bounds: Bounds;
  readonly compare: CompareKeys;
}

/** A page's key range: `low` is inclusive, `high` exclusive. */
export interface Bounds {
  readonly low: Buffer | undefined;
  readonly high: Buffer | undefined;
}

export type CompareKeys = (a: Buffer, b: Buffer) => number;

/** Key order of every tree except the free list. For short keys, a loop is faster than `Buffer.compare`. */
export function compareBytes(a: Buffer, b: Buffer): number {
  return compareParts(a, 0, a.length, b, 0, b.length);
}

/** Runs for every key of every page, so it takes offsets instead of views, which would have to be allocated. */
function compareParts(a: Buffer, aStart: number, aLength: number, b: Buffer, bStart: number, bLength: number): number {
  const length = Math.min(aLength, bLength);
  for (let index = 0; index < length; index += 1) {
    const difference = (a[aStart + index] ?? 0) - (b[bStart + index] ?? 0);
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** A tree's header. */
export interface Tree {
  readonly depth: number;
  /** The number of its pages. It is not checked, so only estimates may depend on it. */
  readonly pages: number;
  readonly entries: number;
  readonly root: number;
  /** Set if a mend has taken rows from it. It may not have known how many, so `entries` may be too high. */
  readonly isMended?: boolean;
}

/** "MEND", in a field that LMDB keeps, but uses only for tables with duplicate keys. Part of the storage format. */
export const mendedMark = 0x444e454d;

export const treeBytes = 48;

// A deeper tree must be damaged: one of this depth would fill any disk.
const depthMax = 32;

/**
 * How a tree's keys are compared: as bytes, or as numbers in the tree of free pages. With the wrong flag, lookups fail.
 */
export const treeFlags = { bytes: 0x0000, numbers: 0x0008 } as const;

export function treeAt(bytes: Buffer, offset: number, flags: number = treeFlags.bytes): Tree {
  if (bytes.readUInt16LE(offset + 4) !== flags) throw new TreeDamage("a tree with the wrong key type");
  const depth = bytes.readUInt16LE(offset + 6);
  const isMended = bytes.readUInt32LE(offset) === mendedMark;
  const entries = isMended && depth === 0 ? 0 : numberAt(bytes, offset + 32);
  if (depth > depthMax) throw new TreeDamage("a tree that is impossibly deep");
  if ((depth === 0) !== (entries === 0)) throw new TreeDamage(`a tree of depth ${depth} with ${entries} entries`);
  return {
    depth,
    pages: bytes.readUInt32LE(offset + 8) + bytes.readUInt32LE(offset + 16) + bytes.readUInt32LE(offset + 24),
    entries,
    isMended,
    // An empty tree has no root.
    root: depth === 0 ? 0 : numberAt(bytes, offset + 40),
  };
}

/** Reads a u64, and rejects values too large for any real file. */
export function numberAt(bytes: Buffer, offset: number): number {
  const high = bytes.readUInt32LE(offset + 4);
  if (high >= 2 ** 20) throw new TreeDamage("a page number beyond any possible file size");
  return high * 2 ** 32 + bytes.readUInt32LE(offset);
}

export type LeafValue =
  | { readonly kind: "inline"; readonly bytes: Buffer }
  | { readonly kind: "tree"; readonly tree: Tree }
  | Overflow;

/** A leaf's reference to a value on overflow pages. */
export interface Overflow {
  readonly kind: "overflow";
  readonly bytes: number;
  readonly page: number;
  readonly pages: number;
}

/**
 * Reads ignore the header of overflow pages, but LMDB trusts it when it replaces the value. It frees the pages that the
 * header names, and treats pages of a future transaction as writable memory, which crashes the process with SIGSEGV.
 *
 * @param txn the newest transaction
 */
export function isOverflowHeader(header: Buffer, value: Overflow, txn: number): boolean {
  return (
    header.length >= pageHeaderBytes &&
    header.readBigUInt64LE(0) === BigInt(value.page) &&
    header.readBigUInt64LE(8) <= BigInt(txn) &&
    header.readUInt32LE(20) === value.pages
  );
}

/** Scratch space for one page: 1 at each even offset where a node begins. */
const nodeStarts = new Uint8Array(2 ** 15);

export class TreePage {
  readonly count: number;
  /** The transaction that wrote the page. */
  readonly txn: number;
  readonly #isLeaf: boolean;
  readonly #bytes: Buffer;
  readonly #upper: number;

  /** @throws TreeDamage if the page number or kind is wrong, or the nodes do not fill the page contiguously */
  constructor(bytes: Buffer, { page, isLeaf, txn }: Pick<PageExpectation, "page" | "isLeaf" | "txn">) {
    this.#bytes = bytes;
    if (numberAt(bytes, 0) !== page) throw new TreeDamage("a page with the wrong page number");
    this.#isLeaf = isLeaf;
    this.txn = numberAt(bytes, 8);
    this.checkHeader({ isLeaf, txn });
    const lower = bytes.readUInt16LE(20);
    this.#upper = bytes.readUInt16LE(22);
    if (lower % 2 !== 0 || lower > this.#upper || this.#upper > bytes.length - pageHeaderBytes) {
      throw new TreeDamage("a page with impossible bounds");
    }
    this.count = lower / 2;
    if (this.count === 0) throw new TreeDamage("an empty page");
    this.#checkTiling(isLeaf);
  }

  get byteLength(): number {
    return this.#bytes.length;
  }

  /** @throws TreeDamage if the page is of another kind, or too new */
  checkHeader({ isLeaf, txn }: Pick<PageExpectation, "isLeaf" | "txn">): void {
    if (this.txn > txn) throw new TreeDamage("a page from a future transaction");
    // No other flag is ever stored. LMDB copies the flags with the page, and some would keep it from writing the copy.
    if (this.#u16(18) !== (isLeaf ? pageFlags.leaf : pageFlags.branch))
      throw new TreeDamage("a page of the wrong kind");
  }

  hasBytes(bytes: Buffer): boolean {
    return this.#bytes.equals(bytes);
  }

  /** Checks that the nodes are contiguous, which exposes any single wrong length or offset. */
  #checkTiling(isLeaf: boolean): void {
    const bytes = this.#bytes;
    nodeStarts.fill(0, 0, bytes.length / 2);
    for (let index = 0; index < this.count; index += 1) nodeStarts[this.#nodeAt(index) >>> 1] = 1;
    let end = pageHeaderBytes + this.#upper;
    for (let remaining = this.count; remaining > 0; remaining -= 1) {
      if (nodeStarts[end / 2] !== 1) throw new TreeDamage("nodes that do not fill their page");
      const node = nodeHeaderBytes + this.#u16(end + 6) + (isLeaf ? this.#valueBytes(end) : 0);
      end += node + (node % 2);
    }
    if (end !== bytes.length) throw new TreeDamage("nodes that do not fill their page");
  }

  keyLength(index: number): number {
    return this.#u16(this.#nodeAt(index) + 6);
  }

  /** The index of the first key that is not below `key`; `count` if there is none. */
  search(key: Buffer): number {
    let low = this.#isLeaf ? 0 : 1;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compareWith(middle, key, 0, key.length) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  hasAt(index: number, key: Buffer): boolean {
    return index < this.count && this.#compareWith(index, key, 0, key.length) === 0;
  }

  /** Whether the key at `index` differs from `key` by one bit. Both must have the same length. */
  differsByOneBit(index: number, key: Buffer): boolean {
    return differsByOneBitAt(key, this.#bytes, this.#nodeAt(index) + nodeHeaderBytes);
  }

  /** Branches only: the index of the child whose range includes `key`. */
  childFor(key: Buffer): number {
    const index = this.search(key);
    return this.hasAt(index, key) ? index : index - 1;
  }

  /** Branches only. `bounds` is the branch's own range. */
  boundsOfChild(index: number, bounds: Bounds): Bounds {
    return {
      low: index === 0 ? bounds.low : this.key(index),
      high: index + 1 < this.count ? this.key(index + 1) : bounds.high,
    };
  }

  key(index: number): Buffer {
    const start = this.#nodeAt(index) + nodeHeaderBytes;
    return this.#bytes.subarray(start, start + this.#u16(start - 2));
  }

  /** The node's offset in the page. */
  offset(index: number): number {
    return this.#nodeAt(index);
  }

  /** @throws TreeDamage if the keys are not in order, or not within the bounds */
  checkOrder({ isLeaf, bounds, compare }: Pick<PageExpectation, "isLeaf" | "bounds" | "compare">): void {
    // A branch's first key is ignored.
    const first = isLeaf ? 0 : 1;
    for (let index = first + 1; index < this.count; index += 1) {
      const start = this.#nodeAt(index) + nodeHeaderBytes;
      const order =
        compare === compareBytes
          ? this.#compareWith(index - 1, this.#bytes, start, this.#u16(start - 2))
          : compare(this.key(index - 1), this.key(index));
      if (order >= 0) throw new TreeDamage("keys out of order");
    }
    this.checkBounds({ isLeaf, bounds, compare });
  }

  /** @throws TreeDamage if the keys, which must be in order, are not within the bounds */
  checkBounds({ isLeaf, bounds, compare }: Pick<PageExpectation, "isLeaf" | "bounds" | "compare">): void {
    const first = isLeaf ? 0 : 1;
    if (first === this.count) return;
    // A leaf's first key may equal the lower bound (`< 0`); a branch's first real key must be above it (`< 1`).
    if (bounds.low && compare(this.key(first), bounds.low) < first) {
      throw new TreeDamage("a key below the range of its page");
    }
    if (bounds.high && compare(this.key(this.count - 1), bounds.high) >= 0) {
      throw new TreeDamage("a key above the range of its page");
    }
  }

  /** Branches only: the child's page number. */
  child(index: number): number {
    const offset = this.#nodeAt(index);
    return this.#u16(offset + 4) * 2 ** 32 + this.#u32(offset);
  }

  /** Leaves only. */
  value(index: number): LeafValue {
    const offset = this.#nodeAt(index);
    const flags = this.#u16(offset + 4);
    const start = offset + nodeHeaderBytes + this.#u16(offset + 6);
    const bytes = this.#u32(offset);
    if (flags === overflowNodeFlag) {
      const [page, pages] = [numberAt(this.#bytes, start), numberAt(this.#bytes, start + 16)];
      return { kind: "overflow", bytes, page, pages };
    }
    if (flags === subTreeNodeFlag && bytes === treeBytes) return { kind: "tree", tree: treeAt(this.#bytes, start) };
    if (flags !== 0) throw new TreeDamage("a node of an unknown kind");
    return { kind: "inline", bytes: this.#bytes.subarray(start, start + bytes) };
  }

  #compareWith(index: number, other: Buffer, start: number, length: number): number {
    const offset = this.#nodeAt(index);
    return compareParts(this.#bytes, offset + nodeHeaderBytes, this.#u16(offset + 6), other, start, length);
  }

  #u16(offset: number): number {
    return (this.#bytes[offset] ?? 0) | ((this.#bytes[offset + 1] ?? 0) << 8);
  }

  #u32(offset: number): number {
    return this.#u16(offset) + this.#u16(offset + 2) * 2 ** 16;
  }

  #valueBytes(offset: number): number {
    const isOverflow = this.#u16(offset + 4) === overflowNodeFlag;
    return isOverflow ? overflowBytes : this.#u32(offset);
  }

  #nodeAt(index: number): number {
    const offset = this.#u16(pageHeaderBytes + 2 * index);
    if (offset % 2 !== 0 || offset < this.#upper || offset + pageHeaderBytes + nodeHeaderBytes > this.#bytes.length) {
      throw new TreeDamage("a node outside its page");
    }
    return pageHeaderBytes + offset;
  }
}
