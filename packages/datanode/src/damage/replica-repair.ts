import { Buffer } from "node:buffer";
import {
  compareBallots,
  entryPath,
  highestUnder,
  isTwinBucketId,
  type Log,
  sameBallot,
  twinBucketId,
  withContent,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type { LostRange } from "@quorumfs/storage";
import { keyAfter, pageOf } from "../store/chunks/row-range.js";
import { nameOf } from "../store/records/file-name.js";
import type { FileState } from "../store/records/file-state.js";
import { type FileId, fileOfKey, pathOfKey, rawKey, recordKey } from "../store/records/record-key.js";
import type { ValuedRegister } from "../store/records/record.js";
import type { ReplicaState } from "../vote/replica/replica-state.js";
import { classifyPromise, classifyRow, type NodeFiles, type RowCondition } from "./classify.js";

/** Another list of the node's keys. */
export interface KnownKeys {
  keysNear(key: Buffer): readonly Buffer[];
}

/** No path ends with this byte, which UTF-8 does not use. */
const straySuffix = Buffer.of(0xff);

type Vote = Omit<ValuedRegister, "promised">;

/** `outdated`: the node knows that the file has changed since. */
type PutBack = "put back" | "outdated" | "not now";

/**
 * The local steps of repairing a damaged record. `RecordRepair` combines them with a vote. Each asynchronous method
 * waits for pending commits first, and throws `unavailable` if the disk has failed.
 */
export class ReplicaRepair {
  readonly #state: ReplicaState;
  readonly #log: Log;
  readonly #node: NodeFiles;

  constructor(state: ReplicaState, log: Log) {
    this.#state = state;
    this.#log = log;
    this.#node = { holds: ({ bucket, path }) => state.holds(bucket, path), hasBucket: (id) => state.hasBucket(id) };
  }

  get lostRanges(): readonly LostRange[] {
    return this.#state.files.lost.all;
  }

  /** Whether this node is the only replica of any partition. */
  get hasOnlyCopies(): boolean {
    return this.#state.hasOnlyCopies;
  }

  /** What the disk has under a key of `records`, whatever is cached. */
  classify(key: Buffer): RowCondition {
    const { records, contents, lost } = this.#state.files;
    return classifyRow(rawKey(key), records.get(key), { contents, lost, node: this.#node });
  }

  /** Whether this node is the file's only replica, and has lost its record or its content. */
  isLost({ bucket, path }: FileId): boolean {
    const state = this.#state;
    if (!state.holds(bucket, path) || !state.isOnlyCopy(state.partitionOf(bucket, path))) return false;
    const file = state.fileOf(bucket, path);
    return file.forgotten !== undefined || state.files.lacksContent(file);
  }

  /**
   * Call when a vote or a spare record replaces a lost head. Its version could then look purged, and a second site would
   * purge the last copy. So it stays a gap among the file's older versions, at the id 0, which no entry has.
   */
  keepAsLostVersion({ bucket, path }: FileId): void {
    const state = this.#state;
    const { lost } = state.files;
    if (isTwinBucketId(bucket) || lost.has(recordKey(bucket, path).bytes)) return;
    const start = recordKey(twinBucketId(bucket), entryPath(path, 0)).bytes;
    state.write(state.fileOf(bucket, path), lost.addKey(start));
  }

  /** From now on, a file without a record does not exist. No later one gets the version number of a lost one. */
  async forgetLost(keys: readonly Buffer[]): Promise<void> {
    const { files, floors, batches, partitions, ceiling } = this.#state;
    const strays = keys.filter((key) => this.classify(key).kind === "stray");
    if (files.lost.all.length + strays.length === 0) return;
    const removals = [...files.lost.removals(), ...strays.flatMap((key) => files.dropRecord(key))];
    const floor = ceiling.counter ?? 0;
    await batches.commitInOrder([...partitions.map((each) => floors.raise(each, floor)), ...removals]);
    for (const partition of partitions) {
      floors.onDurable(partition, floor);
      this.#state.erasures.noteAny(partition, floor);
    }
    files.onLostRangesRemoved(floor);
    if (strays.length > 0) files.onStraysRemoved();
  }

  /** Rereads a record and its promise. If the file was forgotten and is readable now, the node votes on it again. */
  async check(key: Buffer): Promise<RowCondition["kind"]> {
    await this.#state.batches.settled();
    const { kind } = this.classify(key);
    if (kind !== "intact" && kind !== "absent" && kind !== "in lost range") return kind;
    const promise = classifyPromise(rawKey(key), this.#state.files.promises.get(key), { node: this.#node });
    if (promise.kind === "forgotten" || promise.kind === "misplaced") return promise.kind;
    this.reconsider(fileOfKey(key));
    return promise.kind === "intact" ? "intact" : kind;
  }

  /** Moves the misplaced rows under this key back to their own files. @returns whether there were any */
  async rescue(key: Buffer, known?: KnownKeys): Promise<boolean> {
    const { files, batches } = this.#state;
    await batches.settled();
    // With a pending commit, the rows on disk are about to change.
    if (this.#cached(fileOfKey(key))?.unsynced) return false;
    const moved = [files.records, files.promises].filter((table) => {
      // If a known key has its row, this one is a copy that has overwritten another. Unlike `get`, a range is exact.
      const isVacant = (start: Buffer) => pageOf(table, { start, end: keyAfter(start) }, 1).length === 0;
      const node = { ...this.#node, vacantKeysNear: () => known?.keysNear(key).filter(isVacant) ?? [] };
      const value = table.get(key);
      const row = (table === files.records ? classifyRow : classifyPromise)(rawKey(key), value, { node });
      if (!value || row.kind !== "misplaced") return false;
      this.#log.warn("replica.row-put-back", { from: pathOfKey(key), ...row.home });
      const owner = this.#state.fileOf(row.home.bucket, row.home.path);
      this.#state.write(owner, files.moveToOwner(owner, table, { key, value: asBuffer(value) }));
      return true;
    });
    await batches.settled();
    const cachedFile = this.#cached(fileOfKey(key));
    if (moved.length > 0 && cachedFile?.unsynced === 0) files.drop(cachedFile);
    return moved.length > 0;
  }

  /**
   * Call before a tombstone replaces a forgotten file. If the other replicas have no such file, the row's key may be what
   * is damaged, and the row the only record of another file.
   */
  keepAsStray(file: FileState): void {
    const state = this.#state;
    const { records } = state.files;
    const row = records.get(file.key.bytes);
    if (!row?.length || classifyRow(file.key, row).kind === "intact") return;
    if (state.isOnlyCopy(file.partition) || !state.hasOnlyCopies) return;
    const key = Buffer.concat([file.key.bytes, straySuffix]);
    state.write(file, [{ table: records, key, value: Buffer.from(row) }]);
    state.reportDamage(key);
  }

  /**
   * Abstains from votes on a file as if its record were unreadable, until a vote above the ceiling replaces the record
   * or {@link reconsider} is called.
   *
   * @returns false if nothing changed, for example because the node abstains already
   */
  async abandon({ bucket, path }: FileId): Promise<boolean> {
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
   */
  putBack({ bucket, path }: FileId, { accepted, value }: Vote): PutBack {
    const state = this.#state;
    const { ceiling } = this;
    if (!state.holds(bucket, path)) return "outdated";
    if (this.#cached({ bucket, path })?.unsynced || ceiling === undefined) return "not now";
    const file = state.fileOf(bucket, path);
    // Also loads the promise.
    const known = state.files.registerOf(file, { withPromise: true })?.value;
    if (!file.forgotten && !(known && sameBallot(known.version, value.version))) return "outdated";
    // The versions that follow must not take the number of one that is lost.
    const promised = highestUnder(Math.max(ceiling, accepted.counter));
    const register = known
      ? { accepted: file.record?.accepted ?? accepted, value: withContent(known, value.content) }
      : { accepted, value };
    state.write(file, state.files.store(file, { ...register, promised }));
    return "put back";
  }

  /** Like {@link putBack}, for a store that is an old copy: its record, or the lack of one, may be out of date. */
  putBackLater({ bucket, path }: FileId, { accepted, value }: Vote): PutBack {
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
  reconsider(file: FileId | undefined): void {
    const cachedFile = this.#cached(file);
    if (cachedFile?.forgotten && cachedFile.unsynced === 0) this.#state.files.drop(cachedFile);
  }

  #cached(file: FileId | undefined): FileState | undefined {
    return file && this.#state.files.find(nameOf(file.bucket, file.path));
  }
}
