/**
 * The shell around core's `Mutation` and `Reading`: finds a file's voters, runs the state machine and reports the
 * outcome. It uses callbacks throughout, since a promise per step would cost as much as the step.
 */
import {
  cautiousVoters,
  Collection,
  type CollectionOutcome,
  hasQuorum,
  type Intent,
  isJoint,
  KeyedQueue,
  Mutation,
  type MutationOutcome,
  type NodeId,
  noop,
  QuorumError,
  Reading,
  type ReadingOutcome,
  type ReadingRequest,
  sameBallot,
  repairVoters,
  transferVoters,
  type Value,
} from "@quorumfs/core";
import type { BucketView, FilePlacement } from "../../cluster/cluster-view.js";
import type { LocalNode } from "../../cluster/local-node.js";
import { nameOf } from "../../store/records/file-name.js";
import type { LocalReplica } from "../replica/local-replica.js";
import { Deadlines } from "./deadlines.js";
import { FileOperation, type OperationContext, type OperationEnd } from "./file-operation.js";
import { KeptPromises } from "./kept-promises.js";
import { reportIdentityEnd, reportMutationEnd, reportReadEnd, reportUpdateEnd } from "./operation-ends.js";
import {
  type CancelOperation,
  type CollectResult,
  type Done,
  type FileRequest,
  type ReadResult,
  mayReplaceLost,
  type MutateResult,
  type MutateRequest,
  noRequestId,
  type ReadRequest,
  type SettleResult,
  type SettleRequest,
  type UpdateResult,
  type UpdateRequest,
} from "./operations.js";
import { errorOfOutcome, noRoomError } from "./outcome-errors.js";
import { RelaxedReading } from "./relaxed-reading.js";

export interface CoordinatorOptions extends OperationContext {
  readonly self: LocalNode;
  readonly replica: LocalReplica;
  /** Whether this node has fetched what it missed while it was away. */
  readonly hasCaughtUp: () => boolean;
}

/** A mutation, or an identity round. */
type ChangeRequest = Omit<MutateRequest, "intent"> & Pick<SettleRequest, "via"> & { readonly intent: Intent };

const identityRoundParams = {
  condition: { kind: "none" },
  requestId: noRequestId,
  mayHaveRun: false,
  mayBeRepeated: false,
  seenVersion: 0,
} as const;

// With 64 writes waiting, a file changes faster than anyone could read it, so further writes are refused.
const waitingPerFileMax = 64;

