/**
 * Group commit: the writes of votes that arrive together become one commit, and once that is durable, all their answers
 * are sent together. So a thousand votes cost one Promise. Several batches may be in flight; the disk merges those that
 * are waiting.
 *
 * A batch stays open until a turn of the event loop adds nothing to it. Frames that arrive while others are being
 * handled would otherwise just miss the commit, and need an fsync of their own. On an idle node, that turn takes
 * microseconds.
 */
import { assert, type Clock, type Disk, type Log, QuorumError, type TableWrite } from "@quorumfs/core";
import type { FileState } from "./file-state.js";

/** Limit on replies waiting for the disk. Far more than peers can have in flight, so only a stuck disk reaches it. */
const waitingMax = 65_536;

/** Limit on pending bytes. With a slow disk and large contents, this limit is reached first. */
const bytesMax = 64 * 1024 * 1024;

/** Limits how long a batch stays open, since under constant load every turn adds to it. */
const turnsMax = 4;

/** Called with the outcome of a batch. */
export type BatchListener = (failure: QuorumError | undefined) => void;

export interface VoteBatch {
  readonly writes: TableWrite[];
  readonly files: FileState[];
  /** Erasures among the writes, and the floors that they left. */
  readonly erased: { readonly file: FileState; readonly floor: number }[];
  readonly listeners: BatchListener[];
  bytes: number;
}

export interface VoteBatchesOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when all writes of the batch are durable, before its `listeners`. */
  readonly onDurable: (batch: VoteBatch) => void;
  /** Called once if a batch fails to commit; no further writes are accepted. */
  readonly onFailure: (error: QuorumError) => void;
}

export class VoteBatches {
  readonly #options: VoteBatchesOptions;
  #openBatch: VoteBatch | undefined;
  /**
   * An array, because the discarded hash tables of a Set would keep batches and their operations alive until a full
   * collection.
   */
  readonly #inFlight: VoteBatch[] = [];
  #waitingListeners = 0;
  #pendingBytes = 0;
  #failure: QuorumError | undefined;

  constructor(options: VoteBatchesOptions) {
    this.#options = options;
  }

  /** Set once the disk has refused a batch. */
  get failure(): QuorumError | undefined {
    return this.#failure;
  }

  /** The files that unfinished batches write to. */
  get files(): ReadonlySet<FileState> {
    const files = new Set(this.#openBatch?.files);
    for (const batch of this.#inFlight) for (const file of batch.files) files.add(file);
    return files;
  }

  get isFull(): boolean {
    return this.#waitingListeners >= waitingMax || this.#pendingBytes >= bytesMax;
  }

  /** Queues a file's new state for the disk. Update the in-memory state first. */
  write(file: FileState, writes: readonly TableWrite[]): VoteBatch {
    const batch = (this.#openBatch ??= this.#startBatch());
    for (const write of writes) {
      batch.writes.push(write);
      batch.bytes += write.key.length + (write.value?.length ?? 0);
      this.#pendingBytes += write.key.length + (write.value?.length ?? 0);
    }
    if (file.lastBatch !== batch) {
      batch.files.push(file);
      file.unsynced += 1;
      file.lastBatch = batch;
    }
    return batch;
  }

  /**
   * Commits rows that votes write too, such as floors. Committed on their own, they could be overwritten by the older
   * values in the open batch.
   *
   * @throws QuorumError `unavailable`, if the disk failed
   */
  async commitInOrder(writes: readonly TableWrite[]): Promise<void> {
    if (this.#failure) throw this.#failure;
    (this.#openBatch ??= this.#startBatch()).writes.push(...writes);
    await this.settled();
  }

  /** Calls `listener` when the batch is durable, or has failed. */
  onEnd(batch: VoteBatch, listener: BatchListener): void {
    this.#waitingListeners += 1;
    batch.listeners.push(listener);
  }

  /**
   * Resolves when everything that was written before is durable.
   *
   * @throws QuorumError `unavailable`, if the disk failed
   */
  settled(): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    const batches = [...this.#inFlight, ...(this.#openBatch ? [this.#openBatch] : [])];
    return new Promise<void>((resolve, reject) => {
      let remainingBatches = batches.length;
      if (remainingBatches === 0) resolve();
      for (const batch of batches) {
        this.onEnd(batch, (failure) => {
          remainingBatches -= 1;
          if (failure) reject(failure);
          else if (remainingBatches === 0) resolve();
        });
      }
    });
  }

  #startBatch(): VoteBatch {
    const batch: VoteBatch = { writes: [], files: [], erased: [], listeners: [], bytes: 0 };
    this.#commitWhenIdle(batch, 1);
    return batch;
  }

  #commitWhenIdle(batch: VoteBatch, turn: number): void {
    const writesBefore = batch.writes.length;
    this.#options.clock.endOfTurn(() => {
      if (batch.writes.length > writesBefore && turn < turnsMax) this.#commitWhenIdle(batch, turn + 1);
      else this.#commit(batch);
    });
  }

  #commit(batch: VoteBatch): void {
    assert(batch === this.#openBatch, "a batch must be committed only once");
    this.#openBatch = undefined;
    this.#inFlight.push(batch);
    this.#options.disk.commit(batch.writes).then(
      () => this.#finish(batch, undefined),
      (cause: unknown) => this.#finish(batch, cause),
    );
  }

  #finish(batch: VoteBatch, cause: unknown): void {
    this.#inFlight.splice(this.#inFlight.indexOf(batch), 1);
    this.#pendingBytes -= batch.bytes;
    this.#waitingListeners -= batch.listeners.length;
    if (cause !== undefined) this.#fail(cause);
    if (!this.#failure) this.#options.onDurable(batch);
    for (const listener of batch.listeners) this.#notify(listener);
  }

  /** An exception in one listener must not prevent the other replies. */
  #notify(listener: BatchListener): void {
    try {
      listener(this.#failure);
    } catch (error) {
      this.#options.log.error("replica.reply-failed", { error });
    }
  }

  #fail(cause: unknown): void {
    if (this.#failure) return;
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#failure = new QuorumError({
      code: "unavailable",
      message: `this node could not write to its disk (${reason}); it accepts no writes until it is restarted`,
      cause,
    });
    this.#options.onFailure(this.#failure);
  }
}
