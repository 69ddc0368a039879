/**
 * The replica's side of the protocol: what a DataNode answers about one file, and what it must have on disk before it
 * answers. Pure: the DataNode passes in what LMDB holds, the simulator what its own disk holds.
 *
 * See PROTOCOL.md, "What a replica answers". PREPARE refuses a ballot equal to the promised one, since a promise given
 * twice for one ballot could be counted by two coordinators. ACCEPT allows it, since its sender holds that very
 * promise.
 */
import { type Ballot, compareBallots, counterJumpMax, maxBallot, sameBallot, zeroBallot } from "./ballot.js";
import type { ReplicaReply, ReplicaRequest } from "./messages.js";
import { type Value, withoutContent } from "./value.js";

/** What a replica keeps of a file on disk. */
export interface Register {
  /** The replica no longer votes for any lower ballot. */
  readonly promised: Ballot;
  /** Ballot of `value`; zero as long as there is none. */
  readonly accepted: Ballot;
  readonly value: Value | undefined;
}

/** What a replica still knows about a record that it cannot read. See `ceiling.ts`. */
export interface Forgotten {
  /**
   * No ballot that the replica has promised or voted for has a higher counter. Undefined if the ceiling is lost too.
   */
  readonly ceiling: number | undefined;
  /** What the replica has promised since, as the file's only one. */
  readonly promised?: Ballot | undefined;
}

/** All the state that an answer depends on. */
export interface ReplicaView {
  /** Undefined if there is no record, or if it is damaged (see `forgotten`). */
  readonly register: Register | undefined;
  /** Set if there is a record, but it is damaged. */
  readonly forgotten?: Forgotten | undefined;
  /** No other replica votes on the file, so a forgotten record is lost for good. */
  readonly isOnlyCopy?: boolean | undefined;
  /** The partition's floor on this node: without a record, the replica refuses counters at or below it. */
  readonly floor: number;
  /** The highest counter that an erased record of this file can have had. Reported only if it is below the floor. */
  readonly erased?: number | undefined;
  /** Since the cluster's last recovery, all new ballots are above this counter, so any file's may jump to it. */
  readonly counterBase?: number | undefined;
  /** Highest ballot known to be chosen for this file; volatile. */
  readonly committed: Ballot;
}

/** The reply, and the state changes that must precede it. */
export interface ReplicaStep {
  readonly reply: ReplicaReply;
  /** Must be durable before the reply is sent. */
  readonly store?: Register;
  /** Delete the record and set the partition's floor, atomically and durably, before the reply is sent. */
  readonly erase?: { readonly floor: number };
  /** The new commit hint, which is kept in memory only. */
  readonly committed?: Ballot;
}

const ok: ReplicaReply = Object.freeze({ kind: "ok" });
const corrupt: ReplicaReply = Object.freeze({ kind: "corrupt" });

export function answer(view: ReplicaView, request: ReplicaRequest): ReplicaStep {
  if (view.forgotten && request.kind !== "commit") return answerWithDamagedRecord(view, request);
  switch (request.kind) {
    case "read":
      return { reply: stateOf(view, request.withContent) };
    case "prepare":
      return prepare(view, request.ballot);
    case "accept":
      return accept(view, request);
    case "commit":
      return { reply: ok, committed: maxBallot(view.committed, request.ballot) };
    case "erase":
      return erase(view, request.ballot);
  }
}

function stateOf(view: ReplicaView, withContent: boolean): ReplicaReply {
  const { register, committed, floor, erased } = view;
  const value = register?.value;
  return {
    kind: "state",
    accepted: register?.accepted ?? zeroBallot,
    value: value && !withContent ? withoutContent(value) : value,
    committed,
    floor,
    erased: erased !== undefined && erased < floor ? erased : undefined,
  };
}

function prepare(view: ReplicaView, ballot: Ballot): ReplicaStep {
  const promised = view.register?.promised ?? zeroBallot;
  if (jumpsTooFar(view, ballot)) return refuseJump(view, ballot);
  if (isBelowFloor(view, ballot) || compareBallots(ballot, promised) <= 0) return nack(view);
  const register: Register = {
    promised: ballot,
    accepted: view.register?.accepted ?? zeroBallot,
    value: view.register?.value,
  };
  return { reply: stateOf({ ...view, register }, false), store: register };
}

