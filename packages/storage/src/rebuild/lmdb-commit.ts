/**
 * Writes a commit for a damaged LMDB file, which LMDB cannot do, since it has to follow the damaged pages. Its trees
 * share the sound leaves and values; all other pages are new, and lie behind the end of the file. `tree-page.ts`
 * describes their layout.
 */
import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import { newMetaPage } from "../lmdb/meta-page.js";
import { metaPages, overflowValue, type PageFile, unlessDamaged } from "../lmdb/tree-check.js";
import {
  compareBytes,
  isOverflowHeader,
  nodeHeaderBytes,
  type Overflow,
  overflowBytes,
  overflowNodeFlag,
  pageFlags,
  pageHeaderBytes,
  subTreeNodeFlag,
  treeBytes,
  TreePage,
} from "../lmdb/tree-page.js";
import { type DamagedTree, type Part, partsOfTables, type PlacedWrite, type Row } from "./shared-leaves.js";

/** So many runs of free pages make a row that fits into a leaf. */
const runsPerRow = 120;

export interface CommitOptions {
  /** Throws if a sector is unreadable, so that none is shared. */
  readonly file: PageFile;
  /** No page of the file has a higher one. */
  readonly highestTxn: number;
  /** The number of the first page that is appended. */
  readonly endPage: number;
  readonly append: (pages: Buffer) => void;
  /** Makes the pages so far durable. */
  readonly flush: () => void;
}

interface Child {
  readonly key: string;
  readonly page: number;
}

/** @returns both meta pages. Until they are written, the file holds the same store as before */
export function appendCommit(writes: Iterable<PlacedWrite>, options: CommitOptions): Buffer {
  return new CommitWriter(options).run(writes);
}

class CommitWriter implements DamagedTree<Overflow> {
  readonly #options: CommitOptions;
  readonly #file: PageFile;
  readonly #txn: number;
  /** By page number: 1 if a value has it. Two rows must not share one. */
  readonly #claimed: Uint8Array;
  /** By page number: 1 if the new commit has it. */
  readonly #used: Uint8Array;
  #nextPage: number;

  constructor(options: CommitOptions) {
    const { file, highestTxn, endPage } = options;
    this.#options = options;
    this.#file = file;
    // The rows of the list of free pages take the numbers of earlier transactions as their keys.
    this.#txn = Math.max(highestTxn, Math.ceil(endPage / runsPerRow)) + 2;
    this.#claimed = new Uint8Array(endPage);
    this.#used = new Uint8Array(endPage);
    this.#nextPage = endPage;
  }

