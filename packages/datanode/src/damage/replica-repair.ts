import { isUtf8 } from "node:buffer";
import { compareBallots, highestUnder, type Log, sameBallot, withContent } from "@quorumfs/core";
import type { LostRange } from "@quorumfs/storage";
import { nameOf } from "../store/records/file-name.js";
import type { DamagedFile } from "../store/records/file-table.js";
import type { KnownKeys, StoredRow } from "./misplaced-row.js";
import { bucketBytes, recordKey } from "../store/records/record-key.js";
import type { ValuedRegister } from "../store/records/record.js";
import type { ReplicaState } from "../vote/replica/replica-state.js";

/**
 * The local steps of repairing a damaged record. `RecordRepair` combines them with a vote.
 *
 * A file is `forgotten` while this node abstains from votes on it, because its record is damaged or was abandoned.
 *
 * Each asynchronous method waits for pending commits first, and throws `unavailable` if the disk has failed.
 */
export class ReplicaRepair {
  readonly #state: ReplicaState;
  readonly #log: Log;

  constructor(state: ReplicaState, log: Log) {
    this.#state = state;
    this.#log = log;
  }

  get lostRanges(): readonly LostRange[] {
    return this.#state.files.lost.all;
  }

  /** Whether this node is the only replica of any partition. */
  get hasOnlyCopies(): boolean {
    return this.#state.hasOnlyCopies;
  }

  /** Whether the file has no record, and lies in a range in which records were lost. */
  isInLostRange({ bucket, path }: DamagedFile): boolean {
    return this.#state.holds(bucket, path) && this.#state.fileOf(bucket, path).forgotten?.hasNoRow === true;
  }

  /** Whether this node is the file's only replica, and has lost its record or its content. */
  isLost({ bucket, path }: DamagedFile): boolean {
    const state = this.#state;
    if (!state.holds(bucket, path) || !state.isOnlyCopy(state.partitionOf(bucket, path))) return false;
    const file = state.fileOf(bucket, path);
    return file.forgotten !== undefined || state.files.lacksContent(file);
  }

  /**
   * Whether an unreadable record has this name, which no file of this node can have. Its key may be what is damaged,
   * and it may be the only record of another file.
   */
  isStray(file: DamagedFile): boolean {
    return this.#strayRows(file).length > 0;
  }

