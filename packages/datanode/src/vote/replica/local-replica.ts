/**
 * This node's replica: it answers votes by running core's `answer()` on stored records. Scans, repair and partition
 * moves have classes of their own, which share its `ReplicaState`.
 *
 * A vote is decided immediately on the file's newest state, and its answer waits until that state is durable. So a
 * file's votes are decided in arrival order, one commit holds all votes of an event loop turn, and nothing that a crash
 * could undo is ever exposed. This includes reads, which wait for a record that is being committed.
 *
 * The exception is a bucket that is configured with `memory` durability: its answers do not wait.
 *
 * A file is `forgotten` if its stored state is damaged. The replica then abstains until a vote replaces that state.
 */
import {
  answer,
  assert,
  assignmentAt,
  type Ballot,
  type BucketId,
  type KnownMarks,
  inlineBytesMax,
  layoutNumberAt,
  noop,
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
import type { Epochs } from "../../cluster/epochs.js";
import type { OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import type { ChangeLog } from "../../store/feed/change-log.js";
import { type Conflicts, overrules } from "../../store/records/conflicts.js";
import { nameOf } from "../../store/records/file-name.js";
import type { FileState } from "../../store/records/file-state.js";
import type { Floors } from "../../store/records/floors.js";
import type { InspectedCopy, ReplicaTarget } from "../../store/records/messages.js";
import { EarlyVotes } from "./early-votes.js";
import { FilePrefetches } from "./file-prefetches.js";
import { RecentMarks } from "./recent-marks.js";
import { ReplicaBuckets } from "./replica-buckets.js";
import { ReplicaPartitions } from "./replica-partitions.js";
import { ReplicaRepair } from "../../damage/replica-repair.js";
import { ReplicaScans, type ReplicaScansOptions } from "./replica-scans.js";
import { ReplicaState, type ReplicaStateOptions } from "./replica-state.js";
import { unavailable, VoteAdmission, type VoteAdmissionOptions } from "./vote-admission.js";

export interface LocalReplicaOptions
  extends ReplicaStateOptions, ReplicaScansOptions, Omit<VoteAdmissionOptions, "batches"> {
  readonly conflicts?: Pick<Conflicts, "isKeeping" | "keep">;
  readonly epochs?: Pick<Epochs, "of" | "pauseOf">;
  /** See `UndecidedVotes`. */
  readonly undecided?: () => {
    isInDoubt(target: ReplicaTarget): boolean;
    mayShow(target: ReplicaTarget): Promise<boolean>;
  };
  /** Logs votes for the change feed. */
  readonly changeLog?: Pick<ChangeLog, "append">;
  /** Records the votes that have to be followed by a KEEP. */
  readonly owedFiles?: Pick<OwedFiles, "noteVote">;
  /** Called before a vote replaces a lost file. May put its record back. */
  readonly beforeReplacingLost?: ((file: FileState) => void) | undefined;
}

const corrupt: ReplicaReply = Object.freeze({ kind: "corrupt" });

export class LocalReplica {
  readonly scans: ReplicaScans;
  readonly repair: ReplicaRepair;
  readonly partitions: ReplicaPartitions;
  readonly buckets: ReplicaBuckets;
  readonly #options: LocalReplicaOptions;
  readonly #state: ReplicaState;
  readonly #recentMarks = new RecentMarks();
  readonly #earlyVotes: EarlyVotes;
  readonly #prefetches: FilePrefetches;
  readonly #admission: VoteAdmission;
  readonly #watches = new Set<{ readonly name: string; readonly layout: number; hasVoted: boolean }>();
  #closing: Promise<void> | undefined;

  constructor(options: LocalReplicaOptions) {
    this.#options = options;
    this.#state = new ReplicaState(options);
    this.#earlyVotes = new EarlyVotes(options.context);
    this.#prefetches = new FilePrefetches(this.#state);
    this.#admission = new VoteAdmission({ ...options, batches: this.#state.batches });
    this.scans = new ReplicaScans(this.#state, options);
    this.repair = new ReplicaRepair(this.#state, options.log);
    this.partitions = new ReplicaPartitions(this.#state, options);
    this.buckets = new ReplicaBuckets(this.#state);
  }

  /** How often a damaged record or content was encountered since the start. */
  get damageCount(): number {
    return this.#state.damageCount;
  }

  /** Number of stored records. In a large store, it lags by a few seconds. */
  get recordCount(): number {
    return this.#state.files.records.count({ mayLag: true });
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
   * Accepted ballot of this node's record of a file, which may be ahead of the disk; zero if there is none. Undefined
   * if the record is damaged.
   */
  acceptedOf(bucket: BucketId, path: string): Ballot | undefined {
    const file = this.#state.fileOf(bucket, path);
    return file.forgotten ? undefined : (file.record?.accepted ?? zeroBallot);
  }

  /**
   * Notes from now on whether this node accepts a value of the file under this layout. The vote may be ahead of the
   * disk. A higher ballot would not prove that, since a repair can put an old record back.
   */
  watchVotes({ bucket, path, layout }: ReplicaTarget): { readonly hasVoted: boolean; end(): void } {
    const watch = {
      name: nameOf(bucket, path),
      layout,
      hasVoted: false,
      end: (): void => void this.#watches.delete(watch),
    };
    this.#watches.add(watch);
    return watch;
  }

  /**
   * Brings a file's rows into memory, so that votes and hints on it do not block. Never rejects.
   *
   * @returns undefined if there is nothing to wait for
   */
  prefetch(bucket: BucketId, path: string, options?: { readonly withContent: boolean }): Promise<void> | undefined {
    return this.#closing ? undefined : this.#prefetches.prefetch(bucket, path, options?.withContent ?? false);
  }

  /**
   * Answers one vote. `reply` is called exactly once, as soon as the answer is durable, which may be before `handle`
   * returns. Answers of one commit are delivered together. Never throws because of the request.
   *
   * @param span the vote's span, if traced; the disk wait becomes a child span
   * @returns the answer, if it is decided and only waits for the disk. It must not leave this process.
   */
  handle(
    target: ReplicaTarget,
    request: ReplicaRequest,
    reply: (reply: ReplicaReply) => void,
    span?: Span,
  ): ReplicaReply | void {
    const { bucket, path } = target;
    const name = nameOf(bucket, path);
    const cachedFile = this.#state.files.find(name);
    const partition = cachedFile?.partition ?? this.#state.partitionOf(bucket, path);
    if (this.#isEarly(target, partition, request))
      return this.#holdEarlyVote({ target, partition, request, reply, span });
    const refusal = this.#refusalOf(target, partition, request);
    if (refusal) return reply(refusal);
    if (request.kind === "commit") return reply(this.#applyCommitHint(name, request));
    if (this.#isFenced(target, request)) return reply({ kind: "stale_layout", layout: target.layout });
    if (target.epoch !== undefined && this.#holdsBack(target, request, reply)) return;

    const file = this.#fileFor(request, cachedFile ?? this.#state.files.load({ name, bucket, path, partition }));
    const step = this.#decide(file, request);
    const previousRecord = file.record;
    if (step.store && request.kind === "accept") this.#keepIfOverruled(file, request.value);
    this.#perform(file, step);
    // `isMove`: the vote only copies a chosen value to a joining node, which is no change for the feed.
    const logEntry = target.isMove ? undefined : this.#options.changeLog?.append(file, previousRecord);
    if (logEntry) this.#state.write(file, [logEntry]);
    // Only a coordinator's own proposal comes with `next`. Other votes copy a value whose notice someone owes already.
    if (step.store && request.kind === "accept" && request.next) {
      const taskRow = this.#options.owedFiles?.noteVote(file, previousRecord, request.value);
      if (taskRow) this.#state.write(file, [taskRow]);
    }
    if (step.store && request.kind === "accept") this.#noteAccepted(name, target.layout, request);
    // Without a `lastBatch`, none of the file's writes is waiting for the disk.
    if (file.lastBatch === undefined || this.#answersBeforeCommit(file)) return reply(step.reply);
    const commitSpan = span?.child("disk commit");
    this.#state.batches.onEnd(file.lastBatch, (failure) => {
      commitSpan?.end(failure);
      reply(failure ? unavailable(failure.message) : step.reply);
    });
    return step.reply;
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
    const hasLayout = (): boolean => layoutNumberAt(context.layout(), partition) >= layout;
    if (!hasLayout()) await context.newerLayout(hasLayout);
    const target = { bucket, path, layout };
    const refusal = this.#refusalOf(target, partition, { kind: "read", withContent: true });
    if (refusal) {
      const code = refusal.kind === "stale_layout" ? "precondition_failed" : "unavailable";
      throw new QuorumError({ code, message: reasonOf(refusal) });
    }
    const file = this.#state.fileOf(bucket, path);
    const copy = this.#copyOf(file);
    if (file.lastBatch !== undefined && !this.#answersBeforeCommit(file)) await this.#state.batches.settled();
    return copy;
  }

  /**
   * Highest ballot counter that this node knows of the file; 0 if none. It may be ahead of the disk. After a recovery,
   * it is also above all counters that were lost.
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
    const highestPromised = this.#state.files.ballotsOf(file)?.promised.counter ?? file.forgotten?.ceiling ?? 0;
    return Math.max(highestPromised, this.#floorOf(file) ?? 0, this.#counterBase);
  }

  /**
   * This node's record of the file, without content; undefined if it has none to vote with. It may be ahead of the
   * disk.
   */
  registerHint(bucket: BucketId, path: string): Register | undefined {
    if (!this.#state.holds(bucket, path)) return undefined;
    return this.#state.fileOf(bucket, path).record?.decode();
  }

  /** Like {@link registerHint}, but with the content. Also undefined if the content is damaged. */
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

  /** The manifest in this node's record of a file, which may be outdated; undefined if there is none. */
  manifestOf(bucket: BucketId, path: string): { readonly version: Ballot; readonly bytes: Uint8Array } | undefined {
    const file = this.#state.fileOf(bucket, path);
    if (!file.record || file.record.size <= inlineBytesMax) return undefined;
    const content = this.#state.files.contentOf(file);
    return content?.kind === "manifest" ? { version: file.record.version, bytes: content.bytes } : undefined;
  }

  /** The file's earlier requests that this node remembers beyond those in its record's ring, for a `Mutation`. */
  earlierMarks(bucket: BucketId, path: string): KnownMarks | undefined {
    return this.#recentMarks.of(nameOf(bucket, path));
  }

  /** The non-zero floors of this node's partitions; `revision` grows when they change. */
  get floors(): Pick<Floors, "all" | "revision"> {
    return this.#state.floors;
  }

  /**
   * The floors of these partitions. They cover every record erased before the call, including those that a scan has
   * missed.
   *
   * @returns undefined for a partition whose floor is damaged
   * @throws QuorumError `unavailable`: the disk failed
   */
  async floorsOf(partitions: Iterable<number>): Promise<ReadonlyMap<number, number | undefined>> {
    await this.#state.batches.settled();
    return new Map([...partitions].map((partition) => [partition, this.#state.floors.of(partition)]));
  }

  /** Refuses new votes and waits until accepted ones are durable. Does not close the disk. Idempotent. */
  close(): Promise<void> {
    // Ignore a disk failure: it has already been reported.
    this.#closing ??= this.#state.batches.settled().catch(noop);
    return this.#closing;
  }

  /** Whether the sender has a newer layout of the partition, or a later epoch. Hints are valid under any. */
  #isEarly(target: ReplicaTarget, partition: number, { kind }: ReplicaRequest): boolean {
    const { layout } = target;
    if (kind !== "commit" && !this.#hasEpoch(target)) return true;
    const localLayout = assignmentAt(this.#options.context.layout(), partition)?.layout;
    return localLayout !== undefined && layout > localLayout && kind !== "commit";
  }

  #hasEpoch({ bucket, epoch }: ReplicaTarget): boolean {
    return epoch === undefined || epoch <= (this.#options.epochs?.of(bucket) ?? 0);
  }

  /** Whether the vote's epoch has ended, or is closed. Its coordinator then starts again, as under an old layout. */
  #isFenced({ bucket, epoch = 0 }: ReplicaTarget, { kind }: ReplicaRequest): boolean {
    const { epochs } = this.#options;
    const localEpoch = epochs?.of(bucket);
    if (localEpoch === undefined) return false;
    return epoch < localEpoch || (kind === "accept" && epochs?.pauseOf(bucket) !== undefined);
  }

  /** @returns whether the answer would show a vote that is in doubt, and so follows later */
  #holdsBack(target: ReplicaTarget, request: ReplicaRequest, reply: (reply: ReplicaReply) => void): boolean {
    const undecided = this.#options.undecided?.();
    const showsVote = request.kind === "read" || request.kind === "prepare";
    if (!showsVote || target.isChecked || !undecided?.isInDoubt(target)) return false;
    void undecided.mayShow(target).then((mayShow) => {
      if (mayShow) this.handle({ ...target, isChecked: true }, request, reply);
      else reply(unavailable("it has missed a snapshot, and needs the other replicas to settle this file"));
    });
    return true;
  }

  #holdEarlyVote(vote: {
    readonly target: ReplicaTarget;
    readonly partition: number;
    readonly request: ReplicaRequest;
    readonly reply: (reply: ReplicaReply) => void;
    readonly span: Span | undefined;
  }): void {
    const { target, partition, request, reply, span } = vote;
    if (this.#closing) return reply(unavailable("the node is stopping"));
    this.#earlyVotes.hold({
      partition,
      layout: target.layout,
      hasEpoch: () => this.#hasEpoch(target),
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

  /** A lost head that can be put back is a version, which the vote must find and keep. */
  #fileFor(request: ReplicaRequest, file: FileState): FileState {
    const { beforeReplacingLost } = this.#options;
    if (request.kind !== "prepare" || !request.replacesLost || !beforeReplacingLost) return file;
    if (!file.forgotten && !this.#state.files.lacksContent(file)) return file;
    beforeReplacingLost(file);
    return this.#state.files.find(file.name) ?? file;
  }

  #noteAccepted(name: string, layout: number, request: Extract<ReplicaRequest, { kind: "accept" }>): void {
    // Remember the file's earlier requests, so that their retries can be recognized.
    if (request.followsChosen) this.#recentMarks.note(name, request.value);
    for (const watch of this.#watches) watch.hasVoted ||= watch.name === name && watch.layout === layout;
  }

  #applyCommitHint(name: string, request: ReplicaRequest): ReplicaReply {
    const step = answer({ register: undefined, floor: 0, committed: this.#committedOf(name) }, request);
    if (step.committed) this.#state.committed.set(name, step.committed);
    return step.reply;
  }

  #committedOf(name: string): Ballot {
    return this.#state.committed.get(name) ?? zeroBallot;
  }

  #decide(file: FileState, request: ReplicaRequest): ReplicaStep {
    const floor = this.#floorOf(file);
    const { files } = this.#state;
    // Without its tombstone, the file would count as lost again.
    if (request.kind === "erase" && files.lost.has(file.key.bytes)) return { reply: { kind: "ok" } };
    const isOnlyCopy = request.kind === "prepare" && request.replacesLost && this.#state.isOnlyCopy(file.partition);
    if (isOnlyCopy && files.lacksContent(file)) files.abandon(file);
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
      { register, forgotten, isOnlyCopy, floor, counterBase, erased, committed: this.#committedOf(file.name) },
      request,
    );
  }

  #copyOf(file: FileState): InspectedCopy {
    const floor = this.#floorOf(file);
    const register = this.#state.files.registerOf(file, { withPromise: true });
    if (floor === undefined) return { kind: "damaged" };
    // If the ceiling is lost too, no vote can replace the record, so the copy counts as damaged.
    if (file.forgotten) return { kind: file.forgotten.ceiling === undefined ? "damaged" : "forgotten" };
    const { reply } = answer(
      { register, floor, committed: this.#committedOf(file.name) },
      { kind: "read", withContent: false },
    );
    assert(reply.kind === "state", "a replica whose record is intact must answer with its state");
    const isContentDamaged = register?.value?.kind === "live" && this.#state.files.contentOf(file) === undefined;
    return { kind: "readable", state: reply, promised: register?.promised ?? zeroBallot, isContentDamaged };
  }

  /** Ballot counters since the last recovery (see PROTOCOL.md, "Recovery") are above this value; 0 without one. */
  get #counterBase(): number {
    return this.#options.context.layout()?.recovery?.counterBase ?? 0;
  }

  /** The partition's floor, raised by this file's own pending erasure. Undefined if the floor is damaged. */
  #floorOf(file: FileState): number | undefined {
    const floor = this.#state.floors.of(file.partition);
    if (floor === undefined || file.unsyncedFloor === undefined) return floor;
    return Math.max(floor, file.unsyncedFloor);
  }

  #keepIfOverruled(file: FileState, next: Value): void {
    const { conflicts } = this.#options;
    if (!conflicts?.isKeeping || !file.record) return;
    const { value } = file.record.decode();
    const content = overrules(next, value) && this.#state.files.contentOf(file);
    if (content) this.#state.write(file, conflicts.keep(file, withContent(value, content)));
  }

  #perform(file: FileState, step: ReplicaStep): void {
    if (file.forgotten && step.store?.value?.kind === "tombstone") this.repair.keepAsStray(file);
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
  #answersBeforeCommit(file: FileState): boolean {
    return file.unsyncedFloor === undefined && this.#state.isMemoryBucket(file.bucket);
  }
}
