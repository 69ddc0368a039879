/** The tables of an LMDB file, read through checked pages; see `tree-reader.ts`. */
import { Buffer } from "node:buffer";
import type { Prefetcher, QuorumError, Table, TableRange } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { differByOneBit } from "../journal/flipped-bit.js";
import { PageCache, type RowCheck } from "./page-cache.js";
import type { PageFetcher } from "./page-fetcher.js";
import { prefetchRange } from "./range-prefetch.js";
import { damageFrom, freePagesOf, metaPages, newestCommit, type PageFile, tablesOf } from "./tree-check.js";
import { type Tree, TreeDamage, type TreePage } from "./tree-page.js";
import { type Snapshot, TreeReader } from "./tree-reader.js";

/** A long free list is reread only every few commits, so that the cost averages about this many entries per commit. */
const freePagesPerCommit = 4096;

const emptyTree: Tree = { depth: 0, pages: 0, entries: 0, root: 0 };
const aboveMostKeys = Buffer.alloc(8, 0xff);
const lowestByte = Buffer.of(0);

export interface StoreReaderOptions {
  /** Returns the file with its current size. */
  readonly file: () => PageFile;
  readonly fetcher?: PageFetcher;
  /**
   * Row checks by table name. A read from one of these that meets a damaged page returns an empty row, which fails its
   * check.
   */
  readonly rowChecks: Readonly<Record<string, RowCheck>>;
  /** @returns the error to throw */
  readonly onDamage: (damage: TreeDamage) => QuorumError;
}

interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface CommitView {
  readonly snapshot: Snapshot;
  readonly trees: ReadonlyMap<string, Tree>;
  readonly readers: Map<string, TreeReader>;
}

/** All methods throw QuorumError `corrupt`. */
export class StoreReader {
  readonly #options: StoreReaderOptions;
  readonly #pages = new PageCache();
  #commitView: CommitView;

  constructor(options: StoreReaderOptions) {
    this.#options = options;
    this.#commitView = this.#readNewestCommit(undefined);
  }

