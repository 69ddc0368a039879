import type { NodeId } from "../ids.js";
import type { MissingQuorum } from "../quorum/tally.js";
import type { ReplicaReply, ReplicaRequest, ReplicaState } from "./messages.js";
import type { Value } from "./value.js";
import type { Ballot } from "./ballot.js";

/** An action that a coordinator's state machine asks its caller to perform, since it does no I/O itself. */
export type Effect<Outcome> =
  /** Replies come back through `onReply` with the same `round`; for round 0 none is expected. */
  | {
      readonly kind: "send";
      readonly round: number;
      readonly to: readonly NodeId[];
      readonly request: ReplicaRequest;
    }
  /**
   * Call `onTimer(timer)` later. `patience`: how long to wait for stragglers once a quorum has replied. `backoff`: a
   * random pause before the next try, longer with each `attempt` (from 1).
   */
  | {
      readonly kind: "timer";
      readonly timer: number;
      readonly purpose: "patience" | "backoff";
      readonly attempt: number;
    }
  /** The operation has ended; no further effect follows. */
  | { readonly kind: "done"; readonly outcome: Outcome };

export type Effects<Outcome> = readonly Effect<Outcome>[];

/** An operation on one file, as its coordinator drives it. Feed it events, perform the effects. */
export interface RegisterOperation<Outcome> {
  start(): Effects<Outcome>;
  onReply(round: number, from: NodeId, reply: ReplicaReply): Effects<Outcome>;
  /** The coordinator's own replica has made a promise that is not durable yet. `onReply` follows once it is. */
  onPendingPromise?(round: number, from: NodeId, promise: ReplicaState): Effects<Outcome>;
  /** The node could not be reached, or did not answer in time; the request may have arrived anyway. */
  onFailure(round: number, from: NodeId, reason: string): Effects<Outcome>;
  onTimer(timer: number): Effects<Outcome>;
  /** The deadline has passed, or the caller has gone. Always ends the operation. */
  onDeadline(): Effects<Outcome>;
}

/** Outcomes that reads and mutations share. */
export type CommonOutcome =
  /** Too few nodes answered; nothing was changed by this attempt. */
  | ({ readonly kind: "quorum_unavailable" } & MissingQuorum)
  /** Other coordinators kept preempting this one with higher ballots; this attempt changed nothing. */
  | { readonly kind: "contended" }
  /** A replica follows a newer layout; nothing is known to have been changed unless `mayHaveRun`. */
  | { readonly kind: "stale_layout"; readonly layout: number; readonly mayHaveRun: boolean }
  /**
   * The mutation may or may not have taken effect. `contended`: other coordinators interfered, so a retry may learn the
   * outcome.
   */
  | { readonly kind: "unknown"; readonly reason: string; readonly contended?: boolean };

/**
 * What a coordinator caches after a write, so that its next one can skip PREPARE: the value, and the promise that came
 * with the votes.
 */
export interface Kept {
  readonly next: Ballot;
  /** The value, possibly without its content. */
  readonly current: Value;
}
