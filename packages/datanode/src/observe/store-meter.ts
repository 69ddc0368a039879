import { exponentialBounds, Histogram } from "@quorumfs/service/metrics";

/** The range covers everything from a disk that ignores fsync to one that is about to fail. */
export const commitSecondsBounds = exponentialBounds({ from: 0.0001, factor: 2, count: 16 });
export const groupWritesBounds = exponentialBounds({ from: 1, factor: 2, count: 13 });

/** Measures commit latency, the size of commit groups, and reads. */
export class StoreMeter {
  readonly seconds = new Histogram(commitSecondsBounds);
  readonly writes = new Histogram(groupWritesBounds);
  bytes = 0;
  /** Reads of the tables that may have gone to the disk. */
  readonly reads = { prefetched: 0, blocking: 0 };
  /** How much of each kind is encrypted with the current key, 0 to 1; undefined if the node does not encrypt. */
  encrypted: { readonly records: number; readonly chunks: number } | undefined;

  /** Records a group of commits that has become durable. */
  committed(group: { readonly writes: number; readonly bytes: number; readonly elapsedMs: number }): void {
    this.seconds.observe(group.elapsedMs / 1000);
    this.writes.observe(group.writes);
    this.bytes += group.bytes;
  }
}
