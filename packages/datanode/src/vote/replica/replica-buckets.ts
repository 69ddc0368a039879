import { Buffer } from "node:buffer";
import { type BucketId, bucketId, type Clock } from "@quorumfs/core";
import { bucketBytes, pathOfKey, prefixRange } from "../../store/records/record-key.js";
import { voteRowChecks } from "../../store/records/row-checks.js";
import type { ReplicaState } from "./replica-state.js";
import { stepsOf } from "../../store/scan-steps.js";

/** Rows per commit: a few milliseconds of work. */
const rowsPerCommit = 256;

const tables = ["records", "promises"] as const;

/** Finds and removes whole buckets of a replica. */
export class ReplicaBuckets {
  readonly #state: ReplicaState;

  constructor(state: ReplicaState) {
    this.#state = state;
  }

  /** The buckets that have a record or a promise on disk. Costs one lookup for each. */
  stored(): ReadonlySet<BucketId> {
    const buckets = new Set<BucketId>();
    for (const table of tables) {
      for (let start: Buffer | undefined = prefixRange(bucketId(1), "").start; start;) {
        const [row] = this.#state.files[table].range({ start });
        if (!row) break;
        const key: Buffer = Buffer.concat([row.key], bucketBytes);
        const bucket = bucketId(key.readUInt32BE());
        buckets.add(bucket);
        start = prefixRange(bucket, "").end;
      }
    }
    return buckets;
  }

  /**
   * Removes the records, contents and promises of a bucket that takes no votes any more. Unlike an ERASE, this raises
   * no floor, because the bucket's id is never used again.
   *
   * @returns the number of rows that each commit has removed, once it is durable
   * @throws QuorumError `unavailable`: the disk failed
   */
  async *drop(bucket: BucketId, clock: Clock): AsyncGenerator<number> {
    const [range, step] = [prefixRange(bucket, ""), { clock, rowsMax: rowsPerCommit }];
    for (const table of tables) {
      // A damaged key may name the wrong bucket. The scrub moves such a row back to its file.
      const pathOf = (key: Buffer, row: Buffer) => (voteRowChecks[table](key, row) ? pathOfKey(key) : undefined);
      for await (const paths of stepsOf(this.#state.files[table], range, step, pathOf)) {
        const removed = paths.filter((path) => this.#erase(bucket, path)).length;
        await this.#state.batches.settled();
        yield removed;
      }
    }
  }

  #erase(bucket: BucketId, path: string): boolean {
    // The rows of a partition that has moved away go with that partition.
    if (!this.#state.holds(bucket, path)) return false;
    const file = this.#state.fileOf(bucket, path);
    if (!this.#state.files.ballotsOf(file)) return false;
    this.#state.write(file, this.#state.files.erase(file));
    return true;
  }
}