export class Coordinator {
  readonly #options: CoordinatorOptions;
  /** Serializes the mutations of each file. Concurrent ones would only preempt each other with ever higher ballots. */
  readonly #queues = new KeyedQueue(waitingPerFileMax);
  readonly #keptPromises = new KeptPromises();
  readonly #deadlines: Deadlines;
  readonly #unsubscribe: () => void;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock);
    this.#unsubscribe = options.store.onInstalled((view, before) => {
      if (view.layoutNumber !== before.layoutNumber) this.#keptPromises.clear();
    });
  }

  mutate(request: MutateRequest, done: Done<MutateResult>): CancelOperation {
    const roomError = this.noRoomErrorFor(request);
    if (roomError) {
      done(roomError, undefined);
      return noop;
    }
    return this.#runMutation(request, (end) => reportMutationEnd(request, end, done));
  }

  update(request: UpdateRequest, done: Done<UpdateResult>): CancelOperation {
    return this.#runMutation(request, (end) => reportUpdateEnd(request, end, done));
  }

  /**
   * Guesses a file's state from local data: the value of this coordinator's last write, or no value for a new file. The
   * guess may be outdated, so use it only to plan an update.
   *
   * @returns undefined if there is no basis for a guess
   */
  guess({ bucket, path }: FileRequest): { readonly value: Value | undefined } | undefined {
    const { replica } = this.#options;
    const file = nameOf(bucket.id, path);
    const accepted = replica.registerHint(bucket.id, path)?.accepted;
    if (!accepted) return replica.isNew(file) ? { value: undefined } : undefined;
    const chosenBallot = this.#keptPromises.chosenAt(file);
    const value = chosenBallot && sameBallot(chosenBallot, accepted) ? replica.valueHint(bucket.id, path) : undefined;
    return value && { value };
  }

  /**
   * Runs an identity round: votes for the file's current value again at a new ballot, so that no earlier, unfinished
   * proposal can still be chosen.
   */
  settle(request: SettleRequest, done: Done<SettleResult>): CancelOperation {
    const { orTombstone = false, via } = request;
    const intent = { kind: "identity", orTombstone, transfer: via === "transfer" } as const;
    return this.#runMutation({ ...request, ...identityRoundParams, intent }, (end) =>
      reportIdentityEnd(request, end, done),
    );
  }

  #runMutation(request: ChangeRequest, onEnd: (end: OperationEnd<MutationOutcome>) => void): CancelOperation {
    const { bucket, path, deadlineMs, requestId, tracer, mayHaveRun } = request;
    const file = nameOf(bucket.id, path);
    let hasStarted = false;
    const operation = new FileOperation<MutationOutcome>(this.#options, {
      operation: request.intent.kind === "identity" ? "settle" : "write",
      bucket,
      path,
      deadlineMs,
      requestId,
      tracer,
      mayHaveRun,
      mayReplaceLost: mayReplaceLost(request.intent.kind, request.condition),
      ifEpochEnded: request.intent.kind === "identity" ? undefined : outdated,
      machineFor: (placement, mayHaveRunNow, isLost) =>
        this.#createMutation(request, placement, { file, mayHaveRun: mayHaveRunNow, isLost }),
      onEnd: (end) => {
        this.#deadlines.forget(slot);
        this.#keepPromise(file, end);
        onEnd(end);
        if (hasStarted) this.#queues.leave(file);
      },
    });
    const slot = this.#deadlines.watch(operation);
    const isQueued = this.#queues.enter(file, () => {
      // The operation expired or was cancelled while it waited. Returning false lets the next one start.
      if (operation.ended) return false;
      hasStarted = true;
      tracer?.dequeued();
      operation.startAfter(this.#options.replica.prefetch(bucket.id, path));
      return true;
    });
    if (!isQueued) {
      this.#deadlines.forget(slot);
      onEnd({ error: queueFullError(bucket, path) });
    } else if (!hasStarted) tracer?.queued();
    return () => operation.cancel();
  }

  read(request: ReadRequest, done: Done<ReadResult>): CancelOperation {
    const { bucket, path, deadlineMs, requestId = noRequestId, tracer } = request;
    const operation = new FileOperation<ReadingOutcome>(this.#options, {
      operation: request.consistency === "relaxed" ? "relaxed_read" : "read",
      bucket,
      path,
      deadlineMs,
      requestId,
      tracer,
      mayHaveRun: false,
      machineFor: (placement) => this.#createReading(request, placement),
      onEnd: (end) => {
        this.#deadlines.forget(slot);
        reportReadEnd(request, end, done);
      },
    });
    const slot = this.#deadlines.watch(operation);
    operation.startAfter(this.#options.replica.prefetch(bucket.id, path, request));
    return () => operation.cancel();
  }

  /**
   * Erases a file's tombstone on all its replicas, provided that all of them vote and the partition is not moving. A
   * live file is left alone.
   */
  collect({ bucket, path, deadlineMs }: FileRequest, done: Done<CollectResult>): CancelOperation {
    const { self, replica, clock } = this.#options;
    const operation = new FileOperation<CollectionOutcome>(this.#options, {
      operation: "collect",
      bucket,
      path,
      deadlineMs,
      requestId: noRequestId,
      mayHaveRun: false,
      machineFor: ({ voters }) =>
        new Collection({
          voters,
          self: self.proposer,
          requestId: noRequestId,
          counterHint: replica.counterHint(bucket.id, path),
          nowMs: Math.trunc(clock.wallMs()),
        }),
      onEnd: (end) => {
        this.#deadlines.forget(slot);
        if (end.error) done(end.error, undefined);
        else if (end.outcome.kind !== "stale_layout") done(undefined, end.outcome);
        else done(errorOfOutcome(end.outcome, `${bucket.name}/${path}`), undefined);
      },
    });
    const slot = this.#deadlines.watch(operation);
    operation.startAfter(replica.prefetch(bucket.id, path));
    return () => operation.cancel();
  }

  /** Ends all running operations with what is known so far. Idempotent. */
  close(): void {
    this.#unsubscribe();
    this.#deadlines.expireAll();
    this.#options.hedges.close();
  }

  /** Whether a write quorum of the file's replicas may have room, if these nodes have none. */
  hasRoomWithout(isFull: (node: NodeId) => boolean, { bucket, path }: Pick<MutateRequest, "bucket" | "path">): boolean {
    const { store, links } = this.#options;
    const voters = store.view.placement(bucket, path)?.voters;
    return !voters || hasQuorum(voters, "write", (voter) => !isFull(voter) && !links.full.has(voter));
  }

  /** The error for a small put if too many of the file's replicas are full. */
  noRoomErrorFor({ intent, bucket, path, mayHaveRun }: MutateRequest): QuorumError | undefined {
    // A retry must first check whether it already took effect, even if the replicas are full.
    if (intent.kind !== "put" || mayHaveRun) return undefined;
    if (intent.content.kind === "manifest") return undefined;
    const { full } = this.#options.links;
    if (full.isEmpty) return undefined;
    const voters = this.#options.store.view.placement(bucket, path)?.voters;
    if (!voters || hasQuorum(voters, "write", (node) => !full.has(node))) return undefined;
    return noRoomError(voters, (node) => full.has(node));
  }

  #createMutation(
    request: ChangeRequest,
    placement: FilePlacement,
    attempt: { readonly file: string; readonly mayHaveRun: boolean; readonly isLost: boolean },
  ): Mutation {
    const { self, replica, clock } = this.#options;
    const { intent, condition, requestId, mayBeRepeated, seenVersion, bucket, path } = request;
    const nowMs = request.modifiedAtMs ?? clock.wallMs();
    // A transfer is the round by which a joining node takes a file over. It is an ordinary one if nothing is moving.
    const isTransfer = intent.kind === "identity" && intent.transfer === true && isJoint(placement.voters);
    const counterHint = replica.counterHint(bucket.id, path);
    const kept = this.#keptPromises.take(attempt.file, () => replica.registerHint(bucket.id, path));
    const seemsNew = !attempt.mayHaveRun && this.#seemsNew(attempt.file, placement);
    const isRepair = request.via === "repair" && placement.voters.members.includes(self.id);
    const voters = isRepair ? repairVoters(placement.voters, self.id) : placement.voters;
    // A proposal that cannot win makes the file unreadable until W nodes are back. So if in doubt, ask them first.
    const mayWin = isRepair || hasQuorum(voters, "write", this.#seemsUp);
    return new Mutation({
      voters: isTransfer ? transferVoters(placement.voters) : mayWin ? voters : cautiousVoters(voters),
      lostVoters: this.#lostVoters(placement),
      self: self.proposer,
      intent:
        intent.kind === "identity"
          ? // If the one other replica has no record, it may have lost that too, and a tombstone would hide the loss.
            { ...intent, transfer: isTransfer, orTombstone: intent.orTombstone === true && voters === placement.voters }
          : intent,
      // A lost file counts as one that exists, so that it can be deleted.
      condition: attempt.isLost ? { kind: "none" } : condition,
      keyGuard: request.keyGuard,
      replacesLost: attempt.isLost || request.replacesLost,
      requestId,
      mayHaveRun: attempt.mayHaveRun,
      mayBeRepeated,
      seenVersion,
      earlierMarks: replica.earlierMarks(bucket.id, path),
      counterHint,
      // A kept promise is for proposing a new value. An identity round must read the current one first.
      kept: intent.kind === "identity" || !mayWin ? undefined : kept,
      seemsNew: seemsNew && mayWin,
      seemsUnanimous: intent.kind === "delete" && mayWin && this.#seemsUnanimous(request, placement),
      nowMs: Math.trunc(nowMs),
      originMs: request.origin?.modifiedAtMs,
    });
  }

  readonly #seemsUp = (node: NodeId): boolean => {
    const { links, store } = this.#options;
    return links.isConnected(node) && store.view.nodes.get(node)?.state !== "down";
  };

  #lostVoters({ voters }: FilePlacement): readonly NodeId[] | undefined {
    if (!isJoint(voters)) return undefined;
    const { nodes } = this.#options.store.view;
    return voters.members.filter((node) => nodes.get(node)?.isLost);
  }

  /**
   * A failed CREATE leaves the outcome unknown, unlike a failed PREPARE. So it is tried only when it is likely to
   * succeed.
   */
  #seemsNew(file: string, { voters }: FilePlacement): boolean {
    const { replica, links, hasCaughtUp } = this.#options;
    return replica.isNew(file) && hasCaughtUp() && links.areConnected(voters.members);
  }

  /** The same goes for REPLACE. A promise beside the record shows that another coordinator is at work on the file. */
  #seemsUnanimous({ bucket, path }: FileRequest, { voters }: FilePlacement): boolean {
    const { replica, links, hasCaughtUp } = this.#options;
    const file = replica.cachedState(bucket.id, path);
    if (file?.record?.isTombstone !== false || file.promise !== "none") return false;
    return hasCaughtUp() && links.areConnected(voters.members);
  }

  #createReading(request: ReadRequest, placement: FilePlacement): Reading | RelaxedReading {
    const { self, replica, clock } = this.#options;
    const { withContent, consistency } = request;
    if (consistency === "relaxed") return new RelaxedReading({ nodes: this.#nearestFirst(placement), withContent });
    const lostVoters = this.#lostVoters(placement);
    const nowMs = Math.trunc(clock.wallMs());
    return new Reading(new ReadingParams({ request, placement, lostVoters, self, replica, nowMs }));
  }

  /**
   * Orders the file's replicas: this node, then those that are up. Joining nodes are left out, since they may lack the
   * file.
   */
  #nearestFirst(placement: FilePlacement): readonly NodeId[] {
    const { links, store } = this.#options;
    const rank = (node: NodeId) => {
      if (links.isLocal(node)) return 0;
      return store.view.nodes.get(node)?.state === "up" ? 1 : 2;
    };
    return [...links.fastestFirst(placement.voters.groups[0]?.members ?? placement.voters.members)].sort(
      (a, b) => rank(a) - rank(b),
    );
  }

  #keepPromise(file: string, end: OperationEnd<MutationOutcome>): void {
    if (end.error || end.outcome.kind !== "applied" || !end.outcome.kept) return;
    // The voters may have changed while the votes came in.
    const { layoutNumber } = this.#options.store.view;
    if (end.layoutNumber !== layoutNumber) return;
    this.#keptPromises.put(file, { chosen: end.outcome.ballot, next: end.outcome.kept.next });
  }
}

