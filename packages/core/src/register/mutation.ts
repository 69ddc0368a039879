/**
 * A write, a delete, a conditional write, or an identity round (which makes the current value chosen at a new ballot):
 * CASPaxos with flexible quorums, as in PROTOCOL.md, "Mutations".
 *
 *   kept promise? ──yes──────────────┐
 *    no                              ▼
 *    └▶ prepare ──promised────▶ decide ──▶ accept ours ──W votes──▶ applied
 *         ▲                       ├──▶ fetch content ─▶ accept current ──W votes──▶ condition failed / applied before
 *         │                       └──▶ unknown
 *         └──back off── NACK, in any phase, at most five times
 *
 * Not drawn: if the current value already has this mutation's mark (its request id; see `request-ring.ts`), the
 * mutation ends with the outcome recorded there. A new file or a delete may skip most of the prepare round; see `creation.ts`.
 *
 * The hard part is reporting the right outcome. Once an ACCEPT with our value has been sent, any coordinator that finds
 * the value may get it chosen, at any time, until a value without it is chosen at a higher ballot. Until then we may
 * report neither "failed" nor "condition not met". The same goes for other attempts of this mutation, which may still
 * be running at another coordinator: each records its outcome in the value's ring, where the others find it.
 */
import { guardedEncryption, type KeyGuard } from "../access/write-encryption.js";
import { assert } from "../assert.js";
import type { NodeId } from "../ids.js";
import { type Electorate, hasQuorum, type QuorumKind, quorumShortfall } from "../quorum/electorate.js";
import { Tally } from "../quorum/tally.js";
import { hasVersions, revisionOf } from "../versions/block.js";
import { type Ballot, sameBallot, zeroBallot } from "./ballot.js";
import { type Condition, conditionHolds, sameBytes } from "./condition.js";
import { isEmptyPromise, mayCreate, mayTryReplace } from "./creation.js";
import type { CommonOutcome, Effect, Effects, Kept, RegisterOperation } from "./effects.js";
import { type Finding, highestAccepted, isKnown } from "./known.js";
import { type ReplicaReply, type ReplicaRequest, type ReplicaState, reasonOf } from "./messages.js";
import { type KnownMarks, withEarlier } from "./mark-history.js";
import { findMark, isRefusal, mayBeForgotten, refusalOf, withMark } from "./request-ring.js";
import type { Update } from "./update.js";
import { type Content, type RequestMark, type Value, hasContent, tombstoneAt, withoutContent } from "./value.js";

/** What a mutation does to a file. */
export type Intent =
  | {
      readonly kind: "put";
      readonly size: number;
      readonly etag: Uint8Array;
      readonly content: Content;
      readonly attributes: ReadonlyMap<string, string>;
      /** If the file already has this content, it keeps its modification time. */
      readonly keepsModifiedAt?: boolean;
    }
  | { readonly kind: "delete" }
  | Update
  | {
      readonly kind: "identity";
      /** If nothing was ever chosen, or all of it was erased, choose a tombstone instead of `condition_failed`. */
      readonly orTombstone?: boolean;
      /**
       * A transfer round, with the voters of {@link transferVoters}: W votes of the new group complete it. Operations
       * that need both groups cannot rely on those votes, so the round sends no commit hint and keeps no promise.
       */
      readonly transfer?: boolean;
    };

