import type { BucketId } from "@quorumfs/core";
import type { ListChangedBucketsResponse } from "@quorumfs/proto";
import type { FileState } from "./file-state.js";
import type { RecordChanges } from "./record-changes.js";
import type { StoredRecord } from "./record.js";

/** More than a cluster has, with their twins, so that only deleted buckets add up to this. */
const bucketsMax = 32_768;

/** Remembers which buckets have changed, so that the SuperNode need not measure the others again. */
export class ChangedBuckets implements RecordChanges {
  readonly #next: RecordChanges;
  readonly #run: string;
  /** For each bucket, the number of its last change. */
  readonly #lastChanges = new Map<BucketId, number>();
  #changes = 0;
  /** The number of the last change that may have touched any bucket. */
  #lastUnknownChange = 0;

  constructor(options: { readonly next: RecordChanges; readonly runId: Uint8Array }) {
    this.#next = options.next;
    this.#run = `${options.runId.toHex()}:`;
  }

  changed(file: FileState, before: StoredRecord | undefined): void {
    this.#next.changed(file, before);
    if (this.#lastChanges.size >= bucketsMax) this.#forget();
    this.#lastChanges.set(file.bucket, (this.#changes += 1));
  }

  invalidated(): void {
    this.#next.invalidated();
    this.#forget();
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.#next.emptied(partitions);
    this.#forget();
  }

  /** @param cursor from an earlier answer. With any other text, all buckets count as changed. */
  since(cursor: string): ListChangedBucketsResponse {
    const seen = cursor.startsWith(this.#run) ? Number(cursor.slice(this.#run.length)) : NaN;
    const isKnown = seen >= this.#lastUnknownChange && seen <= this.#changes;
    const buckets: BucketId[] = [];
    if (isKnown && seen < this.#changes) {
      for (const [bucket, change] of this.#lastChanges) if (change > seen) buckets.push(bucket);
    }
    return { cursor: `${this.#run}${this.#changes}`, buckets, all: !isKnown };
  }

  #forget(): void {
    this.#lastChanges.clear();
    this.#lastUnknownChange = this.#changes += 1;
  }
}
