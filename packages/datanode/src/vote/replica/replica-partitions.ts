import { assert, type BucketId, bucketId, partitionCountOf, type Value, withContent } from "@quorumfs/core";
import { type KeyRange, pageOf, rangeAfter, wholeTable } from "../../store/chunks/row-range.js";
import { dropRows } from "../../store/records/partition-drop.js";
import { bucketOfKey, pathOfKey } from "../../store/records/record-key.js";
import type { ReplicaState, ReplicaStateOptions } from "./replica-state.js";

/** Rows scanned per event loop turn: a millisecond or two. */
const rowsPerTurn = 512;

interface StoredValue {
  readonly file: { readonly bucket: BucketId; readonly path: string };
  readonly value: Value;
}

/** Changes whole partitions of a replica when they move to or from this node. */
export class ReplicaPartitions {
  readonly #state: ReplicaState;
  readonly #options: ReplicaStateOptions;

  constructor(state: ReplicaState, options: ReplicaStateOptions) {
    this.#state = state;
    this.#options = options;
  }

  /** The intact values of partitions that take no votes here any more, with their content. */
  async *values(partitions: ReadonlySet<number>): AsyncGenerator<StoredValue> {
    const state = this.#state;
    await state.batches.settled();
    for (let range: KeyRange | undefined = wholeTable; range;) {
      const page = pageOf(state.files.records, range, rowsPerTurn);
      for (const { key } of page) {
        const [bucket, path] = [bucketOfKey(key), pathOfKey(key)];
        const file = partitions.has(state.partitionOf(bucket, path)) ? state.fileOf(bucket, path) : undefined;
        const content = file?.record && state.files.contentOf(file);
        if (file?.record && content) yield { file, value: withContent(file.record.decode().value, content) };
      }
      range = rangeAfter(range, page, rowsPerTurn);
      await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
    }
  }

  /**
   * Deletes the records, contents, promises, floors and cached state of partitions that this node no longer holds.
   * Resolves when that is durable, or early, with data left, if `signal` is aborted.
   *
   * @param options.pause called between commits, each of a few hundred rows
   * @throws QuorumError `unavailable`: the disk failed
   */
  async drop(
    partitions: ReadonlySet<number>,
    options: { readonly signal: AbortSignal; readonly pause: () => Promise<void> },
  ): Promise<void> {
    const { context, disk, clock } = this.#options;
    for (const partition of partitions)
      assert(!context.holds(partition), "a partition is dropped only when this node no longer holds it");
    // Wait for earlier votes. No new ones are accepted for these partitions.
    await this.#state.batches.settled();
    const partitionCount = partitionCountOf(context.layout());
    await dropRows({ disk, clock, files: this.#state.files, partitionCount, partitions, ...options });
    if (options.signal.aborted) return;
    await disk.commit(this.#state.floors.drop(partitions));
    this.#state.floors.onDropped(partitions);
    this.#state.files.forget(partitions);
    this.#state.erasures.forget(partitions);
    this.#state.committed.deleteWhere((_ballot, name) => partitions.has(this.#partitionOfName(name)));
    this.#options.changes?.emptied(partitions);
  }

  /**
   * Raises partition floors to those of other replicas. Call it after copying their records, because a file without a
   * record rejects votes below the floor. Resolves when durable.
   *
   * @throws QuorumError `unavailable`: the disk failed
   */
  async raiseFloors(floors: ReadonlyMap<number, number>): Promise<void> {
    // A damaged local floor is undefined, and is left alone.
    const raisedFloors = [...floors].filter(
      ([partition, floor]) => floor > (this.#state.floors.of(partition) ?? floor),
    );
    if (raisedFloors.length === 0) return;
    const highest = Math.max(...raisedFloors.map(([, floor]) => floor));
    const writes = raisedFloors.map(([partition, floor]) => this.#state.floors.raise(partition, floor));
    await this.#state.batches.commitInOrder([...writes, ...this.#state.ceiling.cover(highest)]);
    for (const [partition, floor] of raisedFloors) {
      this.#state.erasures.noteAny(partition, floor);
      this.#state.floors.onDurable(partition, floor);
    }
  }

  #partitionOfName(name: string): number {
    const slash = name.indexOf("/");
    return this.#state.partitionOf(bucketId(Number(name.slice(0, slash))), name.slice(slash + 1));
  }
}
