/**
 * Tracks the damage that was found, repaired, or is pending on this node. It is durable, so that a repair
 * outlives the process and no count ever goes back. Only committed state is reported.
 *
 *     table      key                     value
 *     "upkeep"   "damage"                four f64: records damaged, records repaired, chunks damaged, chunks repaired
 *     "damaged"  "r" or "c", item's key  empty; the row marks this record or chunk as damaged
 */
import { Buffer } from "node:buffer";
import type { Disk, Log, Table, TableWrite } from "@quorumfs/core";
import type { DamageCounts } from "@quorumfs/proto";
import { IntegrityRow } from "./integrity-row.js";

export type DamageKind = "record" | "chunk";

const prefixes: Readonly<Record<DamageKind, Buffer>> = { record: Buffer.from("r"), chunk: Buffer.from("c") };
const rowBytes = 4 * 8;
const zeroCounts: DamageCounts = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };

export class DamageLedger {
  readonly #disk: Disk;
  readonly #countsRow: IntegrityRow;
  readonly #pendingTable: Table;
  #writtenCounts: DamageCounts;
  #durableCounts: DamageCounts;

  constructor(options: { readonly disk: Disk; readonly log: Log }) {
    this.#disk = options.disk;
    this.#countsRow = new IntegrityRow({ ...options, name: "damage" });
    this.#pendingTable = options.disk.table("damaged");
    const row = this.#countsRow.read();
    this.#writtenCounts = this.#durableCounts = (row && decode(row)) ?? zeroCounts;
  }

  /** Totals since the store was created. They never decrease, even after a crash. */
  get counts(): DamageCounts {
    return this.#durableCounts;
  }

  /** The keys of damaged items that are neither repaired nor dropped, at most `max`. */
  *pending(kind: DamageKind, max: number): Generator<Buffer> {
    const prefix = prefixes[kind];
    let remaining = max;
    for (const { key } of this.#pendingTable.range({ start: prefix, end: Buffer.of((prefix[0] ?? 0) + 1) })) {
      if (remaining <= 0) return;
      remaining -= 1;
      yield Buffer.from(key.subarray(1));
    }
  }

  /** Records damage. It persists across restarts until {@link recordRepair} or {@link recordDrop}. */
  recordDamage(kind: DamageKind, key: Uint8Array): Promise<void> {
    const { recordsDamaged, chunksDamaged } = this.#writtenCounts;
    const updatedCounts =
      kind === "record" ? { recordsDamaged: recordsDamaged + 1 } : { chunksDamaged: chunksDamaged + 1 };
    return this.#commit(updatedCounts, { kind, key, value: new Uint8Array(0) });
  }

  /** Records a repair that was verified by reading it back. */
  recordRepair(kind: DamageKind, key: Uint8Array): Promise<void> {
    const { recordsRepaired, chunksRepaired } = this.#writtenCounts;
    const updatedCounts =
      kind === "record" ? { recordsRepaired: recordsRepaired + 1 } : { chunksRepaired: chunksRepaired + 1 };
    return this.#commit(updatedCounts, { kind, key, value: undefined });
  }

  /** Records that the damaged item is no longer needed. */
  recordDrop(kind: DamageKind, key: Uint8Array): Promise<void> {
    return this.#commit({}, { kind, key, value: undefined });
  }

  async #commit(
    updatedCounts: Partial<DamageCounts>,
    row: { readonly kind: DamageKind; readonly key: Uint8Array; readonly value: Uint8Array | undefined },
  ): Promise<void> {
    const counts = (this.#writtenCounts = { ...this.#writtenCounts, ...updatedCounts });
    const writes: readonly TableWrite[] = [
      this.#countsRow.write(encode(counts)),
      { table: this.#pendingTable, key: Buffer.concat([prefixes[row.kind], row.key]), value: row.value },
    ];
    await this.#disk.commit(writes);
    this.#durableCounts = maxOf(this.#durableCounts, counts);
  }
}

function maxOf(a: DamageCounts, b: DamageCounts): DamageCounts {
  return {
    recordsDamaged: Math.max(a.recordsDamaged, b.recordsDamaged),
    recordsRepaired: Math.max(a.recordsRepaired, b.recordsRepaired),
    chunksDamaged: Math.max(a.chunksDamaged, b.chunksDamaged),
    chunksRepaired: Math.max(a.chunksRepaired, b.chunksRepaired),
  };
}

function encode(counts: DamageCounts): Buffer {
  const row = Buffer.allocUnsafe(rowBytes);
  const { recordsDamaged, recordsRepaired, chunksDamaged, chunksRepaired } = counts;
  let offset = 0;
  for (const count of [recordsDamaged, recordsRepaired, chunksDamaged, chunksRepaired])
    offset = row.writeDoubleLE(count, offset);
  return row;
}

function decode(row: Buffer): DamageCounts | undefined {
  if (row.length !== rowBytes) return undefined;
  return {
    recordsDamaged: row.readDoubleLE(0),
    recordsRepaired: row.readDoubleLE(8),
    chunksDamaged: row.readDoubleLE(16),
    chunksRepaired: row.readDoubleLE(24),
  };
}
