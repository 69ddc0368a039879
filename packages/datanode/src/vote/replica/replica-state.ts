import type { Buffer } from "node:buffer";
import {
  assignmentAt,
  assignmentsOf,
  type Ballot,
  type BucketId,
  type Clock,
  type Disk,
  filePartition,
  GenerationCache,
  type Log,
  QuorumError,
  type TableWrite,
} from "@quorumfs/core";
import { Ceiling } from "../../store/records/ceiling.js";
import { nameOf } from "../../store/records/file-name.js";
import type { FileState } from "../../store/records/file-state.js";
import { FileTable } from "../../store/records/file-table.js";
import { Floors } from "../../store/records/floors.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import { describeKey } from "../../store/records/record-key.js";
import { type VoteBatch, VoteBatches } from "../../store/records/vote-batches.js";
import { Erasures } from "./erasures.js";
import type { ReplicaContext } from "./replica-context.js";

/** How many files have a COMMIT hint in memory. Evicting one only costs a reader an extra round. */
const committedHintsMax = 65_536;

export interface ReplicaStateOptions {
  readonly context: ReplicaContext;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  /** Called once if a disk write fails. Nothing is acknowledged after that, and the process must exit. */
  readonly onDiskFailure: (error: QuorumError) => void;
  /** Reports the raw key of a damaged row. May be called repeatedly for the same row. */
  readonly onDamage?: (key: Buffer) => void;
  /** Called each time that votes have become durable. */
  readonly onVotesDurable?: () => void;
  /** Notified of each change to a record. */
  readonly changes?: RecordChanges;
}

/** A replica's tables, caches and pending commits, which its votes, scans and repairs share. */
export class ReplicaState {
  readonly files: FileTable;
  /** By partition: an upper bound on the ballot counters of the tombstones that were collected. */
  readonly floors: Floors;
  /** An upper bound on every ballot counter that this node has promised. */
  readonly ceiling: Ceiling;
  readonly batches: VoteBatches;
  /** By file name: the highest ballot that is known to be chosen. */
  readonly committed = new GenerationCache<string, Ballot>({ entriesMax: committedHintsMax });
  /** The files whose tombstones were recently removed by an ERASE. Unrelated to erasure coding. */
  readonly erasures = new Erasures();
  readonly #options: ReplicaStateOptions;
  #damageCount = 0;

  constructor(options: ReplicaStateOptions) {
    const { disk, clock, log, changes } = options;
    this.#options = options;
    this.floors = new Floors(disk);
    this.ceiling = new Ceiling({ disk, highestFloor: this.floors.highest });
    this.files = new FileTable({ disk, ceiling: this.ceiling, onDamage: (key) => this.reportDamage(key), changes });
    this.batches = new VoteBatches({
      disk,
      clock,
      log,
      onDurable: (batch) => this.#onDurable(batch),
      onFailure: (error) => this.#onDiskFailure(error),
    });
    this.#repairBounds();
    // The names of files erased before this start are unknown, so assume that any file in the partition may be one.
    for (const [partition, floor] of this.floors.all) this.erasures.noteAny(partition, floor);
  }

  get damageCount(): number {
    return this.#damageCount;
  }

  /** Loads the file if it is not in memory. */
  fileOf(bucket: BucketId, path: string): FileState {
    const name = nameOf(bucket, path);
    return this.files.find(name) ?? this.files.load({ name, bucket, path, partition: this.partitionOf(bucket, path) });
  }

  partitionOf(bucket: BucketId, path: string): number {
    return filePartition(this.#options.context.layout(), bucket, path);
  }

  /** Whether this node holds the file's partition. */
  holds(bucket: BucketId, path: string): boolean {
    return this.#options.context.holds(this.partitionOf(bucket, path));
  }

  /** Whether no other node has the partition, except perhaps some that are only joining it. */
  isOnlyCopy(partition: number): boolean {
    const { context } = this.#options;
    const nodes = assignmentAt(context.layout(), partition)?.nodes;
    return nodes?.length === 1 && nodes[0] === context.self;
  }

  get hasOnlyCopies(): boolean {
    return this.partitions.some((partition) => this.isOnlyCopy(partition));
  }

  get partitions(): readonly number[] {
    return [...assignmentsOf(this.#options.context.layout()).keys()].filter((each) =>
      this.#options.context.holds(each),
    );
  }

  hasBucket(bucket: BucketId): boolean {
    return this.#options.context.bucket(bucket) !== undefined;
  }

  isMemoryBucket(bucket: BucketId): boolean {
    return this.#options.context.bucket(bucket)?.durability === "memory";
  }

  /** Adds writes to the next commit, and keeps the file in memory until they are durable. */
  write(file: FileState, writes: readonly TableWrite[]): VoteBatch {
    if (file.unsynced === 0) this.files.pin(file);
    return this.batches.write(file, writes);
  }

  reportDamage(key: Buffer): void {
    this.#damageCount += 1;
    this.#options.log.error("replica.record-damaged", describeKey(key));
    this.#options.onDamage?.(key);
  }

  #onDurable(batch: VoteBatch): void {
    for (const { file, floor } of batch.erased) {
      this.floors.onDurable(file.partition, floor);
      if (file.unsyncedFloor === floor) file.unsyncedFloor = undefined;
    }
    for (const file of batch.files) {
      file.unsynced -= 1;
      if (file.unsynced === 0) this.files.onSynced(file);
    }
    this.#options.onVotesDurable?.();
  }

  #onDiskFailure(error: QuorumError): void {
    this.#options.log.error("replica.disk-failed", { error });
    this.#options.onDiskFailure(error);
  }

  /** Restores a damaged ceiling or floor from what is intact on this node. */
  #repairBounds(): void {
    const { disk, log } = this.#options;
    const ceiling = this.ceiling.counter;
    for (const partition of this.floors.damaged) log.error("replica.floor-damaged", { partition, ceiling });
    if (ceiling === undefined) {
      log.error("replica.ceiling-lost");
      return;
    }
    const writes = [...this.ceiling.repair(), ...this.floors.repair(ceiling)];
    if (writes.length === 0) return;
    disk.commit(writes).catch((thrown: unknown) => this.#onDiskFailure(QuorumError.from(thrown)));
  }
}
