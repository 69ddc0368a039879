import { Buffer } from "node:buffer";
import type { Clock, Disk, Table } from "@quorumfs/core";
import { asBuffer } from "../../store/records/as-buffer.js";
import type { DamagedFile } from "../../store/records/file-table.js";
import { rangeAfterKey, keySeed, wholeRange } from "../../store/records/record-key.js";
import { openRecord } from "../../store/records/record.js";
import { fileOfKey } from "./damaged-file-key.js";
import type { ScrubWalk, WalkStep } from "./scrub-walk.js";

// About a millisecond of work. A record with large content ends its step early.
const stepRecordsMax = 128;
const stepBytesMax = 256 * 1024;

// The sample size for estimating the total: accurate enough for a rate and a progress bar.
const sampledRecords = 64;

export interface RecordWalkOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly onDamage: (file: DamagedFile) => void;
}

/** Verifies the headers and contents of all records on disk, bypassing the cache. */
export class RecordWalk implements ScrubWalk {
  readonly #options: RecordWalkOptions;
  readonly #records: Table;
  readonly #contents: Table;

  constructor(options: RecordWalkOptions) {
    this.#options = options;
    this.#records = options.disk.table("records");
    this.#contents = options.disk.table("contents");
  }

  /** Estimated from the record count and a sample at both ends of the table. */
  bytes(): number {
    const count = this.#records.count();
    if (count === 0) return 0;
    let sampleCount = 0;
    let bytes = 0;
    for (const reverse of [false, true]) {
      let remaining = sampledRecords;
      for (const { key, value } of this.#records.range({ ...wholeRange, reverse })) {
        bytes += this.#check(asBuffer(key), asBuffer(value)).bytes;
        sampleCount += 1;
        remaining -= 1;
        if (remaining === 0) break;
      }
    }
    return Math.round((bytes / Math.max(1, sampleCount)) * count);
  }

  async step(after: Uint8Array): Promise<WalkStep> {
    const suspects: Buffer[] = [];
    let records = 0;
    let bytes = 0;
    let lastKey: Buffer | undefined;
    const range = after.length === 0 ? wholeRange : rangeAfterKey(wholeRange, asBuffer(after));
    for (const { key, value } of this.#records.range(range)) {
      const result = this.#check(asBuffer(key), asBuffer(value));
      records += 1;
      bytes += result.bytes;
      if (!result.isIntact) suspects.push(Buffer.from(key));
      if (records === stepRecordsMax || bytes >= stepBytesMax) {
        lastKey = Buffer.from(key);
        break;
      }
    }
    if (suspects.length > 0) await this.#recheckAndReport(suspects);
    return { records, chunks: 0, bytes, after: lastKey };
  }

  /** Checks suspects again, because a record may have been rewritten between the reads of its two tables. */
  async #recheckAndReport(suspects: readonly Buffer[]): Promise<void> {
    await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
    for (const key of suspects) {
      const row = this.#records.get(key);
      if (!row || this.#check(key, asBuffer(row)).isIntact) continue;
      const file = fileOfKey(key);
      if (file) this.#options.onDamage(file);
    }
  }

  #check(key: Buffer, row: Buffer): { readonly isIntact: boolean; readonly bytes: number } {
    const seed = keySeed(key);
    const record = openRecord({ seed }, row);
    const bytes = key.length + row.length;
    if (!record) return { isIntact: false, bytes };
    const inTable = record.contentInTable;
    const content = inTable ? this.#contents.get(key) : record.contentInRecord;
    const isIntact = content !== undefined && record.checkedContent({ bytes: key, seed }, content) !== undefined;
    return { isIntact, bytes: bytes + (inTable ? (content?.length ?? 0) : 0) };
  }
}
