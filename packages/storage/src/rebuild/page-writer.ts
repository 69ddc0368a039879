/** Appends the pages of one commit to an LMDB file, without LMDB. `tree-page.ts` describes their layout. */
import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import { newMetaPage } from "../lmdb/meta-page.js";
import { runsOf } from "../lmdb/page-set.js";
import { metaPages, type PageFile } from "../lmdb/tree-check.js";
import {
  nodeHeaderBytes,
  type Overflow,
  overflowBytes,
  overflowNodeFlag,
  pageFlags,
  pageHeaderBytes,
  subTreeNodeFlag,
  treeBytes,
} from "../lmdb/tree-page.js";
import type { Child } from "../tree/tree-update.js";
import { BranchBuilder } from "./branch-builder.js";
import type { Part, Row } from "./shared-leaves.js";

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

export class PageWriter {
  readonly txn: number;
  readonly #options: CommitOptions;
  readonly #file: PageFile;
  #nextPage: number;

  constructor(options: CommitOptions) {
    const { file, highestTxn, endPage } = options;
    this.#options = options;
    this.#file = file;
    // The rows of the list of free pages take the numbers of earlier transactions as their keys.
    this.txn = Math.max(highestTxn, Math.ceil(endPage / runsPerRow)) + 2;
    this.#nextPage = endPage;
  }

  /**
   * Writes the lists of tables and of free pages, and makes all pages durable.
   *
   * @param tables the header of each tree, by name
   * @param freePages in ascending order
   * @returns both meta pages. Until they are written, the file holds the same store as before
   */
  commit(tables: ReadonlyMap<string, Buffer>, freePages: Iterable<number>): Buffer {
    const rows = [...tables].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, value]) => ({ key: `${name}\0`, value }));
    const free = this.tree([{ kind: "rows", rows: [...freeRows(freePages)] }]);
    // In a file without meta pages, the list of tables alone makes a commit count.
    this.#options.flush();
    const main = this.tree([{ kind: "rows", rows }], subTreeNodeFlag);
    this.#options.flush();
    const commit = { pageBytes: this.#file.pageBytes, lastPage: this.#nextPage - 1, main, free };
    const txns = [this.txn, this.txn + 1].sort((a, b) => (a % metaPages) - (b % metaPages));
    return Buffer.concat(txns.map((txn) => newMetaPage({ ...commit, txn })));
  }

  /** @returns the tree's header */
  tree(parts: Iterable<Part<Overflow>>, nodeFlags = 0): Buffer {
    let [entries, overflowPages, branchPages, leafPages] = [0, 0, 0, 0];
    const builder = new BranchBuilder((children) => {
      const branches = this.branches(children);
      branchPages += branches.length;
      return branches;
    });
    for (const part of parts) {
      const rows = part.kind === "leaf" ? part.rows : part.rows.map((row) => this.fittedToLeaf(row));
      entries += rows.length;
      for (const { value } of rows) if (!Buffer.isBuffer(value)) overflowPages += value.pages;
      const leaves = part.kind === "leaf" ? [{ key: firstKey(rows), id: part.leaf }] : this.leaves(rows, nodeFlags);
      leafPages += leaves.length;
      for (const leaf of leaves) builder.add(leaf);
    }
    const { root = -1, depth } = builder.finish();
    const header = Buffer.alloc(treeBytes);
    header.writeUInt16LE(depth, 6);
    numbers([branchPages, leafPages, overflowPages, entries, root]).copy(header, 8);
    return header;
  }

  leaves(rows: readonly Row<Overflow>[], nodeFlags = 0): Child[] {
    return this.#perPage(rows, leafNodeBytes).map((group) => {
      const nodes = group.map((row) => leafNode(row, { nodeFlags, txn: this.txn }));
      return { key: firstKey(group), id: this.#writePage(pageFlags.leaf, nodes) };
    });
  }

  branches(children: readonly Child[]): Child[] {
    const groups = this.#perPage(children, ({ key }, index) => nodeHeaderBytes + (index === 0 ? 0 : key.length));
    // A branch needs two children. A full one has three or more.
    const [previous, last] = [groups.at(-2), groups.at(-1)];
    if (previous && last?.length === 1) last.unshift(...previous.splice(-1));
    return groups.map((group) => {
      const nodes = group.map(({ key, id }, index) => newNode(id, index === 0 ? "" : key, Buffer.alloc(0)));
      return { key: firstKey(group), id: this.#writePage(pageFlags.branch, nodes) };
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
  fittedToLeaf(row: Row<Overflow>): Row<Overflow> {
    const { key, value } = row;
    if (!Buffer.isBuffer(value) || 2 * (leafNodeBytes(row) + 2) <= this.#file.pageBytes - pageHeaderBytes) return row;
    const pages = this.pagesFor(value.length);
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
    numbers([number, this.txn]).copy(pages);
    pages.writeUInt16LE(flags, 18);
    this.#options.append(pages);
    this.#nextPage += pages.length / this.#file.pageBytes;
    return number;
  }

  pagesFor(valueBytes: number): number {
    return Math.ceil((pageHeaderBytes + valueBytes) / this.#file.pageBytes);
  }
}

function* freeRows(pages: Iterable<number>): Generator<Row<Overflow>> {
  const runs: number[][] = [];
  let txn = 0;
  const takeRow = (): Row<Overflow> => {
    // LMDB keeps them in descending order.
    const entries = runs.splice(0).reverse().flat();
    return { key: numbers([(txn += 1)]).toString("latin1"), value: numbers([entries.length, ...entries]) };
  };
  for (const { first, count } of runsOf(pages))
    if (runs.push(count === 1 ? [first] : [-count, first]) === runsPerRow) yield takeRow();
  if (runs.length > 0) yield takeRow();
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