  get names(): readonly string[] {
    return [...this.#commitView.trees.keys()];
  }

  /** The file's bytes that hold tables, and the rest, which later writes can use. */
  get space(): { readonly usedBytes: number; readonly reusableBytes: number } {
    const { snapshot, trees } = this.#commitView;
    const { file, commit } = snapshot;
    const treePages = [commit.main, commit.free, ...trees.values()].reduce((sum, { pages }) => sum + pages, 0);
    const usedPages = Math.min(file.pages, metaPages + treePages);
    return { usedBytes: usedPages * file.pageBytes, reusableBytes: (file.pages - usedPages) * file.pageBytes };
  }

  /** Whether the count of a table's rows may be too high. */
  isMended(table: string): boolean {
    return this.#commitView.trees.get(table)?.isMended === true;
  }

  /** Like {@link refresh}, after the file was replaced by another one with the same rows. */
  reset(): void {
    this.#commitView = this.#readNewestCommit(undefined);
  }

  /**
   * Moves on to the newest commit, and reads each page from the file again when it is next used. LMDB leaves the pages of a commit alone while it writes
   * the next one, so this must be called after each commit, and never during one.
   */
  refresh(): void {
    this.#commitView = this.#readNewestCommit(this.#commitView.snapshot);
  }

  /** A table that does not exist is empty. */
  table(name: string): Table {
    const { fetcher } = this.#options;
    const reader = (): TreeReader => this.#reader(name);
    const prefetcher: Prefetcher | undefined = fetcher && {
      keys: (keys) => fetcher.fetchFor(keys.map((key) => () => reader().get(asBuffer(key)))),
      range: ({ start, end, reverse = false }, rowsMax) =>
        prefetchRange(fetcher, reader, { start: asBuffer(start), end: end && asBuffer(end), reverse, rowsMax }),
    };
    return {
      name,
      get prefetcher() {
        return fetcher?.isCold ? prefetcher : undefined;
      },
      get: (key) => this.#get(name, asBuffer(key)),
      range: (range) => this.#range(name, range),
      count: () => this.#commitView.trees.get(name)?.entries ?? 0,
    };
  }

  /** See {@link TreeReader.checkForWrite}. */
  checkForWrite(table: string, key: Uint8Array, options: { readonly isRemoval: boolean }): Buffer | undefined {
    try {
      return this.#reader(table).checkForWrite(asBuffer(key), options);
    } catch (thrown) {
      throw this.#report(thrown, { table, key });
    }
  }

  /** The leaves that have rows from `start` on. Finish before the next commit. */
  *leaves(table: string, start: Buffer): Generator<TreePage> {
    let key = start;
    try {
      for (const { page, first, endIndex } of this.#reader(table).range(start, undefined, false)) {
        key = page.key(0);
        if (first < endIndex) yield page;
      }
    } catch (thrown) {
      throw this.#report(thrown, { table, key });
    }
  }

  #get(table: string, key: Buffer): Uint8Array | undefined {
    try {
      const value = this.#reader(table).get(key);
      return value && Buffer.from(value);
    } catch (thrown) {
      const error = this.#report(thrown, { table, key });
      if (this.#options.rowChecks[table]) return Buffer.alloc(0);
      throw error;
    }
  }

  *#range(table: string, { start, end, reverse = false, reuseBuffer = false }: TableRange): Generator<Row> {
    let [from, to] = [asBuffer(start), end && asBuffer(end)];
    let reached = reverse ? (to ?? aboveMostKeys) : from;
    try {
      commits: for (;;) {
        const commitView = this.#commitView;
        const reader = this.#reader(table);
        for (const { page, first, endIndex } of reader.range(from, to, reverse)) {
          for (let step = 0; step < endIndex - first; step += 1) {
            const index = reverse ? endIndex - 1 - step : first + step;
            const key = page.key(index);
            reached = key;
            const value = reader.value(page, index);
            yield reuseBuffer ? { key, value } : { key: Buffer.from(key), value: Buffer.from(value) };
            if (commitView === this.#commitView) continue;
            // The pages of an earlier commit may be overwritten by now: continue after this key in the newest one.
            if (reverse) to = key;
            else from = Buffer.concat([key, lowestByte]);
            continue commits;
          }
        }
        return;
      }
    } catch (thrown) {
      throw this.#report(thrown, { table, key: reached });
    }
  }

  #reader(table: string): TreeReader {
    const { snapshot, trees, readers } = this.#commitView;
    return readers.getOrInsertComputed(
      table,
      () => new TreeReader(snapshot, trees.get(table) ?? emptyTree, this.#options.rowChecks[table]),
    );
  }

  #readNewestCommit(previous: Snapshot | undefined): CommitView {
    try {
      this.#pages.expire();
      const { fetcher } = this.#options;
      const file = fetcher?.watch(this.#options.file()) ?? this.#options.file();
      const commit = newestCommit(file);
      if (previous && commit.txn < previous.commit.txn) throw new TreeDamage("the newest commit has disappeared");
      const trees = tablesOf(file, commit);
      for (const name of Object.keys(this.#options.rowChecks)) checkName(name, trees);
      const isFreeListRecent = previous && (commit.txn - previous.free.txn) * freePagesPerCommit < previous.free.count;
      const free = isFreeListRecent ? previous.free : freePagesOf(file, commit);
      const isWhollyChecked = previous?.isWhollyChecked ?? false;
      const snapshot = { file, commit, free, pages: this.#pages, fetcher, isWhollyChecked };
      return { snapshot, trees, readers: new Map() };
    } catch (thrown) {
      throw this.#report(thrown);
    }
  }

  #report(thrown: unknown, near?: { readonly table: string; readonly key: Uint8Array }): QuorumError {
    const damage = damageFrom(thrown);
    if (near) {
      damage.message = `table ${near.table}: ${damage.message}`;
      damage.location = { kind: "key", table: near.table, key: asBuffer(near.key).toString("latin1") };
    }
    return this.#options.onDamage(damage);
  }
}

/** Detects a flipped bit in a table's name, which would otherwise make the table look empty. */
function checkName(name: string, trees: ReadonlyMap<string, Tree>): void {
  if (trees.has(name)) return;
  const nameBytes = Buffer.from(name, "latin1");
  const similarName = [...trees.keys()].find((other) => differByOneBit(Buffer.from(other, "latin1"), nameBytes));
  if (similarName !== undefined) throw new TreeDamage(`table ${name} is stored as ${JSON.stringify(similarName)}`);
}
