/**
 * Lists the tombstones that are to be collected, so that finding them does not take a scan of all records.
 *
 * A row is only a key: the time of the delete, then the record's key. The time comes first, so that new rows share
 * the last page. Rows change in the same commit as their record. They are hints: each is checked against its record
 * before use, and a scan adds those that are missing.
 */
import { Buffer } from "node:buffer";
import type { BucketId, Clock, Disk, Table, TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { wholeTable } from "../chunks/row-range.js";
import { fetchStep, readStep, stepsOf } from "../scan-steps.js";
import { bucketOfKey, keySeed, pathOfKey, rangeAfterKey, wholeRange } from "./record-key.js";
import { openRecord, type StoredRecord } from "./record.js";

const timeBytes = 8;
const noValue = new Uint8Array(0);

/** About a millisecond of work. */
const rowsPerStep = 256;

export interface Tombstone {
  readonly bucket: BucketId;
  readonly path: string;
  readonly modifiedAtMs: number;
}

export class TombstoneIndex {
  readonly #disk: Disk;
  readonly #table: Table;
  readonly #records: Table;

  constructor(disk: Disk) {
    this.#disk = disk;
    this.#table = disk.table("tombstones");
    this.#records = disk.table("records");
  }

  /** A large number lags by a few seconds. */
  get count(): number {
    return this.#table.count({ mayLag: true });
  }

  /** Adds to `writes` what the replacement of a record does to the index. */
  update(key: Buffer, before: StoredRecord | undefined, after: StoredRecord | undefined, writes: TableWrite[]): void {
    const [oldRow, newRow] = [rowOf(key, before), rowOf(key, after)];
    if (oldRow && !newRow?.equals(oldRow)) writes.push({ table: this.#table, key: oldRow, value: undefined });
    if (newRow) writes.push({ table: this.#table, key: newRow, value: noValue });
  }

  /** All tombstones, oldest first. Removes the rows that match no record. */
  async *pages(clock: Clock): AsyncGenerator<readonly Tombstone[]> {
    const stale: TableWrite[] = [];
    const prefetchFor = (rows: readonly Buffer[]) =>
      this.#records.prefetcher?.keys(rows.map((row) => row.subarray(timeBytes)).filter((key) => key.length > 0));
    const tombstoneOf = (row: Buffer): Tombstone | undefined => {
      const key = row.subarray(timeBytes);
      const record = recordIn(key, key.length > 0 ? this.#records.get(key) : undefined);
      if (record && rowOf(key, record)?.equals(row))
        return { bucket: bucketOfKey(key), path: pathOfKey(key), modifiedAtMs: record.modifiedAtMs };
      stale.push({ table: this.#table, key: Buffer.from(row), value: undefined });
      return undefined;
    };
    const steps = stepsOf(this.#table, wholeTable, { clock, rowsMax: rowsPerStep, prefetchFor }, tombstoneOf);
    for await (const tombstones of steps) {
      if (stale.length > 0) await this.#disk.commit(stale.splice(0));
      yield tombstones;
    }
  }

  /**
   * Scans a few records for tombstones that have no row.
   *
   * @param after the last key of the previous step; empty at the beginning
   * @returns the rows to add, and where to continue; undefined at the end
   */
  async findUnlisted(
    after: Buffer,
    clock: Clock,
  ): Promise<{ readonly writes: readonly TableWrite[]; readonly after: Buffer | undefined }> {
    const range = rangeAfterKey(wholeRange, after);
    await fetchStep(this.#records, range, rowsPerStep);
    const { items: rows, lastKey } = readStep(this.#records, range, { clock, rowsMax: rowsPerStep }, (key, value) =>
      rowOf(key, recordIn(key, value)),
    );
    // A row whose record changes meanwhile does no harm, since `pages` removes it.
    const fetching = this.#table.prefetcher?.keys(rows);
    if (fetching) await fetching;
    const unlisted = rows.filter((row) => !this.#table.get(row));
    return { writes: unlisted.map((key) => ({ table: this.#table, key, value: noValue })), after: lastKey };
  }
}

/** A versioned tombstone, such as a delete marker, belongs to the file's history and must stay. */
export function isCollectable(record: StoredRecord | undefined): record is StoredRecord {
  return record !== undefined && record.isTombstone && !record.isVersioned;
}

function rowOf(key: Buffer, record: StoredRecord | undefined): Buffer | undefined {
  if (!isCollectable(record)) return undefined;
  const row = Buffer.allocUnsafe(timeBytes + key.length);
  row.writeDoubleBE(record.modifiedAtMs);
  row.set(key, timeBytes);
  return row;
}

function recordIn(key: Buffer, row: Uint8Array | undefined): StoredRecord | undefined {
  return row && openRecord({ seed: keySeed(key) }, asBuffer(row));
}
