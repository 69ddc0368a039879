/** Counts the rounds and votes that each kind of operation costs. The counters only grow, and feed the metrics. */
import type { ReplicaReply } from "@quorumfs/core";
import { Histogram } from "@quorumfs/service/metrics";

/** `settle`: identity rounds for repair, takeover and chunk checks; `collect`: tombstone collection. */
export const votedOperations = ["read", "relaxed_read", "write", "settle", "collect"] as const;
export type VotedOperation = (typeof votedOperations)[number];

/** `lost`: the replica could not be reached, or did not answer in time. */
export const voteAnswers = ["given", "nack", "damaged", "stale_layout", "refused", "lost"] as const;
export type VoteAnswer = (typeof voteAnswers)[number];

/** More than two round trips indicate contention. */
export const roundBounds = [0, 1, 2, 3, 4, 6, 8, 12, 16, 24];

/** The counters of one kind of operation. */
export class VoteCounts {
  /** Sequential round trips per operation, under its last layout. */
  readonly rounds = new Histogram(roundBounds);
  readonly answers: Record<VoteAnswer, number> = {
    given: 0,
    nack: 0,
    damaged: 0,
    stale_layout: 0,
    refused: 0,
    lost: 0,
  };
  /** Requests sent to individual replicas. */
  asked = 0;
  /** Rounds that asked for votes on a value. */
  proposed = 0;
  /** Further replicas were asked because the first ones were late. */
  hedged = 0;
  /** Back-offs caused by a competing coordinator. */
  backedOff = 0;
  /** Operations that gave up because others kept preempting them. */
  contended = 0;
  /** Operations restarted because of a layout change. */
  restarted = 0;

  answered(reply: ReplicaReply | undefined): void {
    this.answers[reply ? answerOf(reply) : "lost"] += 1;
  }
}

export class VoteMeter {
  readonly #counts: Readonly<Record<VotedOperation, VoteCounts>> = {
    read: new VoteCounts(),
    relaxed_read: new VoteCounts(),
    write: new VoteCounts(),
    settle: new VoteCounts(),
    collect: new VoteCounts(),
  };

  /** Always returns the same object for an operation. */
  of(operation: VotedOperation): VoteCounts {
    return this.#counts[operation];
  }
}

function answerOf(reply: ReplicaReply): VoteAnswer {
  switch (reply.kind) {
    case "ok":
    case "state":
      return "given";
    case "nack":
      return "nack";
    case "corrupt":
      return "damaged";
    case "stale_layout":
      return "stale_layout";
    case "refused":
      return "refused";
  }
}
