/**
 * This node's replica: core's `answer()` over a disk.
 *
 * A vote is decided immediately on the file's newest state, and its answer waits until that state is durable. So a
 * file's votes are decided in arrival order, one commit holds all votes of an event loop turn, and nothing that a crash
 * could undo is ever exposed. This includes reads, which wait for a record that is being committed.
 *
 * Buckets with `memory` durability are the exception, by their owner's choice: their answers do not wait.
 */
import {
  answer,
  assert,
  assignmentAt,
  type Ballot,
  type BucketId,
  bucketId,
  type KnownMarks,
  layoutNumberAt,
  noop,
  partitionCountOf,
  QuorumError,
  reasonOf,
  type Register,
  type ReplicaReply,
  type ReplicaRequest,
  type ReplicaStep,
  type Span,
  type Value,
  withContent,
  zeroBallot,
} from "@quorumfs/core";
import type { ChangeLog } from "../../store/feed/change-log.js";
import { nameOf } from "../../store/records/file-name.js";
import type { FileState } from "../../store/records/file-state.js";
import type { Floors } from "../../store/records/floors.js";
import type { InspectedCopy, ReplicaTarget } from "../../store/records/messages.js";
import { dropRows } from "../../store/records/partition-drop.js";
import { EarlyVotes } from "./early-votes.js";
import { RecentMarks } from "./recent-marks.js";
import { ReplicaRepair } from "./replica-repair.js";
import { ReplicaScans, type ReplicaScansOptions } from "./replica-scans.js";
import { ReplicaState, type ReplicaStateOptions } from "./replica-state.js";
import { unavailable, VoteAdmission, type VoteAdmissionOptions } from "./vote-admission.js";

export interface LocalReplicaOptions
  extends ReplicaStateOptions, ReplicaScansOptions, Omit<VoteAdmissionOptions, "batches"> {
  /** Logs votes for the change feed. */
  readonly changeLog?: Pick<ChangeLog, "append">;
}

const corrupt: ReplicaReply = Object.freeze({ kind: "corrupt" });

export class LocalReplica {
  readonly scans: ReplicaScans;
  readonly repair: ReplicaRepair;
  readonly #options: LocalReplicaOptions;
  readonly #state: ReplicaState;
  readonly #recentMarks = new RecentMarks();
  readonly #early: EarlyVotes;
  readonly #admission: VoteAdmission;
  #closing: Promise<void> | undefined;

