/**
 * Writes a commit for a damaged LMDB file, which LMDB cannot do, since it has to follow the damaged pages. Its trees
 * share the sound leaves and values; all other pages are new, and lie behind the end of the file.
 */
import { Buffer } from "node:buffer";
import { PageSet } from "../lmdb/page-set.js";
import { metaPages, overflowValue, type PageFile, unlessDamaged } from "../lmdb/tree-check.js";
import { compareBytes, isOverflowHeader, type Overflow, TreePage } from "../lmdb/tree-page.js";
import { type CommitOptions, PageWriter } from "./page-writer.js";
import { type DamagedTree, type Part, partsOfTables, type PlacedWrite, type Row } from "./shared-leaves.js";

/** @returns both meta pages. Until they are written, the file holds the same store as before */
export function appendCommit(writes: Iterable<PlacedWrite>, options: CommitOptions): Buffer {
  return new CommitWriter(options).run(writes);
}

class CommitWriter implements DamagedTree<Overflow> {
  readonly #file: PageFile;
  readonly #endPage: number;
  readonly #writer: PageWriter;
  /** The pages of shared values. Two rows must not share one. */
  readonly #claimed = new PageSet();
  /** The pages that the new commit shares. */
  readonly #used = new PageSet();

  constructor(options: CommitOptions) {
    this.#file = options.file;
    this.#endPage = options.endPage;
    this.#writer = new PageWriter(options);
  }

  run(writes: Iterable<PlacedWrite>): Buffer {
    const tables = new Map<string, Buffer>();
    for (const [name, parts] of partsOfTables(writes, this)) tables.set(name, this.#writer.tree(this.#marking(parts)));
    return this.#writer.commit(tables, this.#unusedPages());
  }

  rowsOf(leaf: number): readonly Row<Overflow>[] | undefined {
    if (leaf >= this.#file.pages) return undefined;
    return unlessDamaged(() => {
      const page = new TreePage(this.#file.read(leaf, 1), { page: leaf, isLeaf: true, txn: this.#writer.txn });
      page.checkOrder({ isLeaf: true, bounds: { low: undefined, high: undefined }, compare: compareBytes });
      const rows: Row<Overflow>[] = [];
      for (let index = 0; index < page.count; index += 1) {
        const value = page.value(index);
        if (value.kind === "tree") return undefined;
        if (value.kind === "overflow" && value.pages !== this.#writer.pagesFor(value.bytes)) return undefined;
        rows.push({ key: page.key(index).toString("latin1"), value: value.kind === "inline" ? value.bytes : value });
      }
      return rows;
    });
  }

  share(page: number, value: Uint8Array): Overflow | undefined {
    const overflow = {
      kind: "overflow",
      page,
      bytes: value.length,
      pages: this.#writer.pagesFor(value.length),
    } as const;
    const isClaimed = Array.from({ length: overflow.pages }, (_, index) => this.#claimed.has(page + index)).includes(
      true,
    );
    const isSound = () =>
      overflowValue(this.#file, overflow).equals(value) &&
      isOverflowHeader(this.#file.read(page, 1), overflow, this.#writer.txn);
    if (value.length === 0 || isClaimed || !unlessDamaged(isSound)) return undefined;
    this.#claimed.addRun(page, overflow.pages);
    return overflow;
  }

  store(row: Row<Overflow>): Row<Overflow> {
    return this.#writer.fittedToLeaf(row);
  }

  *#marking(parts: Iterable<Part<Overflow>>): Generator<Part<Overflow>> {
    for (const part of parts) {
      if (part.kind === "leaf") this.#used.add(part.leaf);
      for (const { value } of part.rows) if (!Buffer.isBuffer(value)) this.#used.addRun(value.page, value.pages);
      yield part;
    }
  }

  /** Every unused page must be listed: after the next damage, one that is not free would pass for current. */
  *#unusedPages(): Generator<number> {
    for (let page = metaPages; page < this.#endPage; page += 1) if (!this.#used.has(page)) yield page;
  }
}