  run(writes: Iterable<PlacedWrite>): Buffer {
    const tables = [...partsOfTables(writes, this)]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, parts]) => ({ key: `${name}\0`, value: this.#writeTree(parts) }));
    const free = this.#writeTree([{ kind: "rows", rows: freeRows(this.#used) }]);
    // In a file without meta pages, the list of tables alone makes a commit count.
    this.#options.flush();
    const main = this.#writeTree([{ kind: "rows", rows: tables }], subTreeNodeFlag);
    this.#options.flush();
    const commit = { pageBytes: this.#file.pageBytes, lastPage: this.#nextPage - 1, main, free };
    const txns = [this.#txn, this.#txn + 1].sort((a, b) => (a % metaPages) - (b % metaPages));
    return Buffer.concat(txns.map((txn) => newMetaPage({ ...commit, txn })));
  }

  rowsOf(leaf: number): readonly Row<Overflow>[] | undefined {
    if (leaf >= this.#file.pages) return undefined;
    return unlessDamaged(() => {
      const page = new TreePage(this.#file.read(leaf, 1), { page: leaf, isLeaf: true, txn: this.#txn });
      page.checkOrder({ isLeaf: true, bounds: { low: undefined, high: undefined }, compare: compareBytes });
      const rows: Row<Overflow>[] = [];
      for (let index = 0; index < page.count; index += 1) {
        const value = page.value(index);
        if (value.kind === "tree") return undefined;
        if (value.kind === "overflow" && value.pages !== this.#pagesFor(value.bytes)) return undefined;
        rows.push({ key: page.key(index).toString("latin1"), value: value.kind === "inline" ? value.bytes : value });
      }
      return rows;
    });
  }

  share(page: number, value: Uint8Array): Overflow | undefined {
    const overflow = { kind: "overflow", page, bytes: value.length, pages: this.#pagesFor(value.length) } as const;
    const claims = this.#claimed.subarray(page, page + overflow.pages);
    const isSound = () =>
      overflowValue(this.#file, overflow).equals(value) &&
      isOverflowHeader(this.#file.read(page, 1), overflow, this.#txn);
    if (value.length === 0 || claims.includes(1) || !unlessDamaged(isSound)) return undefined;
    claims.fill(1);
    return overflow;
  }

  /** @returns the tree's header */
  #writeTree(parts: Iterable<Part<Overflow>>, nodeFlags = 0): Buffer {
    let level: Child[] = [];
    let [entries, overflowPages, branchPages] = [0, 0, 0];
    for (const part of parts) {
      const rows = part.kind === "leaf" ? part.rows : part.rows.map((row) => this.#fittedToLeaf(row));
      entries += rows.length;
      for (const { value } of rows) {
        if (Buffer.isBuffer(value)) continue;
        overflowPages += value.pages;
        this.#used.fill(1, value.page, value.page + value.pages);
      }
      if (part.kind === "leaf") {
        this.#used[part.leaf] = 1;
        level.push({ key: firstKey(rows), page: part.leaf });
        continue;
      }
      for (const group of this.#perPage(rows, leafNodeBytes)) {
        const nodes = group.map((row) => leafNode(row, { nodeFlags, txn: this.#txn }));
        level.push({ key: firstKey(group), page: this.#writePage(pageFlags.leaf, nodes) });
      }
    }
    const leafPages = level.length;
    let depth = Math.min(1, leafPages);
    for (; level.length > 1; depth += 1) {
      level = this.#writeBranches(level);
      branchPages += level.length;
    }
    const header = Buffer.alloc(treeBytes);
    header.writeUInt16LE(depth, 6);
    numbers([branchPages, leafPages, overflowPages, entries, level[0]?.page ?? -1]).copy(header, 8);
    return header;
  }

  #writeBranches(children: readonly Child[]): Child[] {
    const groups = this.#perPage(children, ({ key }, index) => nodeHeaderBytes + (index === 0 ? 0 : key.length));
    // A branch needs two children. A full one has three or more.
    const [previous, last] = [groups.at(-2), groups.at(-1)];
    if (previous && last?.length === 1) last.unshift(...previous.splice(-1));
    return groups.map((group) => {
      const nodes = group.map(({ key, page }, index) => newNode(page, index === 0 ? "" : key, Buffer.alloc(0)));
      return { key: firstKey(group), page: this.#writePage(pageFlags.branch, nodes) };
    });
  }

  /** @param bytesOf the size of an item's node at this index of a page */
  #perPage<Item>(items: readonly Item[], bytesOf: (item: Item, index: number) => number): Item[][] {
    const groups: Item[][] = [];
    let [group, room] = [[] as Item[], 0];
    for (const item of items) {
      if (even(bytesOf(item, group.length)) + 2 > room) {
        [group, room] = [[], this.#file.pageBytes - pageHeaderBytes];
        groups.push(group);
      }
      room -= even(bytesOf(item, group.length)) + 2;
      group.push(item);
    }
    return groups;
  }

  /** Any two nodes must fit into a leaf, so a larger value gets pages of its own. */
  #fittedToLeaf(row: Row<Overflow>): Row<Overflow> {
    const { key, value } = row;
    if (!Buffer.isBuffer(value) || 2 * (leafNodeBytes(row) + 2) <= this.#file.pageBytes - pageHeaderBytes) return row;
    const pages = this.#pagesFor(value.length);
    const bytes = Buffer.alloc(pages * this.#file.pageBytes);
    bytes.writeUInt32LE(pages, 20);
    value.copy(bytes, pageHeaderBytes);
    const page = this.#append(pageFlags.overflow, bytes);
    return { key, value: { kind: "overflow", page, pages, bytes: value.length } };
  }

  #writePage(flags: number, nodes: readonly Buffer[]): number {
    const page = Buffer.alloc(this.#file.pageBytes);
    let upper = page.length - pageHeaderBytes;
    for (const [index, node] of nodes.entries()) {
      upper -= even(node.length);
      page.writeUInt16LE(upper, pageHeaderBytes + 2 * index);
      node.copy(page, pageHeaderBytes + upper);
    }
    assert(2 * nodes.length <= upper, "the nodes fit into their page");
    page.writeUInt16LE(2 * nodes.length, 20);
    page.writeUInt16LE(upper, 22);
    return this.#append(flags, page);
  }

  #append(flags: number, pages: Buffer): number {
    const number = this.#nextPage;
    numbers([number, this.#txn]).copy(pages);
    pages.writeUInt16LE(flags, 18);
    this.#options.append(pages);
    this.#nextPage += pages.length / this.#file.pageBytes;
    return number;
  }

  #pagesFor(valueBytes: number): number {
    return Math.ceil((pageHeaderBytes + valueBytes) / this.#file.pageBytes);
  }
}

/** Every unused page must be listed: after the next damage, one that is not free would pass for current. */
function freeRows(used: Uint8Array): readonly Row<Overflow>[] {
  const runs: number[][] = [];
  for (let start = used.indexOf(0, metaPages); start >= 0;) {
    const next = used.indexOf(1, start);
    const end = next < 0 ? used.length : next;
    runs.push(end - start === 1 ? [start] : [start - end, start]);
    start = used.indexOf(0, end);
  }
  // LMDB keeps them in descending order.
  runs.reverse();
  return Array.from({ length: Math.ceil(runs.length / runsPerRow) }, (_, index) => {
    const entries = runs.slice(index * runsPerRow, (index + 1) * runsPerRow).flat();
    return { key: numbers([index + 1]).toString("latin1"), value: numbers([entries.length, ...entries]) };
  });
}

function leafNodeBytes({ key, value }: Row<Overflow>): number {
  return nodeHeaderBytes + key.length + (Buffer.isBuffer(value) ? value.length : overflowBytes);
}

function leafNode({ key, value }: Row<Overflow>, { nodeFlags, txn }: { nodeFlags: number; txn: number }): Buffer {
  return Buffer.isBuffer(value)
    ? newNode(nodeFlags * 2 ** 32 + value.length, key, value)
    : newNode(overflowNodeFlag * 2 ** 32 + value.bytes, key, numbers([value.page, txn, value.pages]));
}

function newNode(lowAndFlags: number, key: string, value: Buffer): Buffer {
  const header = Buffer.alloc(nodeHeaderBytes);
  header.writeUIntLE(lowAndFlags, 0, 6);
  header.writeUInt16LE(key.length, 6);
  return Buffer.concat([header, Buffer.from(key, "latin1"), value]);
}

function firstKey([first]: readonly { readonly key: string }[]): string {
  assert(first !== undefined, "no page is empty");
  return first.key;
}

function numbers(values: readonly number[]): Buffer {
  return Buffer.from(BigInt64Array.from(values, (value) => BigInt(value)).buffer);
}

function even(bytes: number): number {
  return bytes + (bytes % 2);
}