  constructor(options: LocalReplicaOptions) {
    this.#options = options;
    this.#state = new ReplicaState(options);
    this.#early = new EarlyVotes(options.context);
    this.#admission = new VoteAdmission({ ...options, batches: this.#state.batches });
    this.scans = new ReplicaScans(this.#state, options);
    this.repair = new ReplicaRepair(this.#state, options.log);
  }

  /** How often a damaged record or content was encountered since the start. */
  get damageCount(): number {
    return this.#state.damageCount;
  }

  /** Records held; constant time. */
  get recordCount(): number {
    return this.#state.files.records.count();
  }

  /** Resolves when all votes so far are durable. @throws QuorumError `unavailable`: the disk failed */
  settled(): Promise<void> {
    return this.#state.batches.settled();
  }

  /** Files whose newest state the disk may not have yet. */
  unsyncedFiles(): ReadonlySet<FileState> {
    return this.#state.batches.files;
  }

  /**
   * Accepted ballot of this node's record of a file, which may be ahead of the disk; zero if there is none. Undefined: the
   * record is damaged.
   */
  acceptedOf(bucket: BucketId, path: string): Ballot | undefined {
    const file = this.#state.fileOf(bucket, path);
    return file.forgotten ? undefined : (file.record?.accepted ?? zeroBallot);
  }

  /**
   * Answers one vote. `reply` is called exactly once, as soon as the answer is durable, which may be before `handle`
   * returns. Answers of one commit are delivered together. Never throws because of the request.
   *
   * @param span the vote's span, if traced; the disk wait becomes a child span
   */
  handle(target: ReplicaTarget, request: ReplicaRequest, reply: (reply: ReplicaReply) => void, span?: Span): void {
    const { bucket, path } = target;
    const name = nameOf(bucket, path);
    const known = this.#state.files.find(name);
    const partition = known?.partition ?? this.#state.partitionOf(bucket, path);
    if (this.#isEarly(target, partition, request)) return this.#hold({ target, partition, request, reply, span });
    const refusal = this.#refusalOf(target, partition, request);
    if (refusal) return reply(refusal);
    if (request.kind === "commit") return reply(this.#hint(name, request));

    const file = known ?? this.#state.files.load({ name, bucket, path, partition });
    const step = this.#decide(file, request);
    const before = file.record;
    this.#perform(file, step);
    const logged = target.isMove ? undefined : this.#options.changeLog?.append(file, before);
    if (logged) this.#state.write(file, [logged]);
    if (step.store && request.kind === "accept" && request.followsChosen) this.#recentMarks.note(name, request.value);
    if (file.lastBatch === undefined || this.#isShownAtOnce(file)) return reply(step.reply);
    const commit = span?.child("disk commit");
    this.#state.batches.onEnd(file.lastBatch, (failure) => {
      commit?.end(failure);
      reply(failure ? unavailable(failure.message) : step.reply);
    });
  }

  /**
   * This node's copy of a file. Changes nothing, but reports damage as a read does.
   *
   * @throws QuorumError `precondition_failed`: this node follows a newer layout; `unavailable`: it does not vote on the
   * file, or its disk failed
   */
  async inspect({ bucket, path, layout }: ReplicaTarget): Promise<InspectedCopy> {
    const { context } = this.#options;
    const partition = this.#state.partitionOf(bucket, path);
    const follows = (): boolean => layoutNumberAt(context.layout(), partition) >= layout;
    if (!follows()) await context.newerLayout(follows);
    const target = { bucket, path, layout };
    const refusal = this.#refusalOf(target, partition, { kind: "read", withContent: true });
    if (refusal) {
      const code = refusal.kind === "stale_layout" ? "precondition_failed" : "unavailable";
      throw new QuorumError({ code, message: reasonOf(refusal) });
    }
    const file = this.#state.fileOf(bucket, path);
    const copy = this.#copyOf(file);
    if (file.lastBatch !== undefined && !this.#isShownAtOnce(file)) await this.#state.batches.settled();
    return copy;
  }

  /**
   * Highest ballot counter that this node knows of the file; 0 if none. It may be ahead of the disk. After a recovery, it
   * is also above all counters that were lost.
   */
  counterHint(bucket: BucketId, path: string): number {
    const name = nameOf(bucket, path);
    let file = this.#state.files.find(name);
    const partition = file?.partition ?? this.#state.partitionOf(bucket, path);
    if (!this.#options.context.holds(partition)) return this.#counterBase;
    if (!file) {
      file = this.#state.files.load({ name, bucket, path, partition });
      // The caller is about to send a PREPARE.
      this.#state.files.keep(file);
    }
    const highest = this.#state.files.ballotsOf(file)?.promised.counter ?? file.forgotten?.ceiling ?? 0;
    return Math.max(highest, this.#floorOf(file) ?? 0, this.#counterBase);
  }

  /** This node's record of the file, without content; undefined if it has none to vote with. It may be ahead of the disk. */
  registerHint(bucket: BucketId, path: string): Register | undefined {
    if (!this.#state.holds(bucket, path)) return undefined;
    return this.#state.fileOf(bucket, path).record?.decode();
  }

  /** As {@link registerHint}, but with the content; undefined also if that is damaged. */
  valueHint(bucket: BucketId, path: string): Value | undefined {
    const value = this.registerHint(bucket, path)?.value;
    if (value?.kind !== "live") return value;
    const content = this.#state.files.contentOf(this.#state.fileOf(bucket, path));
    return content && withContent(value, content);
  }

  /** The file's cached state, if any. Files that are being overwritten are usually cached. */
  cachedState(bucket: BucketId, path: string): Readonly<Pick<FileState, "record" | "promise">> | undefined {
    return this.#state.files.find(nameOf(bucket, path));
  }

  /** Whether the file that {@link counterHint} was just asked about has neither a record nor a promise here. */
  isNew(name: string): boolean {
    const file = this.#state.files.find(name);
    return file !== undefined && !file.record && !file.forgotten && file.promise === "none";
  }

  /** The file's earlier requests that this node remembers beyond those in its ring, for a `Mutation`. */
  earlierMarks(bucket: BucketId, path: string): KnownMarks | undefined {
    return this.#recentMarks.of(nameOf(bucket, path));
  }

  /** The non-zero floors of this node's partitions; `revision` grows when they change. */
  get floors(): Pick<Floors, "all" | "revision"> {
    return this.#state.floors;
  }

  /**
   * The floors of partitions. They cover every record erased before the call, which a finished survey may have missed.
   *
   * @returns undefined for a partition whose floor is damaged
   * @throws QuorumError `unavailable`: the disk failed
   */
  async floorsOf(partitions: Iterable<number>): Promise<ReadonlyMap<number, number | undefined>> {
    await this.#state.batches.settled();
    return new Map([...partitions].map((partition) => [partition, this.#state.floors.of(partition)]));
  }

  /**
   * Deletes the records, contents, promises, floors and cached state of partitions that this node no longer holds.
   * Resolves when that is durable, or early, with data left, if `signal` is aborted.
   *
   * @param options.pause called between commits, each of a few hundred rows
   * @throws QuorumError `unavailable`: the disk failed
   */
  async dropPartitions(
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
    const higher = [...floors].filter(([partition, floor]) => floor > (this.#state.floors.of(partition) ?? floor));
    if (higher.length === 0) return;
    const highest = Math.max(...higher.map(([, floor]) => floor));
    const writes = higher.map(([partition, floor]) => this.#state.floors.raise(partition, floor));
    await this.#options.disk.commit([...writes, ...this.#state.ceiling.cover(highest)]);
    for (const [partition, floor] of higher) {
      this.#state.erasures.noteAny(partition, floor);
      this.#state.floors.onDurable(partition, floor);
    }
  }

  /** Refuses new votes and waits until accepted ones are durable. Does not close the disk. Idempotent. */
  close(): Promise<void> {
    // A disk that has failed was reported; there is nothing left to wait for.
    this.#closing ??= this.#state.batches.settled().catch(noop);
    return this.#closing;
  }

  #partitionOfName(name: string): number {
    const slash = name.indexOf("/");
    return this.#state.partitionOf(bucketId(Number(name.slice(0, slash))), name.slice(slash + 1));
  }

  /** Whether the sender has a newer layout of the partition. Hints are valid under any layout. */
  #isEarly({ layout }: ReplicaTarget, partition: number, { kind }: ReplicaRequest): boolean {
    const known = assignmentAt(this.#options.context.layout(), partition)?.layout;
    return known !== undefined && layout > known && kind !== "commit";
  }

  #hold(vote: {
    readonly target: ReplicaTarget;
    readonly partition: number;
    readonly request: ReplicaRequest;
    readonly reply: (reply: ReplicaReply) => void;
    readonly span: Span | undefined;
  }): void {
    const { target, partition, request, reply, span } = vote;
    if (this.#closing) return reply(unavailable("the node is stopping"));
    this.#early.hold({
      partition,
      layout: target.layout,
      request,
      decide: () => this.handle(target, request, reply, span),
      refuse: ({ message }) => reply(unavailable(message)),
    });
  }

  /** The checks that can refuse a vote before its file is loaded. */
  #refusalOf(target: ReplicaTarget, partition: number, request: ReplicaRequest): ReplicaReply | undefined {
    if (this.#closing) return unavailable("the node is stopping");
    if (this.#state.batches.failure) return unavailable(this.#state.batches.failure.message);
    return this.#admission.refusalOf(target, partition, request);
  }

  #hint(name: string, request: ReplicaRequest): ReplicaReply {
    const step = answer({ register: undefined, floor: 0, committed: this.#committedOf(name) }, request);
    if (step.committed) this.#state.committed.set(name, step.committed);
    return step.reply;
  }

  #committedOf(name: string): Ballot {
    return this.#state.committed.get(name) ?? zeroBallot;
  }

  #decide(file: FileState, request: ReplicaRequest): ReplicaStep {
    const floor = this.#floorOf(file);
    let register =
      request.kind === "accept"
        ? this.#state.files.ballotsOf(file)
        : this.#state.files.registerOf(file, { withPromise: request.kind !== "read" });
    if (floor === undefined) return { reply: corrupt };
    const { forgotten } = file;
    const counterBase = this.#counterBase;
    // The reply to an ACCEPT carries no state, so hints need not be looked up.
    if (request.kind === "accept")
      return answer({ register, forgotten, floor, counterBase, erased: 0, committed: zeroBallot }, request);
    if (request.kind === "read" && request.withContent && register?.value?.kind === "live") {
      const content = this.#state.files.contentOf(file);
      if (!content) return { reply: corrupt };
      register = {
        promised: register.promised,
        accepted: register.accepted,
        value: withContent(register.value, content),
      };
    }
    const erased = floor === 0 ? 0 : this.#state.erasures.highestOf(file);
    return answer(
      { register, forgotten, floor, counterBase, erased, committed: this.#committedOf(file.name) },
      request,
    );
  }

  #copyOf(file: FileState): InspectedCopy {
    const floor = this.#floorOf(file);
    const register = this.#state.files.registerOf(file, { withPromise: true });
    if (floor === undefined) return { kind: "damaged" };
    if (file.forgotten) return { kind: file.forgotten.ceiling === undefined ? "damaged" : "forgotten" };
    const { reply } = answer(
      { register, floor, committed: this.#committedOf(file.name) },
      { kind: "read", withContent: false },
    );
    assert(reply.kind === "state", "a replica whose record is intact must answer with its state");
    const isContentDamaged = register?.value?.kind === "live" && this.#state.files.contentOf(file) === undefined;
    return { kind: "readable", state: reply, promised: register?.promised ?? zeroBallot, isContentDamaged };
  }

  get #counterBase(): number {
    return this.#options.context.layout()?.recovery?.counterBase ?? 0;
  }

  #floorOf(file: FileState): number | undefined {
    const floor = this.#state.floors.of(file.partition);
    if (floor === undefined || file.unsyncedFloor === undefined) return floor;
    return Math.max(floor, file.unsyncedFloor);
  }

  #perform(file: FileState, step: ReplicaStep): void {
    if (step.store) this.#state.write(file, this.#state.files.store(file, step.store));
    if (step.erase) {
      const { floor } = step.erase;
      file.unsyncedFloor = floor;
      this.#state.erasures.note(file, floor);
      const writes = [...this.#state.files.erase(file), this.#state.floors.raise(file.partition, floor)];
      this.#state.write(file, writes).erased.push({ file, floor });
    }
  }

  /** Whether answers need not wait for the disk. Erasures always wait, because floors are shared by all buckets. */
  #isShownAtOnce(file: FileState): boolean {
    return file.unsyncedFloor === undefined && this.#state.isMemoryBucket(file.bucket);
  }
}