  /** From now on, a file without a record does not exist. No later one gets the version number of a lost one. */
  async forgetLost(strays: readonly DamagedFile[]): Promise<void> {
    const { files, floors, batches, partitions, ceiling } = this.#state;
    const rows = strays.flatMap((file) => this.#strayRows(file));
    if (files.lost.all.length + rows.length === 0) return;
    const removals = [...files.lost.removals(), ...rows.flatMap((row) => files.dropRecord(row))];
    const floor = ceiling.counter ?? 0;
    await batches.commitInOrder([...partitions.map((each) => floors.raise(each, floor)), ...removals]);
    for (const partition of partitions) {
      floors.onDurable(partition, floor);
      this.#state.erasures.noteAny(partition, floor);
    }
    files.onLostRangesRemoved(floor);
    if (rows.length > 0) files.onStraysRemoved();
  }

  /** Rereads the file from disk. If it was forgotten and is readable now, the node votes on it again. */
  async check(file: DamagedFile): Promise<"sound" | "damaged" | "absent"> {
    await this.#state.batches.settled();
    const condition = this.#state.files.check(recordKey(file.bucket, file.path));
    if (condition !== "damaged") this.reconsider(file);
    return condition;
  }

  /**
   * Finds rows that damage to their key has put under this file's name, and moves them back to their own files.
   *
   * @returns whether there were any
   */
  async rescue(file: DamagedFile, known?: KnownKeys): Promise<boolean> {
    const state = this.#state;
    const { files, batches } = state;
    await batches.settled();
    const { bucket, path } = file;
    // `unsynced` counts the pending commits that write to the file. With any, its rows on disk are about to change.
    if ((files.find(nameOf(bucket, path))?.unsynced ?? 0) > 0) return false;
    if (!state.holds(bucket, path) && !state.hasOnlyCopies) return false;
    const rows = files.misplaced(file, known).filter(({ home }) => state.holds(home.bucket, home.path));
    for (const row of rows) {
      const { home } = row;
      this.#log.warn("replica.row-put-back", { from: path, bucket: home.bucket, path: home.path });
      const owner = state.fileOf(home.bucket, home.path);
      state.write(owner, files.moveToOwner(owner, row));
    }
    await batches.settled();
    const cachedFile = files.find(nameOf(bucket, path));
    if (rows.length > 0 && cachedFile?.unsynced === 0) files.drop(cachedFile);
    return rows.length > 0;
  }

  /**
   * Abstains from votes on a file as if its record were unreadable, until a vote above the ceiling replaces the record
   * or {@link reconsider} is called.
   *
   * @returns false if nothing changed, for example because the node abstains already
   */
  async abandon({ bucket, path }: DamagedFile): Promise<boolean> {
    await this.#state.batches.settled();
    if (!this.#state.holds(bucket, path)) return false;
    const file = this.#state.fileOf(bucket, path);
    if (file.forgotten || file.unsynced > 0) return false;
    this.#state.files.abandon(file);
    return true;
  }

  /** An upper bound on the counters that this node has promised; undefined if it is lost. */
  get ceiling(): number | undefined {
    return this.#state.ceiling.counter;
  }

  /**
   * Replaces a lost record, or its lost content, by an earlier copy. That is no vote, so it is safe only where no other
   * node votes on the file. The next commit makes it durable.
   *
   * @returns `outdated` if the node knows that the file has changed since
   */
  putBack(
    { bucket, path }: DamagedFile,
    { accepted, value }: Omit<ValuedRegister, "promised">,
  ): "put back" | "outdated" | "not now" {
    const state = this.#state;
    const { ceiling } = this;
    if (!state.holds(bucket, path)) return "outdated";
    if ((state.files.find(nameOf(bucket, path))?.unsynced ?? 0) > 0 || ceiling === undefined) return "not now";
    const file = state.fileOf(bucket, path);
    // Also loads the promise.
    const known = state.files.registerOf(file, { withPromise: true })?.value;
    if (!file.forgotten && !(known && sameBallot(known.version, value.version))) return "outdated";
    // The versions that follow must not take the number of one that is lost.
    const promised = highestUnder(ceiling);
    const register = known
      ? { accepted: file.record?.accepted ?? accepted, value: withContent(known, value.content) }
      : { accepted, value };
    state.write(file, state.files.store(file, { ...register, promised }));
    return "put back";
  }

  /** Like {@link putBack}, for a store that is an old copy: its record, or the lack of one, may be out of date. */
  putBackLater(
    { bucket, path }: DamagedFile,
    { accepted, value }: Omit<ValuedRegister, "promised">,
  ): "put back" | "outdated" | "not now" {
    const state = this.#state;
    const { ceiling } = this;
    if (!state.holds(bucket, path)) return "outdated";
    const file = state.fileOf(bucket, path);
    const known = state.files.registerOf(file, { withPromise: true });
    if (known && compareBallots(known.accepted, accepted) >= 0) return "outdated";
    if (file.unsynced > 0 || ceiling === undefined) return "not now";
    const promised = highestUnder(Math.max(ceiling, accepted.counter));
    state.write(file, state.files.store(file, { accepted, value, promised }));
    return "put back";
  }

  /** Makes the next access to a forgotten file read it from disk again. */
  reconsider({ bucket, path }: DamagedFile): void {
    const cachedFile = this.#state.files.find(nameOf(bucket, path));
    if (cachedFile?.forgotten && cachedFile.unsynced === 0) this.#state.files.drop(cachedFile);
  }

  #strayRows(file: DamagedFile): readonly StoredRow[] {
    const state = this.#state;
    if (!state.hasOnlyCopies) return [];
    const isElsewhere = !state.hasBucket(file.bucket) || !state.holds(file.bucket, file.path);
    return state.files.unreadable(file).filter(({ key }) => isElsewhere || !isUtf8(key.subarray(bucketBytes)));
  }
}