export interface MutationRequest {
  readonly voters: Electorate;
  /** The voters that were declared lost, and are being replaced. */
  readonly lostVoters?: readonly NodeId[] | undefined;
  readonly self: { readonly node: NodeId; readonly incarnation: number };
  readonly intent: Intent;
  readonly condition: Condition;
  /** Fails like a condition, but leaves no mark, so that the same request can come again under the file's key. */
  readonly keyGuard?: KeyGuard | undefined;
  /**
   * The 16-byte request id, which is the same in every attempt. Empty for an update that does no harm if it is applied
   * twice.
   */
  readonly requestId: Uint8Array;
  /** An earlier attempt, through this or another coordinator, may have taken effect. */
  readonly mayHaveRun: boolean;
  /**
   * The client may resend the request while this attempt is still alive: in the network, in a queue, or paused. This
   * attempt may therefore take effect only if it can prove that the other one has not.
   */
  readonly mayBeRepeated: boolean;
  /**
   * Every attempt creates a version above this counter, so older history is irrelevant; 0 if there is no such bound.
   */
  readonly seenVersion: number;
  /** The time of the new value, if it keeps the one that it had elsewhere. An update sets that itself. */
  readonly originMs?: number | undefined;
  /** Marks that are older than the file's ring, as far as this node remembers them; see {@link MarkHistory}. */
  readonly earlierMarks?: KnownMarks | undefined;
  /** The highest counter that this node knows for the file. It avoids a round with a ballot that would be refused. */
  readonly counterHint: number;
  /** The value and promise cached from this coordinator's own last write to the file. */
  readonly kept?: Kept | undefined;
  /** A guess that no replica has a record of the file. A right guess saves a round trip; a wrong one costs one. */
  readonly seemsNew?: boolean;
  /** A guess that all replicas have the same value. It saves or costs a delete a round trip in the same way. */
  readonly seemsUnanimous?: boolean;
  /** The file's only replica has lost its value, and is to answer as if there were none. */
  readonly replacesLost?: boolean | undefined;
  readonly nowMs: number;
}

export type MutationOutcome =
  | {
      readonly kind: "applied";
      /** The value that is chosen now. */
      readonly value: Value;
      /** The ballot at which it was chosen. */
      readonly ballot: Ballot;
      /**
       * Counter of the version that the mutation created. It differs from the value's if others wrote after an earlier
       * attempt.
       */
      readonly version: number;
      /**
       * What the mutation found and replaced, without content; undefined if there was nothing, or if it is not known.
       */
      readonly replaced: Value | undefined;
      readonly acknowledged: readonly NodeId[];
      /**
       * What to cache for this coordinator's next write to the file; undefined unless enough nodes promised the next
       * ballot.
       */
      readonly kept: Kept | undefined;
    }
  /**
   * Final: the condition did not hold, and no attempt of this mutation has taken or will take effect. If the `keyGuard`
   * has failed instead, no attempt has taken effect so far.
   */
  | {
      readonly kind: "condition_failed";
      /** The file's current value. Unless `before` is set, the condition failed against this value. */
      readonly current: Value | undefined;
      /**
       * An earlier attempt already failed the condition. The file may have changed since, so `current` may now satisfy
       * it.
       */
      readonly before: boolean;
    }
  /**
   * The file has changed too often since `seenVersion` to prove that no other attempt of this mutation has run. This
   * attempt has changed nothing. A client that has made no other attempt retries with `version` as its `seenVersion`.
   */
  | { readonly kind: "unproven"; readonly version: number }
  /**
   * The file is not in the state that the update was planned for, or it is versioned and accepts only updates. Every
   * later write to it has a counter above `counter`. Unless `mayHaveRun`, nothing has changed.
   */
  | { readonly kind: "outdated"; readonly counter: number; readonly mayHaveRun: boolean }
  | CommonOutcome;

/**
 * Five retries make six ballots in all. A coordinator that loses all six reports contention, and the clients' retries
 * spread the load.
 */
const retriesMax = 5;

/**
 * For a new file or a delete, `prepare_here` and `create` are the first halves of `prepare` and `accept`: not all replicas are
 * asked yet. "Here" means the coordinator's own replica.
 */
type Phase = "prepare_here" | "prepare" | "backoff" | "fetch" | "create" | "accept" | "done";

/**
 * What an ACCEPT is for, and so what its W votes mean. `ours` is this mutation's new value. `current` is the value that
 * was found, which has to be chosen before the outcome `then` may be reported.
 */
type Proposal =
  | {
      readonly kind: "ours";
      readonly value: Value;
      readonly replaced: Value | undefined;
      readonly followsChosen: boolean;
    }
  | { readonly kind: "current"; readonly value: Value; readonly then: "condition_failed"; readonly before: boolean }
  | { readonly kind: "current"; readonly value: Value; readonly then: "applied"; readonly version: number };

type CurrentProposal = Extract<Proposal, { kind: "current" }>;