function outdated(mayHaveRun: boolean): MutationOutcome {
  return { kind: "outdated", counter: 0, mayHaveRun };
}

function queueFullError(bucket: BucketView, path: string): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: `too many changes to ${bucket.name}/${path} are already waiting; try again shortly`,
    details: { retryAfterMs: 50 },
  });
}

/** The parameters of a read. The counter hint is looked up lazily, since a read rarely has to propose anything. */
class ReadingParams implements ReadingRequest {
  readonly voters: ReadingRequest["voters"];
  readonly lostVoters: ReadingRequest["lostVoters"];
  readonly self: ReadingRequest["self"];
  readonly withContent: boolean;
  readonly requestId = noRequestId;
  readonly nowMs: number;
  readonly #counterHint: () => number;

  constructor(options: {
    readonly request: ReadRequest;
    readonly placement: FilePlacement;
    readonly lostVoters: ReadingRequest["lostVoters"];
    readonly self: LocalNode;
    readonly replica: LocalReplica;
    readonly nowMs: number;
  }) {
    const { request, placement, self, replica, nowMs } = options;
    this.voters = placement.voters;
    this.lostVoters = options.lostVoters;
    this.self = self.proposer;
    this.withContent = request.withContent;
    this.nowMs = nowMs;
    this.#counterHint = () => replica.counterHint(request.bucket.id, request.path);
  }

  get counterHint(): number {
    return this.#counterHint();
  }
}