/**
 * Votes for a value. If the request has a `next` ballot, the replica also promises that one, so that the coordinator
 * can skip its next PREPARE. `creates` marks a CREATE: an ACCEPT for a new file, whose ballot only the sender has
 * promised, and which a replica with any record of the file must therefore refuse.
 */
function accept(view: ReplicaView, request: Extract<ReplicaRequest, { kind: "accept" }>): ReplicaStep {
  const { ballot, value, next } = request;
  const { promised, accepted } = view.register ?? { promised: zeroBallot, accepted: zeroBallot };
  if (jumpsTooFar(view, ballot)) return refuseJump(view, ballot);
  // A coordinator only ever asks for a promise of the very next counter.
  if (next && next.counter > ballot.counter + 1) return refuseJump(view, next);
  if (isBelowFloor(view, ballot)) return nack(view);
  if (request.creates && view.register) return nack(view);
  if (request.replaces && !mayReplace(view, { ballot, replaces: request.replaces })) return nack(view);
  // This replica has already voted for the ballot, and later promises do not revoke that vote, so a read that writes
  // the value back at that ballot succeeds. That does not hold with `next`: the reply would also be a promise, which
  // another coordinator may hold by now.
  if (!next && sameBallot(ballot, accepted)) return { reply: ok };
  if (compareBallots(ballot, promised) < 0 || compareBallots(ballot, accepted) < 0) return nack(view);
  const promise = maxBallot(promised, next ? maxBallot(ballot, next) : ballot);
  return { reply: ok, store: { promised: promise, accepted: ballot, value } };
}

/** Whether a PREPARE would get a promise here that shows the value of `replaces`, and a floor below the ballot. */
function mayReplace(
  { register, floor }: ReplicaView,
  request: Readonly<Record<"ballot" | "replaces", Ballot>>,
): boolean {
  if (!register || !sameBallot(register.accepted, request.replaces)) return false;
  return compareBallots(request.ballot, register.promised) > 0 && request.ballot.counter > floor;
}

/** Abstains until an ACCEPT above the ceiling arrives: the state after that does not depend on what was forgotten. */
function answerWithDamagedRecord(view: ReplicaView, request: ReplicaRequest): ReplicaStep {
  const { forgotten: { ceiling, promised } = {}, counterBase, isOnlyCopy } = view;
  if (ceiling === undefined) return { reply: corrupt };
  // With the ceiling as its floor, a replica refuses every counter at or below the ceiling.
  const register = promised && { promised, accepted: zeroBallot, value: undefined };
  const blank: ReplicaView = { register, floor: ceiling, committed: zeroBallot, counterBase };
  // Where others vote too, "no record" could hide a chosen value from a quorum.
  if (request.kind === "prepare" && request.replacesLost && isOnlyCopy) return prepare(blank, request.ballot);
  if (request.kind !== "accept") return { reply: corrupt };
  // CREATE needs a replica without a record, and a damaged record is still a record.
  if (request.creates) return { reply: corrupt };
  const step = accept(blank, request);
  return step.reply.kind === "nack" && !promised ? { reply: corrupt } : step;
}

/** Takes the floor from `promised`, not `accepted`: a delayed ACCEPT below the promise must not resurrect the file. */
function erase(view: ReplicaView, ballot: Ballot): ReplicaStep {
  const register = view.register;
  if (!register || !sameBallot(register.accepted, ballot)) return { reply: ok };
  return { reply: ok, erase: { floor: Math.max(view.floor, register.promised.counter) } };
}

function isBelowFloor(view: ReplicaView, ballot: Ballot): boolean {
  return !view.register && ballot.counter <= view.floor;
}

function jumpsTooFar(view: ReplicaView, ballot: Ballot): boolean {
  const highest = Math.max(view.register?.promised.counter ?? 0, view.floor, view.counterBase ?? 0);
  return !Number.isSafeInteger(ballot.counter) || ballot.counter < 1 || ballot.counter > highest + counterJumpMax;
}

function refuseJump(view: ReplicaView, ballot: Ballot): ReplicaStep {
  const highest = Math.max(view.register?.promised.counter ?? 0, view.floor);
  const reason = `ballot counter ${ballot.counter} is too far above ${highest}`;
  return { reply: { kind: "refused", code: "invalid_argument", reason } };
}

function nack(view: ReplicaView): ReplicaStep {
  return { reply: { kind: "nack", promised: view.register?.promised ?? zeroBallot, floor: view.floor } };
}
