import { bucketId, type DigestChange, subRangeCount, type SubRangeSet, type Table } from "@quorumfs/core";
import type { PulledRecord } from "@quorumfs/proto";
import { asBuffer } from "../../store/records/as-buffer.js";
import type { FileState } from "../../store/records/file-state.js";
import { recordKey } from "../../store/records/record-key.js";
import { openRecord } from "../../store/records/record.js";

/** Covers seconds at full load, or minutes at ordinary load. About 10 MiB with typical paths. */
const changesMax = 65_536;

/**
 * Tracks recently changed records. A replica that was briefly down lacks only these, and finding them otherwise takes a
 * scan of the whole table.
 */
export class RecentRecords {
  readonly #records: Table;
  /** Ring buffers, with change n at n modulo {@link changesMax}: the file's name, and its global sub-range index. */
  readonly #names: string[] = [];
  readonly #subRanges = new Uint32Array(changesMax);
  #nextSlot = 0;

  constructor(records: Table) {
    this.#records = records;
  }

  changed({ name }: Pick<FileState, "name">, { partition, subRange }: DigestChange): void {
    this.#names[this.#nextSlot] = name;
    this.#subRanges[this.#nextSlot] = partition * subRangeCount + subRange;
    this.#nextSlot = (this.#nextSlot + 1) % changesMax;
  }

  /** Names of the files in some sub-ranges that have changed lately, each once. */
  namesIn(selection: ReadonlyMap<number, SubRangeSet>): ReadonlySet<string> {
    const names = new Set<string>();
    for (const [index, name] of this.#names.entries()) {
      const subRange = this.#subRanges[index] ?? 0;
      if (selection.get(Math.floor(subRange / subRangeCount))?.has(subRange % subRangeCount) === true) names.add(name);
    }
    return names;
  }

  /** A summary of the file's stored record. @returns undefined if it is missing or damaged */
  summaryOf(name: string): PulledRecord | undefined {
    const slash = name.indexOf("/");
    const [bucket, path] = [bucketId(Number(name.slice(0, slash))), name.slice(slash + 1)];
    const key = recordKey(bucket, path);
    const row = this.#records.get(key.bytes);
    const record = row && openRecord(key, asBuffer(row));
    if (!record) return undefined;
    const { accepted, isTombstone: tombstone, size } = record;
    return { bucket, path, accepted, committed: undefined, tombstone, size, corrupt: false };
  }
}
