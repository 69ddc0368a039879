/**
 * Finds a bad leaf of LMDB near a key, and what is left of it, by reading only that neighborhood.
 *
 * A damaged branch can make a good leaf look bad, and mending that would destroy its rows. So whatever does not point
 * clearly at the leaf throws `TreeDamage`, and is left to the check of the whole store. So is a leaf that has lost
 * its header but not its rows: only counting all rows of the table tells those from the remains of deleted ones.
 */
import type { Buffer } from "node:buffer";
import { checkKeysAcrossSectors, sectorBytes } from "../lmdb/garbled-keys.js";
import type { RowCheck } from "../lmdb/page-cache.js";
import type { PageSet } from "../lmdb/page-set.js";
import {
  checkOverflowHeader,
  type Commit,
  metaPages,
  overflowValue,
  type PageFile,
  unlessDamaged,
} from "../lmdb/tree-check.js";
import { bitsOfPage, bitsOfParent, withFlipped } from "../lmdb/tree-mend.js";
import {
  type Bounds,
  compareBytes,
  nodeHeaderBytes,
  numberAt,
  type Overflow,
  type PageExpectation,
  pageFlags,
  pageHeaderBytes,
  type Tree,
  TreeDamage,
  TreePage,
} from "../lmdb/tree-page.js";
import type { Row } from "../rebuild/shared-leaves.js";
import { chainedNodes, judgeNodes, type LeafNode, listedNodes, rowOfNode } from "../salvage/damaged-leaf.js";
import { allKeys, isInRange, type LostRange } from "../salvage/salvaged-table.js";

/** A scan fails on the leaf after its last key, or on the one beyond, which it checks at its end. */
const neighborsMax = 2;

/** One table of a closed store. */
export interface SuspectTable {
  /** Throws if a sector is unreadable. */
  readonly file: PageFile;
  /** The same file, with zeros for such sectors. */
  readonly tolerant: PageFile;
  readonly commit: Commit;
  readonly free: PageSet;
  readonly tree: Tree;
  readonly check: RowCheck | undefined;
}

interface Branch {
  readonly expected: PageExpectation;
  readonly page: TreePage;
  /** Of the child on the way to the leaf. */
  readonly index: number;
}

interface LeafPath {
  readonly leaf: PageExpectation;
  /** From the leaf's parent up. */
  readonly branches: readonly Branch[];
}

export interface BadLeaf extends LeafPath {
  /** What it should hold from now on. A large value that has to move is a buffer. */
  readonly rows: readonly Row<Overflow>[];
  /** How many rows it had; undefined if its header is lost. */
  readonly rowCount: number | undefined;
  readonly lost: readonly LostRange[];
}

/** @returns undefined if the leaves near the key are sound, and so are their values. @throws TreeDamage */
export function badLeafNear(table: SuspectTable, key: Buffer): BadLeaf | undefined {
  if (table.tree.depth === 0) return undefined;
  const middle = pathTo(table, (branch) => branch.childFor(key));
  const paths = [middle];
  for (let [step, first, last] = [0, middle, middle]; step < neighborsMax; step += 1) {
    const [{ low }, { high }] = [first.leaf.bounds, last.leaf.bounds];
    if (low) paths.push((first = pathTo(table, (branch) => branch.search(low) - 1)));
    if (high) paths.push((last = pathTo(table, (branch) => branch.childFor(high))));
  }
  const bad = paths.find(({ leaf }) => !unlessDamaged(() => checkedLeaf(table, leaf)));
  return bad && { ...bad, ...remainsOf(table, bad) };
}

function pathTo({ file, commit, free, tree }: SuspectTable, pick: (branch: TreePage) => number): LeafPath {
  const branches: Branch[] = [];
  let number = tree.root;
  let bounds: Bounds = { low: undefined, high: undefined };
  for (let level = tree.depth; ; level -= 1) {
    if (number < metaPages || number > Math.min(commit.lastPage, file.pages - 1) || free.has(number))
      throw new TreeDamage(`page ${number} is free, or beyond the file`);
    const expected = { page: number, isLeaf: level === 1, txn: commit.txn, bounds, compare: compareBytes };
    if (level === 1) return { leaf: expected, branches };
    const page = checkedPage(file, expected);
    const index = pick(page);
    branches.unshift({ expected, page, index });
    [number, bounds] = [page.child(index), page.boundsOfChild(index, bounds)];
  }
}

