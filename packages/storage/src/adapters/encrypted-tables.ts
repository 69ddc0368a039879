/**
 * Encrypted tables. LMDB sees only encrypted rows with numeric keys, which hold a B+-tree. Row 0 records the tree's
 * root and its tables; each table has a number that prefixes its keys.
 *
 * LMDB's own encryption is not used: lmdb-js derives a page's key stream from the page number alone, so anyone with two
 * versions of a page (from a backup or an SSD's spare blocks) could recover both.
 */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { corrupt, type Prefetcher, QuorumError, Semaphore, type Table, type TableRange } from "@quorumfs/core";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import type { RewriteStep } from "../encryption/rewrite-step.js";
import { RowCipher } from "../encryption/row-cipher.js";
import { latin1 } from "../journal/layer.js";
import type { LostRows } from "../mend/mend-notes.js";
import { partOf } from "../salvage/encrypted-salvage.js";
import type { TreeChange } from "../tree/node-change.js";
import { emptyTree, type NodeLocation, OrderedTree, type TreeRows } from "../tree/ordered-tree.js";
import type { TreePrefetch } from "../tree/tree-prefetch.js";
import { decodeRoot, encodeRoot, rootRow, rowKeyOf, rowNumberOf, rowsTable, type TreeRoot } from "../tree/tree-root.js";
import type { LmdbWrite, Tables } from "./lmdb-tables.js";

const tablesMax = 250;

/** Changes applied or rows encrypted per event loop turn. Each takes about 20 µs. */
const itemsPerTurn = 64;

// Limits of one rewrite step: rows checked for an old data key, and bytes re-encrypted.
const rowsPerRewrite = 1024;
const bytesPerRewrite = 256 * 1024;

/** A row's number and content. Undefined content means that the row is deleted. */
type Row = readonly [number: number, bytes: Uint8Array | undefined];

interface TableState {
  /** The table's number, which is the first byte of each of its keys in the tree. */
  readonly number: number;
  count: number;
}

export class EncryptedTables implements Tables {
  readonly #lmdb: Tables;
  readonly #rows: Table;
  readonly #cipher: RowCipher;
  readonly #tree: OrderedTree;
  readonly #states = new Map<string, TableState>();
  readonly #tables = new Map<string, EncryptedTable>();
  /** Tree rows that are not durable yet. If a write fails, the next one includes them again. */
  readonly #unwrittenRows = new Map<number, Uint8Array | undefined>();
  /**
   * Set if damage has stopped a write halfway through the tree. No commit may follow: the first half of a checkpoint says
   * that the journal has been applied.
   */
  #halfwayFailure: QuorumError | undefined;
  /** The last row checked for an old data key. */
  #lastCheckedRow = -1;
  #isRewriteComplete = false;
  /** Serializes changes. */
  readonly #turns = new Semaphore({ unitsMax: 1 });

  /**
   * @param options.lmdb owned by this object and closed with it
   * @throws QuorumError `corrupt`
   */
  constructor(options: { readonly lmdb: Tables; readonly keys: DataKeys } & Pick<TreeRows, "onDamage">) {
    const { lmdb, keys, ...damage } = options;
    this.#lmdb = lmdb;
    this.#rows = this.#lmdb.table(rowsTable);
    this.#cipher = new RowCipher({ keys, salt: randomBytes(saltBytes) });
    const root = this.#readRoot();
    for (const [name, state] of root?.tables ?? []) this.#states.set(name, { ...state });
    this.#tree = new OrderedTree({ ...damage, read: (id) => this.#read(id) }, root?.treeState ?? emptyTree);
  }

  get reusableBytes(): number {
    return this.#lmdb.reusableBytes;
  }

  /** Reads the whole tree. @throws QuorumError `corrupt` */
  check(): void {
    this.#tree.check();
  }

