/**
 * Locates a single flipped bit in damaged trees. They are redundant enough that the bit can usually be identified:
 * flipping it back makes every check pass, and flipping any other bit does not.
 *
 * Replicas make this unnecessary for most DataNodes. It exists for stores that have no other copy: a lone SuperNode's,
 * and a DataNode's where N = 1. Without it, one flipped bit would cost such a store everything.
 *
 * The search covers the page that failed the check, and its parent, which may have a wrong pointer or key range. Damage
 * to a row's key may have several solutions that only the row's checksum can tell apart, so it is not corrected here.
 * Neither are two wrong bits.
 */
import type { Buffer } from "node:buffer";
import { flip } from "../journal/flipped-bit.js";
import { findTreeDamage, type PageFile } from "./tree-check.js";
import {
  type PageExpectation,
  isOverflowHeader,
  type Overflow,
  pageHeaderBytes,
  type TreeDamage,
  TreePage,
} from "./tree-page.js";

/** The position of a bit in the file. */
export interface FileBit {
  readonly page: number;
  /** The bit's index in the page, counted from the first byte's lowest bit. */
  readonly bit: number;
}

/** The limit is low because each candidate costs a check of all trees. */
const candidatesMax = 8;

/** @returns the bit to flip, if there is exactly one that repairs the trees */
export function locateFlippedBit(file: PageFile, damage: TreeDamage): FileBit | undefined {
  const [damagedPage, parentPage] = damage.path;
  if (!damagedPage) return undefined;
  if (damage.overflow) return repairingBits(file, bitsOfOverflowHeader(file, damage.overflow, damagedPage.txn))[0];
  const [repairingBit, ...more] = repairingBits(file, bitsOfPage(file, damagedPage));
  if (repairingBit && more.length === 0) return repairingBit;
  if (!parentPage) return undefined;
  // A branch's separator keys only need to be consistent, so any flip that makes them consistent will do.
  return repairingBits(file, bitsOfParent(file, { child: damagedPage, parent: parentPage }))[0];
}

function repairingBits(file: PageFile, candidates: readonly FileBit[]): readonly FileBit[] {
  if (candidates.length > candidatesMax) return [];
  return candidates.filter((bit) => findTreeDamage(withFlipped(file, bit)) === undefined);
}

/** Several different flips may make a too-high transaction number valid. Any will do, so only the first is returned. */
function bitsOfOverflowHeader(file: PageFile, value: Overflow, txn: number): readonly FileBit[] {
  if (value.page >= file.pages) return [];
  const bytes = file.read(value.page, 1);
  const bits: FileBit[] = [];
  for (let bit = 0; bit < pageHeaderBytes * 8; bit += 1) {
    flip(bytes, bit);
    if (isOverflowHeader(bytes, value, txn)) bits.push({ page: value.page, bit });
    flip(bytes, bit);
  }
  return bits.slice(0, 1);
}

/** Finds the bits that, when flipped, make the page pass its own checks. */
export function bitsOfPage(file: PageFile, expected: PageExpectation): readonly FileBit[] {
  // A page beyond the end of the file means that the pointer is wrong, not the page.
  if (expected.page >= file.pages) return [];
  const bytes = file.read(expected.page, 1);
  // If the page already passes its checks, flipping any bit of a value would look like a repair.
  if (isValidPage(bytes, expected)) return [];
  const bits: FileBit[] = [];
  // Nearly all of the 32,768 attempts throw, and recording their stacks would take most of the time.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    flip(bytes, bit);
    if (isValidPage(bytes, expected)) bits.push({ page: expected.page, bit });
    flip(bytes, bit);
  }
  Error.stackTraceLimit = stackTraceLimit;
  return bits;
}

/**
 * Finds the bits of a branch that, when flipped, change its pointer to `child` or the child's range so that it passes.
 */
export function bitsOfParent(
  file: PageFile,
  { child, parent }: { readonly child: PageExpectation; readonly parent: PageExpectation },
): readonly FileBit[] {
  const bytes = file.read(parent.page, 1);
  const index = indexOfChild(bytes, parent, child.page);
  if (index === undefined) return [];
  const bits: FileBit[] = [];
  for (const byte of childByteOffsets(bytes, parent, index)) {
    for (let bit = byte * 8; bit < byte * 8 + 8; bit += 1) {
      flip(bytes, bit);
      if (isValidPage(bytes, parent) && isValidChild(file, { bytes, parent, index, child }))
        bits.push({ page: parent.page, bit });
      flip(bytes, bit);
    }
  }
  return bits;
}

function indexOfChild(bytes: Buffer, parent: PageExpectation, child: number): number | undefined {
  const page = new TreePage(bytes, parent);
  for (let index = 0; index < page.count; index += 1) if (page.child(index) === child) return index;
  return undefined;
}

/** The offsets of the bytes that hold a child's page number and the keys at both ends of its range. */
function childByteOffsets(bytes: Buffer, parent: PageExpectation, index: number): readonly number[] {
  const page = new TreePage(bytes, parent);
  const offsets = bytesFrom(page.offset(index), 6);
  for (const end of [index, index + 1]) {
    if (end > 0 && end < page.count) offsets.push(...bytesFrom(page.offset(end) + 8, page.key(end).length));
  }
  return offsets;
}

function bytesFrom(start: number, length: number): number[] {
  return Array.from({ length }, (_, byte) => start + byte);
}

function isValidChild(
  file: PageFile,
  options: {
    readonly bytes: Buffer;
    readonly parent: PageExpectation;
    readonly index: number;
    readonly child: PageExpectation;
  },
): boolean {
  const { bytes, parent, index, child } = options;
  const page = new TreePage(bytes, parent);
  const number = page.child(index);
  if (number >= file.pages) return false;
  return isValidPage(file.read(number, 1), {
    ...child,
    page: number,
    bounds: page.boundsOfChild(index, parent.bounds),
  });
}

function isValidPage(bytes: Buffer, expected: PageExpectation): boolean {
  try {
    const page = new TreePage(bytes, expected);
    page.checkOrder(expected);
    for (let index = 0; expected.isLeaf && index < page.count; index += 1) page.value(index);
    return true;
  } catch {
    return false;
  }
}

export function withFlipped(file: PageFile, { page: flipped, bit }: FileBit): PageFile {
  return {
    pageBytes: file.pageBytes,
    pages: file.pages,
    read: (page, count) => {
      const bytes = file.read(page, count);
      if (page <= flipped && flipped < page + count) flip(bytes, (flipped - page) * file.pageBytes * 8 + bit);
      return bytes;
    },
  };
}