function checkedPage(file: PageFile, expected: PageExpectation): TreePage {
  const page = new TreePage(file.read(expected.page, 1), expected);
  page.checkOrder(expected);
  return page;
}

function checkedLeaf(table: SuspectTable, expected: PageExpectation): TreePage {
  const page = checkedPage(table.file, expected);
  if (table.check) checkKeysAcrossSectors(page, table.check);
  for (let index = 0; index < page.count; index += 1) {
    const value = page.value(index);
    if (value.kind === "overflow") checkedValue(table, value);
  }
  return page;
}

function checkedValue({ file, commit, free }: SuspectTable, value: Overflow): Overflow {
  // A read ends early just before a bad sector.
  if (free.has(value.page) || overflowValue(file, value).length < value.bytes)
    throw new TreeDamage("a value that is free, or cannot be read");
  checkOverflowHeader(file, value, commit.txn);
  return value;
}

function remainsOf(table: SuspectTable, path: LeafPath): Omit<BadLeaf, keyof LeafPath> {
  const { tolerant: file, check } = table;
  const { page: number, bounds, txn } = path.leaf;
  const bytes = withoutFlippedBit(file, path).read(number, 1);
  const range = { start: bounds.low ?? allKeys.start, end: bounds.high };
  if (unlessDamaged(() => numberAt(bytes, 0)) !== number) {
    requireTrustedPointer(path);
    if (chainedNodes(bytes, range).some((node) => check?.(node.key, valueOf(table, node)) ?? true))
      throw new TreeDamage(`page ${number} has lost its header, but has rows that a rebuild can save`);
    return { rows: [], rowCount: undefined, lost: [range] };
  }
  const nodes = listedNodes(bytes, range);
  if (!nodes || bytes.readUInt16LE(18) !== pageFlags.leaf || numberAt(bytes, 8) > txn)
    throw new TreeDamage(`page ${number} is not the leaf that its branch expects`);
  const isIntactOutside = (node: LeafNode | undefined) =>
    node && !isInRange(node.key, range) && (check?.(node.key, valueOf(table, node)) ?? true);
  const { intact, lost, misplaced } = judgeNodes(nodes, { file, range, check });
  if (misplaced.size > 0 || listedNodes(bytes, allKeys)?.some(isIntactOutside))
    throw new TreeDamage(`page ${number} has a row that belongs elsewhere`);
  return { rows: intact.map((node) => rowOf(table, node)), rowCount: nodes.length, lost };
}

function withoutFlippedBit(file: PageFile, { leaf, branches: [parent] }: LeafPath): PageFile {
  const [bit, ...others] = bitsOfPage(file, leaf);
  const isWellFormed = unlessDamaged(() => checkedPage(file, leaf)) !== undefined;
  const inParent = parent && !isWellFormed ? bitsOfParent(file, { child: leaf, parent: parent.expected }) : [];
  if (others.length + inParent.length > 0) throw new TreeDamage("a flipped bit that only all trees can locate");
  return bit ? withFlipped(file, bit) : file;
}

/** A bad sector that changes a pointer also breaks its branch, unless it ends before the length of that node's key. */
function requireTrustedPointer({ branches: [parent] }: LeafPath): void {
  if (!parent || (parent.page.offset(parent.index) % sectorBytes) + nodeHeaderBytes > sectorBytes)
    throw new TreeDamage("a pointer that may be garbled");
}

function overflowOf({ file }: SuspectTable, { value: page, valueBytes: bytes }: LeafNode): Overflow | undefined {
  const pages = Math.ceil((pageHeaderBytes + bytes) / file.pageBytes);
  return typeof page === "number" ? { kind: "overflow", page, pages, bytes } : undefined;
}

function rowOf(table: SuspectTable, node: LeafNode): Row<Overflow> {
  const value = overflowOf(table, node);
  const shared = value && unlessDamaged(() => checkedValue(table, value));
  return { key: node.key.toString("latin1"), value: shared ?? valueOf(table, node) };
}

function valueOf({ tolerant }: SuspectTable, node: LeafNode): Buffer {
  return rowOfNode(tolerant, node, undefined).value();
}