  table(name: string): Table {
    return this.#tables.getOrInsertComputed(
      name,
      () => new EncryptedTable({ name, state: this.#stateOf(name), tree: this.#tree, rows: this.#rows }),
    );
  }

  apply(writes: readonly LmdbWrite[]): Promise<void> {
    return this.#turns.run(async () => {
      const changes = this.#changesOf(writes);
      for (let start = 0; start < changes.length; start += itemsPerTurn) {
        if (start > 0) await endOfTurn();
        const some = changes.slice(start, start + itemsPerTurn);
        const keys = some.map(({ key }) => key);
        await prefetchOf(this.#tree, this.#rows).keys(keys, "change");
        try {
          this.#applyToTree(some);
        } catch (thrown) {
          if (start > 0) this.#halfwayFailure = QuorumError.from(thrown);
          throw thrown;
        }
      }
      const rows = this.#rowsToWrite();
      const encrypted: LmdbWrite[] = [];
      for (let start = 0; start < rows.length; start += itemsPerTurn) {
        await endOfTurn();
        encrypted.push(...this.#encryptRows(rows.slice(start, start + itemsPerTurn)));
      }
      await this.#lmdb.apply(encrypted);
      this.#markDurable();
    });
  }

  applySync(writes: readonly LmdbWrite[]): void {
    this.#applyToTree(this.#changesOf(writes));
    this.#lmdb.applySync(this.#encryptRows(this.#rowsToWrite()));
    this.#markDurable();
  }

  /**
   * Removes a leaf that cannot be read. The counts of its tables stay as they are. Close the store if this throws.
   *
   * @param noteOf writes for the same commit
   * @returns false if there is no such leaf. A row that is missing altogether may yet be found by a scan
   */
  dropDamagedLeaf(location: NodeLocation, noteOf: (lost: readonly LostRows[]) => readonly LmdbWrite[]): boolean {
    const bounds = this.#rows.get(rowKeyOf(location.row)) && this.#tree.giveUpLeaf(location);
    if (!bounds) return false;
    const { lower = "", upper } = bounds;
    const range = {
      start: Buffer.from(lower, "latin1"),
      end: upper === undefined ? undefined : Buffer.from(upper, "latin1"),
    };
    const inUse = [...this.#states].filter(([, { count }]) => count > 0);
    const note = noteOf(
      inUse.flatMap(([table, { number }]) => partOf(range, number).map((part) => ({ table, ...part }))),
    );
    this.#applyToTree([{ key: lower, value: undefined }]);
    this.applySync(note);
    return true;
  }

  /** Packs the tree's rows into fewer leaves, and yields after each commit. */
  async *pack(): AsyncGenerator<void> {
    for (let next = await this.#packFrom(""); next !== undefined; next = await this.#packFrom(next)) yield;
  }

  #packFrom(start: string): Promise<string | undefined> {
    return this.#turns.run(async () => {
      await this.#rows.prefetcher?.keys(this.#tree.leavesToPack(start).map(rowKeyOf));
      const { rows, end } = this.#tree.pack(start);
      if (rows.size === 0) return end;
      for (const [id, bytes] of rows) this.#unwrittenRows.set(id, bytes);
      await this.#lmdb.apply(this.#encryptRows(this.#rowsToWrite()));
      this.#markDurable();
      return end;
    });
  }

  async rewriteSome(): Promise<RewriteStep | undefined> {
    return this.#isRewriteComplete ? undefined : this.#turns.run(() => this.#rewrite());
  }

  async close(): Promise<void> {
    await this.#turns.settled();
    await this.#lmdb.close();
  }

