/**
 * Tracks the damage that was found, repaired, or is pending on this node. It is durable, so that a repair
 * outlives the process and no count ever goes back. Only committed counts are reported.
 *
 *     table      key                     value
 *     "upkeep"   "damage"                four f64: records damaged, records repaired, chunks damaged, chunks repaired
 *     "damaged"  "r" or "c", item's key  empty; the row marks this record or chunk as damaged
 */
import { Buffer } from "node:buffer";
import { type Disk, type Log, type Table, unrepairedCount } from "@quorumfs/core";
import type { DamageCounts } from "@quorumfs/proto";
import { pagesOf, prefixRange } from "../store/chunks/row-range.js";
import { IntegrityRow } from "../maintain/scrub/integrity-row.js";

export type DamageKind = "record" | "chunk";

/** `gone`: no longer needed. */
export type DamageEnd = "repaired" | "gone";

const countNames = ["recordsDamaged", "recordsRepaired", "chunksDamaged", "chunksRepaired"] as const;
const pageItems = 256;

export class DamageLedger {
  /** Totals since the store was created. They never decrease, even after a crash. */
  counts: DamageCounts = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };
  readonly pendingCounts: Record<DamageKind, number> = { record: 0, chunk: 0 };
  readonly #disk: Disk;
  readonly #countsRow: IntegrityRow;
  readonly #table: Table;
  readonly #writtenCounts: DamageCounts;
  /** The rows that are being committed, by key in Latin-1. */
  readonly #committing = new Map<string, { readonly isPending: boolean }>();

  constructor(options: { readonly disk: Disk; readonly log: Log }) {
    this.#disk = options.disk;
    this.#countsRow = new IntegrityRow({ ...options, name: "damage" });
    this.#table = options.disk.table("damaged");
    const row = this.#countsRow.read();
    if (row?.length === 8 * countNames.length)
      for (const [at, name] of countNames.entries()) this.counts[name] = row.readDoubleLE(8 * at);
    this.#writtenCounts = { ...this.counts };
    for (const kind of ["record", "chunk"] as const)
      for (const page of this.pending(kind)) this.pendingCounts[kind] += page.length;
  }

  /** The counts, with that of the items that no longer need a repair. */
  get report(): DamageCounts {
    const gone = unrepairedCount(this.#writtenCounts) - this.pendingCounts.record - this.pendingCounts.chunk;
    return gone > 0 ? { ...this.counts, gone } : this.counts;
  }

  /** The keys of the damaged items that begin with `prefix`. Each page is read when it is asked for. */
  *pending(kind: DamageKind, prefix: Uint8Array = Buffer.alloc(0)): Generator<readonly Buffer[]> {
    for (const page of pagesOf(this.#table, pageItems, prefixRange(rowKeyOf(kind, prefix))))
      yield page.map(({ key }) => key.subarray(1));
  }

  /**
   * Records that an item is damaged, or that its damage has ended.
   *
   * @returns undefined if that is known already; otherwise a promise that resolves when it is durable
   */
  record(kind: DamageKind, itemKey: Uint8Array, state: "damaged" | DamageEnd): Promise<void> | undefined {
    const key = rowKeyOf(kind, itemKey);
    const [name, entry] = [key.toString("latin1"), { isPending: state === "damaged" }];
    if ((this.#committing.get(name)?.isPending ?? this.#table.get(key) !== undefined) === entry.isPending) return;
    this.#committing.set(name, entry);
    this.pendingCounts[kind] += entry.isPending ? 1 : -1;
    if (state !== "gone") this.#writtenCounts[`${kind}s${entry.isPending ? "Damaged" : "Repaired"}`] += 1;
    const counts = { ...this.#writtenCounts };
    const row = Buffer.allocUnsafe(8 * countNames.length);
    for (const [at, countName] of countNames.entries()) row.writeDoubleLE(counts[countName], 8 * at);
    const value = entry.isPending ? new Uint8Array(0) : undefined;
    return this.#disk.commit([this.#countsRow.write(row), { table: this.#table, key, value }]).then(() => {
      if (this.#committing.get(name) === entry) this.#committing.delete(name);
      if (countNames.every((each) => counts[each] >= this.counts[each])) this.counts = counts;
    });
  }
}

function rowKeyOf(kind: DamageKind, itemKey: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(kind === "record" ? "r" : "c"), itemKey]);
}