export class Mutation implements RegisterOperation<MutationOutcome> {
  readonly #request: MutationRequest;
  #phase: Phase = "prepare";
  #round = 0;
  /** The id of the only timer that still counts. Raising it cancels the pending one. */
  #timer = 0;
  #retries = 0;
  #isStragglerTimerSet = false;
  #highestCounter: number;
  #ballot: Ballot = zeroBallot;
  #replies = new Map<NodeId, ReplicaState>();
  #tally: Tally;
  #proposal: Proposal | undefined;
  /** Whether a replica has reported a higher promise than ours in this round. */
  #overtaken = false;
  /** The last value that this mutation proposed. */
  #sentValue: Value | undefined;
  /**
   * The counter of the first ballot at which our value was sent. From then on, it may be chosen without our knowledge.
   */
  #sentSince: number | undefined;

  constructor(request: MutationRequest) {
    this.#request = request;
    this.#highestCounter = Math.max(request.counterHint, request.seenVersion);
    this.#tally = new Tally(request.voters, "promise");
  }

  start(): Effects<MutationOutcome> {
    const hopeless = hopelessOutcome(this.#request);
    if (hopeless) return this.#finish(hopeless);
    const { intent, kept, mayHaveRun, seemsNew, seemsUnanimous } = this.#request;
    if (!kept && (intent.kind === "delete" ? seemsUnanimous : seemsNew)) return this.#prepareHere();
    // Skip the kept promise on a retry, which must ask all replicas what its earlier attempt left behind. Also skip
    // one that is known to be superseded, since using it would only make the outcome unknown.
    if (!kept || mayHaveRun || this.#highestCounter > kept.next.counter) return this.#prepare();
    this.#ballot = kept.next;
    this.#highestCounter = kept.next.counter;
    return this.#decideFromKept(kept.current);
  }

  onReply(round: number, from: NodeId, reply: ReplicaReply): Effects<MutationOutcome> {
    if (this.#phase === "done") return [];
    this.#noteCounters(reply);
    if (round !== this.#round) return [];
    if (this.#phase === "prepare_here") {
      const isDelete = this.#request.intent.kind === "delete";
      if (!isDelete && isEmptyPromise(reply, this.#ballot)) return this.#create();
      if (isDelete && reply.kind === "state" && this.#isReplaceable(reply)) return this.#replace(reply);
      // Any other reply rules out CREATE and REPLACE. It still counts in the ordinary round that follows.
      return [this.#prepareOthers(), ...this.onReply(round, from, reply)];
    }
    switch (reply.kind) {
      case "stale_layout":
        return this.#finish({ kind: "stale_layout", layout: reply.layout, mayHaveRun: this.#mayTakeEffect });
      case "nack":
        this.#overtaken = true;
        return this.#onNoVote(from, reasonOf(reply));
      case "corrupt":
      case "refused":
        return this.#onNoVote(from, reasonOf(reply));
      case "state":
        return this.#onState(from, reply);
      case "ok":
        return this.#onVote(from);
    }
  }

  /** See PROTOCOL.md, "A sole voter". */
  onPendingPromise(round: number, from: NodeId, promise: ReplicaState): Effects<MutationOutcome> {
    const { voters, intent } = this.#request;
    if (voters.members.length > 1 || intent.kind === "identity" || this.#mayTakeEffect) return [];
    // Any other decision would tell the client of a state that a crash can still undo.
    if (!this.#appliesTo(promise, promise.erased ?? promise.floor)) return [];
    return this.onReply(round, from, promise);
  }

  onFailure(round: number, from: NodeId, reason: string): Effects<MutationOutcome> {
    if (this.#phase === "done" || round !== this.#round) return [];
    if (this.#phase === "prepare_here") return [this.#prepareOthers(), ...this.#onNoVote(from, reason)];
    return this.#onNoVote(from, reason);
  }

  onTimer(timer: number): Effects<MutationOutcome> {
    if (this.#phase === "done" || timer !== this.#timer) return [];
    if (this.#phase === "backoff") return this.#prepare();
    if (this.#phase === "prepare_here") return [this.#prepareOthers()];
    // In any other phase, the timer ends the wait for stragglers after a NACK; see `#onNoVote`.
    return this.#retry();
  }

  onDeadline(): Effects<MutationOutcome> {
    if (this.#phase === "done") return [];
    return this.#giveUp("the deadline passed");
  }

  /** Even late replies to an earlier round show how high the next ballot has to be. */
  #noteCounters(reply: ReplicaReply): void {
    if (reply.kind !== "nack" && reply.kind !== "state") return;
    const counters =
      reply.kind === "nack" ? [reply.promised.counter] : [reply.accepted.counter, reply.committed.counter];
    this.#highestCounter = Math.max(this.#highestCounter, reply.floor, ...counters);
  }

  /**
   * Whether a value that we sent could still be chosen. Even NACKs from all replicas do not rule that out: a duplicated
   * message may have been accepted the first time and refused the second.
   */
  get #inDoubt(): boolean {
    return this.#sentSince !== undefined;
  }

  /** Like `#inDoubt`, but includes what an earlier attempt may have sent. */
  get #mayTakeEffect(): boolean {
    return this.#inDoubt || this.#request.mayHaveRun;
  }

  #prepare(): Effects<MutationOutcome> {
    const { voters, replacesLost } = this.#request;
    this.#phase = "prepare";
    this.#newRound("promise");
    this.#ballot = this.#ballotAt(this.#highestCounter + 1);
    this.#highestCounter = this.#ballot.counter;
    const prepare = { kind: "prepare", ballot: this.#ballot } as const;
    return [this.#send(voters.members, replacesLost ? { ...prepare, replacesLost } : prepare)];
  }

  #prepareHere(): Effects<MutationOutcome> {
    const ballot = this.#ballotAt(this.#highestCounter + 1);
    if (!mayCreate(this.#request, ballot) && !mayTryReplace(this.#request)) return this.#prepare();
    this.#phase = "prepare_here";
    this.#newRound("promise");
    this.#ballot = ballot;
    this.#highestCounter = ballot.counter;
    return [
      // If this node's disk is slow, the others make a quorum without it.
      { kind: "timer", timer: this.#timer, purpose: "patience", attempt: 1 },
      this.#send([this.#request.self.node], { kind: "prepare", ballot }),
    ];
  }

  /** Turns the round into an ordinary one. */
  #prepareOthers(): Effect<MutationOutcome> {
    this.#phase = "prepare";
    this.#timer += 1;
    return this.#send(this.#others, { kind: "prepare", ballot: this.#ballot });
  }

  #create(): Effects<MutationOutcome> {
    this.#phase = "create";
    this.#newRound("write");
    this.#proposal = this.#ownProposal(undefined, true);
    return [this.#send(this.#others, this.#acceptRequest({ creates: true }))];
  }

  /**
   * Whether `#decide` would propose our value, given this promise and any other one for the same value. That replica's
   * floor is below the ballot, so it may have erased anything below the ballot too.
   */
  #isReplaceable(promise: ReplicaState): boolean {
    return promise.value?.kind === "live" && this.#appliesTo(promise, this.#ballot.counter - 1);
  }

  /** Whether `#decide` would propose our value in a first attempt, if this is what the quorum has found. */
  #appliesTo({ accepted, value, floor }: ReplicaState, erased: number): boolean {
    if (Math.max(floor, accepted.counter) >= this.#ballot.counter) return false;
    if (findMark(this.#historyOf(value).value, this.#request.requestId) !== undefined) return false;
    if (!conditionHolds(this.#request.condition, value)) return false;
    return this.#judge(value, erased) === "apply" && !this.#isUnproven(value, erased);
  }

  #replace({ accepted, value }: ReplicaState): Effects<MutationOutcome> {
    this.#phase = "create";
    this.#newRound("write");
    this.#proposal = this.#ownProposal(value, true);
    return [this.#send(this.#others, { replaces: accepted, ...this.#acceptRequest({ creates: false }) })];
  }

  /** Another replica has voted, which means that a quorum has promised. The local replica may now vote too. */
  #acceptHere(): Effect<MutationOutcome> {
    this.#phase = "accept";
    return this.#send([this.#request.self.node], this.#acceptRequest({ creates: false }));
  }

  get #others(): readonly NodeId[] {
    const { voters, self } = this.#request;
    return voters.members.filter((node) => node !== self.node);
  }

  /** Retries with a higher ballot, without back-off: no other coordinator is competing. */
  #prepareHigher(): Effects<MutationOutcome> {
    this.#overtaken = true;
    if (this.#retries === retriesMax) return this.#giveUp("other coordinators kept getting ahead of this one");
    this.#retries += 1;
    return this.#prepare();
  }

  #newRound(quorum: QuorumKind): void {
    this.#round += 1;
    // Invalidate the timers of earlier rounds.
    this.#timer += 1;
    this.#isStragglerTimerSet = false;
    this.#overtaken = false;
    if (this.#replies.size > 0) this.#replies = new Map();
    this.#tally = new Tally(this.#request.voters, quorum);
  }

  #onState(from: NodeId, reply: ReplicaState): Effects<MutationOutcome> {
    if (this.#phase === "fetch") return this.#onFetched(from, reply);
    if (this.#phase !== "prepare" || !this.#tally.aye(from)) return [];
    this.#replies.set(from, reply);
    return this.#tally.result === "won" ? this.#decide() : [];
  }

  #onVote(from: NodeId): Effects<MutationOutcome> {
    if (this.#phase === "create") return [this.#acceptHere(), ...this.#onVote(from)];
    if (this.#phase !== "accept" || !this.#tally.aye(from)) return [];
    return this.#tally.result === "won" ? this.#chosen() : [];
  }

  #onNoVote(from: NodeId, reason: string): Effects<MutationOutcome> {
    if (!this.#tally.no(from, reason)) return [];
    if (this.#phase === "fetch") return this.#tally.allAnswered ? this.#retry() : [];
    if (this.#tally.result === "lost") return this.#onLost();
    if (!this.#overtaken || this.#isStragglerTimerSet) return [];
    // One replica refused. The others may still form a quorum, but one of them may be dead, so limit the wait.
    this.#isStragglerTimerSet = true;
    this.#timer += 1;
    return [{ kind: "timer", timer: this.#timer, purpose: "patience", attempt: 1 }];
  }

  #onLost(): Effects<MutationOutcome> {
    // No other coordinator preempted us, so the nodes are unavailable. We have sent no value, so it is safe to fail at
    // once.
    if (!this.#overtaken && this.#phase === "prepare" && !this.#inDoubt) return this.#giveUp("too few nodes answered");
    return this.#retry();
  }

  #retry(): Effects<MutationOutcome> {
    if (this.#retries === retriesMax) return this.#giveUp("other coordinators or unavailable nodes kept preventing it");
    this.#retries += 1;
    this.#phase = "backoff";
    this.#round += 1;
    this.#timer += 1;
    return [{ kind: "timer", timer: this.#timer, purpose: "backoff", attempt: this.#retries }];
  }

  #giveUp(reason: string): Effects<MutationOutcome> {
    if (this.#inDoubt) return this.#finish({ kind: "unknown", reason, contended: this.#overtaken });
    if (this.#overtaken) return this.#finish({ kind: "contended" });
    return this.#finish({ kind: "quorum_unavailable", ...this.#tally.missingQuorum });
  }

  #decideFromKept(current: Value): Effects<MutationOutcome> {
    const { condition, requestId } = this.#request;
    // The cached value may be stale. Proposing from it is safe, since the vote would then fail; refusing from it is
    // not.
    if (findMark(this.#historyOf(current).value, requestId) || !conditionHolds(condition, current))
      return this.#prepare();
    if (this.#judge(current, 0) !== "apply") return this.#prepare();
    if (this.#isUnproven(current, 0)) return this.#finish({ kind: "unproven", version: revisionOf(current) });
    // The other attempt may have run before the file was deleted and erased. Only the replicas know what they erased.
    if (this.#isUnproven(current, Infinity)) return this.#prepare();
    return this.#proposeOurs(current, true);
  }

  /**
   * Runs once a quorum has promised: no lower ballot can change the file any more, so the replies show its current
   * value.
   */
  #decide(): Effects<MutationOutcome> {
    const { voters, requestId, condition, intent } = this.#request;
    const finding = highestAccepted(this.#replies);
    const current = finding.value;
    if (intent.kind === "identity") return this.#decideIdentity(finding, intent.orTombstone ?? false);
    // A new version must be above every floor that the quorum knows, even if the file has a record and another file
    // raised the floor. Its counter must also exceed that of the version it replaces: users see only the counter, so a
    // ballot that is higher by its node alone is not enough.
    if (Math.max(finding.floor, finding.accepted.counter) >= this.#ballot.counter) return this.#prepareHigher();

    const lowest = this.#lowestPossibleVersion();
    const known = isKnown(finding, this.#replies, voters);
    const mark = findMark(this.#historyOf(current).value, requestId);
    if (mark && current) return this.#settleMarked({ finding, known, current, mark });
    if (lowest !== undefined && mayBeForgotten({ ...this.#historyOf(current), erased: finding.erased, lowest })) {
      return this.#finish({ kind: "unknown", reason: "the file has changed too often since then to tell" });
    }
    const verdict = conditionHolds(condition, current) ? this.#judge(current, finding.erased) : "refuse";
    if (verdict === "outdated") {
      return this.#finish({ kind: "outdated", counter: this.#ballot.counter - 1, mayHaveRun: this.#mayTakeEffect });
    }
    if (verdict === "apply") {
      if (!this.#isUnproven(current, finding.erased)) return this.#proposeOurs(current, known);
      // A quorum has promised our ballot, so any other attempt must use a higher one from now on.
      return this.#finish({ kind: "unproven", version: this.#ballot.counter - 1 });
    }
    if (known && !this.#mayTakeEffect) return this.#finish({ kind: "condition_failed", current, before: false });
    const value = current && verdict === "guarded" ? current : this.#withRefusalMark(current);
    return this.#proposeCurrent(finding, { kind: "current", value, then: "condition_failed", before: false });
  }

  #judge(current: Value | undefined, erased: number): ReturnType<Update["judge"]> | "guarded" {
    const verdict = this.#judgeIntent(current, erased);
    return verdict === "apply" && guardedEncryption(this.#request.keyGuard, current) ? "guarded" : verdict;
  }

  #judgeIntent(current: Value | undefined, erased: number): ReturnType<Update["judge"]> {
    const { intent } = this.#request;
    if (intent.kind === "update") return intent.judge(current, erased);
    // This coordinator does not know yet that the bucket is versioned; a plain write would discard the file's history.
    return hasVersions(current) ? "outdated" : "apply";
  }

  #decideIdentity(finding: Finding, orTombstone: boolean): Effects<MutationOutcome> {
    if (!finding.value && !orTombstone) {
      return this.#finish({ kind: "condition_failed", current: undefined, before: false });
    }
    // This tombstone is a new version, so it too must be above every floor that the quorum knows.
    if (!finding.value && finding.floor >= this.#ballot.counter) return this.#prepareHigher();
    const value = finding.value ?? this.#tombstone();
    const version = value.version.counter;
    return this.#proposeCurrent(finding, { kind: "current", value, then: "applied", version });
  }

  /**
   * An earlier or concurrent attempt has left its mark. Makes sure that the mark is chosen, and reports its outcome.
   */
  #settleMarked(options: {
    finding: Finding;
    known: boolean;
    current: Value;
    mark: RequestMark;
  }): Effects<MutationOutcome> {
    const { finding, known, current, mark } = options;
    if (isRefusal(mark)) {
      if (known) return this.#finish({ kind: "condition_failed", current, before: true });
      return this.#proposeCurrent(finding, {
        kind: "current",
        value: current,
        then: "condition_failed",
        before: true,
      });
    }
    const version = mark.counter;
    if (!known) return this.#proposeCurrent(finding, { kind: "current", value: current, then: "applied", version });
    const acknowledged = this.#holders(finding);
    return this.#finish({
      kind: "applied",
      value: current,
      ballot: finding.accepted,
      version,
      replaced: undefined,
      acknowledged,
      kept: undefined,
    });
  }

  /** Lowest counter of a version that this mutation may have made already; undefined if it cannot have made any. */
  #lowestPossibleVersion(): number | undefined {
    const { mayHaveRun, seenVersion } = this.#request;
    return mayHaveRun ? seenVersion + 1 : this.#sentSince;
  }

  /**
   * Whether this attempt might apply the mutation twice: the client may have abandoned it for another attempt, whose
   * mark has since dropped out of the ring. Only history that reaches back before both attempts rules that out.
   *
   * False once the mutation may have run: `#decide` then checks the history itself, and answers `unknown` if in doubt.
   */
  #isUnproven(current: Value | undefined, erased: number): boolean {
    const { mayBeRepeated, mayHaveRun, seenVersion } = this.#request;
    if (!mayBeRepeated || mayHaveRun || this.#inDoubt) return false;
    const { value, fromStart } = this.#historyOf(current);
    return mayBeForgotten({ value, erased, lowest: seenVersion + 1, fromStart });
  }

  /** A value's history: its ring, extended with older marks if they are needed. */
  #historyOf(value: Value | undefined): {
    readonly value: Pick<Value, "version" | "attributes" | "ring"> | undefined;
    readonly fromStart?: boolean;
  } {
    const { earlierMarks, seenVersion } = this.#request;
    const lowest = this.#lowestPossibleVersion() ?? seenVersion + 1;
    // With `erased: 0`, this asks only whether the ring is too short, which is all that older marks can make up for.
    if (!value || !earlierMarks || !mayBeForgotten({ value, erased: 0, lowest })) return { value };
    const { marks, fromStart } = withEarlier(value.ring, earlierMarks);
    return { value: { version: value.version, attributes: value.attributes, ring: marks }, fromStart };
  }

  #holders(finding: Finding): readonly NodeId[] {
    return [...this.#replies].filter(([, reply]) => sameBallot(reply.accepted, finding.accepted)).map(([node]) => node);
  }

  #proposeOurs(current: Value | undefined, followsChosen: boolean): Effects<MutationOutcome> {
    return this.#accept(this.#ownProposal(current, followsChosen));
  }

  #ownProposal(current: Value | undefined, followsChosen: boolean): Proposal {
    this.#sentValue = this.#newValue(current);
    this.#sentSince ??= this.#ballot.counter;
    const replaced = current && withoutContent(current);
    return { kind: "ours", value: this.#sentValue, replaced, followsChosen };
  }

  /**
   * The current value, plus a mark that records this mutation's refusal. Without the mark, another attempt could be
   * delayed until the condition holds again, and take effect after the client was told that it failed. If there is no
   * file, a tombstone carries the mark.
   */
  #withRefusalMark(current: Value | undefined): Value {
    const ring = withMark(current, refusalOf(this.#request.requestId));
    return current ? { ...current, ring } : { ...this.#tombstone(), ring };
  }

  #newValue(current: Value | undefined): Value {
    const { intent, requestId, nowMs, originMs } = this.#request;
    const version = this.#ballot;
    const ring =
      requestId.length > 0 ? withMark(current, { requestId, counter: version.counter }) : (current?.ring ?? []);
    assert(intent.kind !== "identity", "an identity round proposes the existing value");
    if (intent.kind === "update") {
      const { kind, version: madeVersion, size, etag, modifiedAtMs, content, attributes } = intent.make(version);
      return { kind, version: madeVersion, size, etag, modifiedAtMs, content, attributes, ring };
    }
    if (intent.kind === "put") {
      const { size, etag, content, attributes } = intent;
      const keepsTime = intent.keepsModifiedAt && current?.kind === "live" && sameBytes(current.etag, etag);
      const modifiedAtMs = keepsTime ? current.modifiedAtMs : (originMs ?? nowMs);
      return { kind: "live", version, size, etag, modifiedAtMs, content, attributes, ring };
    }
    return { ...this.#tombstone(), ring };
  }

  #tombstone(): Value {
    return tombstoneAt(this.#ballot, this.#request.nowMs);
  }

  /** Promises come without content, so this first fetches it from a holder, unless the value is our own proposal. */
  #proposeCurrent(finding: Finding, proposal: CurrentProposal): Effects<MutationOutcome> {
    if (hasContent(proposal.value)) return this.#accept(proposal);
    if (this.#sentValue && sameBallot(this.#sentValue.version, proposal.value.version)) {
      return this.#accept({ ...proposal, value: { ...proposal.value, content: this.#sentValue.content } });
    }
    const holders = this.#holders(finding);
    this.#phase = "fetch";
    this.#newRound("read");
    this.#proposal = proposal;
    // Count the nodes that are not asked as noes, so that `allAnswered` waits only for the holders.
    for (const node of this.#request.voters.members) {
      if (!holders.includes(node)) this.#tally.no(node, "does not have this version");
    }
    return [this.#send(holders, { kind: "read", withContent: true })];
  }

  #onFetched(from: NodeId, reply: ReplicaState): Effects<MutationOutcome> {
    const proposal = this.#proposal;
    assert(proposal?.kind === "current", "content is fetched only for a current value");
    const { value } = reply;
    if (value && hasContent(value) && sameBallot(value.version, proposal.value.version)) {
      return this.#accept({ ...proposal, value: { ...proposal.value, content: value.content } });
    }
    this.#tally.no(from, "now has a different version");
    return this.#tally.allAnswered ? this.#retry() : [];
  }

  #accept(proposal: Proposal): Effects<MutationOutcome> {
    this.#phase = "accept";
    this.#newRound("write");
    this.#proposal = proposal;
    return [this.#send(this.#request.voters.members, this.#acceptRequest({ creates: false }))];
  }

  #acceptRequest({ creates }: { readonly creates: boolean }): Extract<ReplicaRequest, { kind: "accept" }> {
    const proposal = this.#proposal;
    assert(proposal !== undefined, "an ACCEPT needs a proposal");
    const followsChosen = proposal.kind === "ours" && proposal.followsChosen;
    const next = this.#isTransfer ? undefined : this.#next;
    const request = {
      kind: "accept",
      ballot: this.#ballot,
      value: proposal.value,
      next,
      followsChosen,
      creates,
    } as const;
    const { intent, nowMs, originMs } = this.#request;
    const mayBeBackdated = originMs !== undefined || ("keepsModifiedAt" in intent && intent.keepsModifiedAt);
    return mayBeBackdated ? { ...request, proposedAtMs: Math.trunc(nowMs) } : request;
  }

  get #isTransfer(): boolean {
    const { intent } = this.#request;
    return intent.kind === "identity" && intent.transfer === true;
  }

  get #next(): Ballot {
    return this.#ballotAt(this.#ballot.counter + 1);
  }

  #ballotAt(counter: number): Ballot {
    const { node, incarnation } = this.#request.self;
    return { counter, node, incarnation };
  }

  /** W replicas have voted: the linearization point. */
  #chosen(): Effects<MutationOutcome> {
    const proposal = this.#proposal;
    assert(proposal !== undefined, "a vote arrived before anything was proposed");
    if (this.#isTransfer) return this.#finish(this.#outcomeOf(proposal));
    const commit: Effect<MutationOutcome> = {
      kind: "send",
      round: 0,
      to: this.#request.voters.members,
      request: { kind: "commit", ballot: this.#ballot },
    };
    return [commit, ...this.#finish(this.#outcomeOf(proposal))];
  }

  #outcomeOf(proposal: Proposal): MutationOutcome {
    const { value } = proposal;
    const acknowledged = this.#tally.ayes;
    const ballot = this.#ballot;
    // W nodes have promised `next` along with their votes. That is enough: every promise quorum intersects them, so no
    // other coordinator can have been promised a ballot in between.
    const kept = this.#isTransfer ? undefined : { next: this.#next, current: withoutContent(value) };
    if (proposal.kind === "ours") {
      const { replaced } = proposal;
      return { kind: "applied", value, ballot, version: ballot.counter, replaced, acknowledged, kept };
    }
    // The chosen value is above all our earlier ballots, so those can never be chosen; and its mark stops other
    // attempts.
    if (proposal.then === "condition_failed") {
      return { kind: "condition_failed", current: value, before: proposal.before };
    }
    return { kind: "applied", value, ballot, version: proposal.version, replaced: undefined, acknowledged, kept };
  }

  #send(to: readonly NodeId[], request: ReplicaRequest): Effect<MutationOutcome> {
    return { kind: "send", round: this.#round, to, request };
  }

  #finish(outcome: MutationOutcome): Effects<MutationOutcome> {
    this.#phase = "done";
    return [{ kind: "done", outcome }];
  }
}

/**
 * The outcome if a write quorum needs a lost node. Such a round could still get its promises, and so would keep
 * preempting the transfer round that replaces the node.
 */
function hopelessOutcome({ voters, lostVoters }: MutationRequest): MutationOutcome | undefined {
  if (!lostVoters) return undefined;
  const canVote = (node: NodeId) => !lostVoters.includes(node);
  if (hasQuorum(voters, "write", canVote)) return undefined;
  const nodes = lostVoters.map((node) => ({ node, reason: "it is lost, and not replaced yet" }));
  return { kind: "quorum_unavailable", ...quorumShortfall(voters, "write", canVote), nodes };
}
