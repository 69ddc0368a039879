/**
 * Removes a node's records, contents and promises for some partitions, in commits small enough that votes continue in
 * between. Keys are bucket and path, so this scans all records, and many partitions take no longer than one.
 */
import { Buffer } from "node:buffer";
import { type Clock, type Disk, partitionOf, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "./as-buffer.js";
import type { FileTable } from "./file-table.js";
import { rangeAfterKey, bucketOfKey, type KeyRange, pathOfKey, wholeRange } from "./record-key.js";

/** Rows scanned per event loop turn: a millisecond or two. */
const rowsPerTurn = 512;

export interface PartitionDropOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly files: FileTable;
  /** How many partitions there are; undefined for the default number. */
  readonly partitionCount: number | undefined;
  /** The partitions to remove. */
  readonly partitions: ReadonlySet<number>;
  readonly signal: AbortSignal;
  /** Called after each commit. */
  readonly pause: () => Promise<void>;
}

/** Resolves when everything is gone, durably, or when `signal` is aborted. @throws if the disk failed */
export async function dropRows(options: PartitionDropOptions): Promise<void> {
  const { files } = options;
  await dropFromTable(options, files.records, (row) => files.dropRecord(row));
  await dropFromTable(options, files.promises, ({ key }) => files.dropPromiseOf(key));
}

async function dropFromTable(
  { disk, clock, partitionCount, partitions, signal, pause }: PartitionDropOptions,
  table: FileTable["records"],
  drop: (row: { readonly key: Buffer; readonly value: Buffer }) => readonly TableWrite[],
): Promise<void> {
  let range: KeyRange | undefined = wholeRange;
  while (range && !signal.aborted) {
    const writes: TableWrite[] = [];
    let rows = 0;
    let lastKey: Buffer | undefined;
    for (const { key, value } of table.range(range)) {
      const row = { key: asBuffer(key), value: asBuffer(value) };
      if (partitions.has(partitionOf(bucketOfKey(row.key), pathOfKey(row.key), partitionCount))) {
        writes.push(...drop({ key: Buffer.from(key), value: row.value }));
      }
      rows += 1;
      if (rows < rowsPerTurn) continue;
      lastKey = Buffer.from(key);
      break;
    }
    if (writes.length > 0) {
      await disk.commit(writes);
      await pause();
    } else await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    range = lastKey && rangeAfterKey(range, lastKey);
  }
}