  async #rewrite(): Promise<RewriteStep> {
    const writes: LmdbWrite[] = [];
    let lastRow = this.#lastCheckedRow;
    let rowsChecked = 0;
    let bytes = 0;
    const range = { start: rowKeyOf(lastRow + 1) };
    await this.#rows.prefetcher?.range(range, rowsPerRewrite);
    for (const { key, value } of this.#rows.range(range)) {
      if (rowsChecked === rowsPerRewrite || bytes >= bytesPerRewrite) break;
      rowsChecked += 1;
      const id = Buffer.from(key);
      lastRow = rowNumberOf(id) ?? lastRow + 1;
      // A damaged row is re-encrypted with whatever is still readable.
      const plaintext = this.#cipher.isOutdated(value) ? this.#cipher.decrypt(id, value) : undefined;
      if (!plaintext) continue;
      bytes += value.length;
      writes.push({ table: rowsTable, key: id, value: this.#cipher.encrypt(id, plaintext) });
    }
    if (writes.length > 0) await this.#lmdb.apply(writes);
    this.#lastCheckedRow = lastRow;
    this.#isRewriteComplete = rowsChecked === 0;
    return { bytes, share: this.#isRewriteComplete ? 1 : this.#lastCheckedRow / this.#tree.state.nextRow };
  }

  /** The last write of each key, in the order of the tree. */
  #changesOf(writes: readonly LmdbWrite[]): readonly TreeChange[] {
    const newest = new Map<string, Uint8Array | undefined>();
    for (const { table, key, value } of writes) newest.set(prefixOf(this.#stateOf(table)) + latin1(key), value);
    return [...newest].map(([key, value]) => ({ key, value })).sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  #markDurable(): void {
    this.#unwrittenRows.clear();
    this.#tree.markDurable();
  }

  #applyToTree(changes: readonly TreeChange[]): void {
    const counts = new Map<number, number>();
    const changed = this.#tree.change(changes, (key, difference) => {
      const number = key.charCodeAt(0);
      counts.set(number, (counts.get(number) ?? 0) + difference);
    });
    for (const [id, bytes] of changed) this.#unwrittenRows.set(id, bytes);
    for (const state of this.#states.values()) state.count += counts.get(state.number) ?? 0;
  }

  /** Sorted by row number, because adjacent rows share a page. */
  #rowsToWrite(): readonly Row[] {
    if (this.#halfwayFailure) throw this.#halfwayFailure;
    const root = encodeRoot({ treeState: this.#tree.state, tables: this.#states });
    return [...this.#unwrittenRows, [rootRow, root] as const].sort(([a], [b]) => a - b);
  }

  #encryptRows(rows: readonly Row[]): readonly LmdbWrite[] {
    return rows.map(([id, bytes]) => {
      const key = rowKeyOf(id);
      return { table: rowsTable, key, value: bytes && this.#cipher.encrypt(key, bytes) };
    });
  }

  #read(id: number): Buffer | undefined {
    const key = rowKeyOf(id);
    const row = this.#rows.get(key);
    return row && this.#cipher.decrypt(key, row);
  }

  #readRoot(): TreeRoot | undefined {
    if (this.#rows.count() === 0) return undefined;
    const row = this.#read(rootRow);
    const root = row && decodeRoot(row);
    if (root) return root;
    throw corrupt("the first row of the encrypted store is damaged");
  }

  #stateOf(name: string): TableState {
    let state = this.#states.get(name);
    if (!state) {
      if (this.#states.size >= tablesMax) throw new RangeError("too many tables");
      state = { number: this.#states.size + 1, count: 0 };
      this.#states.set(name, state);
    }
    return state;
  }
}

class EncryptedTable implements Table {
  readonly name: string;
  readonly #state: TableState;
  readonly #prefix: string;
  readonly #tree: OrderedTree;
  readonly #rows: Table;

  constructor(options: {
    readonly name: string;
    readonly state: TableState;
    readonly tree: OrderedTree;
    readonly rows: Table;
  }) {
    this.name = options.name;
    this.#state = options.state;
    this.#prefix = prefixOf(options.state);
    this.#tree = options.tree;
    this.#rows = options.rows;
  }

  get prefetcher(): Prefetcher | undefined {
    if (!this.#rows.prefetcher) return undefined;
    const prefetch = (): TreePrefetch => prefetchOf(this.#tree, this.#rows);
    const inTree = (key: Uint8Array): string => this.#prefix + latin1(key);
    return {
      keys: (keys) => prefetch().keys(keys.map(inTree), "read"),
      range: ({ start, end, reverse = false }, rowsMax) =>
        prefetch().range({ start: inTree(start), end: this.#upperBound(end), reverse, rowsMax }),
    };
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#tree.get(this.#prefix + latin1(key));
  }

  *range({ start, end, reverse }: TableRange): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
    for (const { key, value } of this.#tree.range(this.#prefix + latin1(start), this.#upperBound(end), reverse))
      yield { key: Buffer.from(key.slice(1), "latin1"), value };
  }

  count(): number {
    return this.#state.count;
  }

  #upperBound(end: Uint8Array | undefined): string {
    return end ? this.#prefix + latin1(end) : String.fromCharCode(this.#state.number + 1);
  }
}

function prefetchOf(tree: OrderedTree, rows: Table): TreePrefetch {
  // The file may count as warm again halfway, but the caller relies on all rows being fetched.
  let { prefetcher } = rows;
  return tree.prefetch({
    isCold: () => (prefetcher ??= rows.prefetcher) !== undefined,
    fetch: (ids) => prefetcher?.keys(ids.map(rowKeyOf)),
  });
}

function prefixOf({ number }: TableState): string {
  return String.fromCharCode(number);
}

function endOfTurn(): Promise<void> {
  return new Promise<void>((resolve) => void setImmediate(resolve));
}
