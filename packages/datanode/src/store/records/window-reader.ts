/**
 * Reads a window of a bucket for a state query. Replicas are almost always equal, so for most of its files a node
 * returns only a 64-bit digest per partition. One replica of each partition returns the rows, filtered before they are
 * encoded. All replicas return everything only where the digests differ.
 *
 * It reads from the disk and verifies checksums, so that a damaged record shows up as a difference. It works in steps,
 * so that votes can continue.
 */
import { Buffer } from "node:buffer";
import {
  type Clock,
  fileHashOf,
  isDeleteMarker,
  partitionOfUtf8,
  type RangeEntry,
  type Table,
  withBlock,
  zeroBallot,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { ScanPart } from "@quorumfs/proto";
import {
  rangeAfterKey,
  rangeAfterPath,
  keySeed,
  type KeyRange,
  pathOfKey,
  prefixRange,
  rangeUpToPath,
} from "./record-key.js";
import { openRecord, type StoredRecord } from "./record.js";
import { WindowRows } from "./window-rows.js";
import { WindowTallies } from "./window-tallies.js";
import type { Window, WindowRequest } from "./window.js";
import { beginStep, fetchStep, rowsOfStep } from "../scan-steps.js";

/** Records read before yielding to the event loop: about a millisecond of work. */
const stepRecordsMax = 512;

/** A window ends at about this size, a quarter of the message limit, since many nodes' rows form one page. */
const windowBytesMax = 1024 * 1024;

/** Approximate size in a message, excluding the path, of a _copy_: a record that is sent where the digests differ. */
const copyBytes = 112;

/** Where the path begins in a key, after the bucket id. */
const pathStart = 4;

const markerAttributes = withBlock([], { id: 0, revision: 0, isMarker: true });

const noAttributes: ReadonlyMap<string, string> = new Map();

export interface WindowReaderOptions {
  readonly records: Table;
  readonly clock: Clock;
  readonly onDamage: (key: Buffer) => void;
  /** Resolves when everything that was written before is durable. */
  readonly settled: () => Promise<void>;
}

/** A window being read. */
interface WindowDraft {
  readonly request: WindowRequest;
  readonly tallies: WindowTallies;
  readonly rows: WindowRows;
  readonly copies: RangeEntry[];
  copiesBytes: number;
  scannedRecords: number;
}

export class WindowReader {
  readonly #options: WindowReaderOptions;

  constructor(options: WindowReaderOptions) {
    this.#options = options;
  }

  async read(request: WindowRequest): Promise<Window> {
    const { bucket, prefix, after, until, parts } = request;
    const { records } = this.#options;
    let range: KeyRange | undefined = prefixRange(bucket, prefix);
    if (after !== "") range = rangeAfterPath(range, bucket, after);
    if (until !== "") range = rangeUpToPath(range, bucket, until);
    const draft: WindowDraft = {
      request,
      tallies: new WindowTallies(parts.length),
      rows: new WindowRows(),
      copies: [],
      copiesBytes: 0,
      scannedRecords: 0,
    };
    let lastKey: Buffer | undefined;
    for (;;) {
      if (records.prefetcher) await fetchStep(records, range, Math.min(request.limit, stepRecordsMax));
      lastKey = this.#step(range, draft);
      if (lastKey === undefined || isFull(draft)) break;
      range = rangeAfterKey(range, lastKey);
      await this.#endOfTurn();
    }
    // Return only durable state.
    await this.#options.settled();
    return {
      lastPath: lastKey && pathOfKey(lastKey),
      tallies: draft.tallies.encoded(),
      rows: draft.rows.columns(),
      copies: draft.copies,
    };
  }

  /** @returns the last key that was scanned; undefined at the end of the range */
  #step(range: KeyRange, draft: WindowDraft): Buffer | undefined {
    const { records, clock } = this.#options;
    const isOver = beginStep({ clock, rowsMax: rowsOfStep(records, stepRecordsMax) });
    for (const { key, value } of records.range({ ...range, reuseBuffer: true })) {
      this.#addRecord(draft, asBuffer(key), value);
      draft.scannedRecords += 1;
      if (isOver() || isFull(draft)) return Buffer.from(key);
    }
    return undefined;
  }

  #addRecord(draft: WindowDraft, key: Buffer, bytes: Uint8Array): void {
    const { bucket, parts, sizeMin, sizeMax } = draft.request;
    const partition = partitionOfUtf8(bucket, key, { start: pathStart, partitions: parts.length });
    const part = parts[partition];
    if (part === undefined || part === ScanPart.SCAN_PART_UNSPECIFIED) return;
    const record = openRecord({ seed: keySeed(key) }, asBuffer(bytes));
    if (part === ScanPart.SCAN_PART_COPIES) {
      draft.copies.push(copyOf(pathOfKey(key), record));
      draft.copiesBytes += key.length + copyBytes;
    }
    if (!record) {
      draft.tallies.addDamaged(partition);
      this.#options.onDamage(Buffer.from(key));
      return;
    }
    if (record.isTombstone) return;
    draft.tallies.add(partition, fileHashOf(key), record.version);
    if (part !== ScanPart.SCAN_PART_COUNT && part !== ScanPart.SCAN_PART_ROWS) return;
    const { size } = record;
    if (size < sizeMin || size > sizeMax) return;
    draft.tallies.count(partition, size);
    if (part === ScanPart.SCAN_PART_ROWS) draft.rows.add({ key, pathStart, record, partition });
  }

  async #endOfTurn(): Promise<void> {
    await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
  }
}

function isFull({ request, scannedRecords, rows, copiesBytes }: WindowDraft): boolean {
  return scannedRecords >= request.limit || rows.bytes + copiesBytes >= windowBytesMax;
}

function copyOf(path: string, record: StoredRecord | undefined): RangeEntry {
  if (!record) return { kind: "corrupt", path };
  // Drop the attributes, which may be long, except where they distinguish a delete marker from a tombstone.
  const listedValue = record.listedValue();
  const value = { ...listedValue, attributes: isDeleteMarker(listedValue) ? markerAttributes : noAttributes };
  return { kind: "record", path, accepted: record.accepted, value, committed: zeroBallot };
}
