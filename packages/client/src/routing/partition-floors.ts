import type { FileRequest } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";

/**
 * The floors that DataNodes have reported. A floor is a lower bound on the versions of new files in a partition.
 * Sending it with a mutation's first attempt saves a second attempt to learn it, and lets a retry tell its own version
 * from those of files that were deleted earlier.
 */
export class PartitionFloors {
  #floors: number[] = [];
  #view: ClusterView | undefined;

  /** Sets the view that maps files to partitions. */
  follow(view: ClusterView): void {
    this.#view = view;
  }

  learn(floors: readonly number[]): void {
    for (const [partition, floor] of floors.entries()) {
      if (floor > (this.#floors[partition] ?? 0)) this.#floors[partition] = floor;
    }
  }

  /**
   * Raises a mutation's `seenVersion` to its partition's floor. Call just before sending. A mutation that may have
   * run is left alone, since it must carry the same floor as its earlier attempt.
   */
  applyTo({ operation }: FileRequest): void {
    // After a recovery, this is a floor for all partitions; otherwise it is 0.
    const base = this.#view?.counterBase ?? 0;
    if (this.#floors.length === 0 && base === 0) return;
    if (typeof operation?.value !== "object" || !("mutation" in operation.value)) return;
    const { bucket, path, mutation } = operation.value;
    if (!mutation || mutation.mayHaveRun) return;
    const partition = this.#view?.partitionOf(bucket, path);
    const floor = Math.max(base, partition === undefined ? 0 : (this.#floors[partition] ?? 0));
    if (floor > mutation.seenVersion) mutation.seenVersion = floor;
  }
}
