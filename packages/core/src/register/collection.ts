/**
 * Collects a tombstone: gets it chosen again at a new ballot, makes sure that all N replicas have voted for exactly
 * that ballot, and erases it everywhere (PROTOCOL.md, "Collecting tombstones").
 *
 *   identity round ──chosen, a tombstone, by W──▶ ACCEPT to the others ──all N have voted──▶ ERASE all N
 *
 * Why all N: if one replica still holds an older value after the others have erased the tombstone, a reader may find
 * that value and resurrect the file. No timeout can rule that out; N votes can.
 *
 * Collection is postponed while the partition moves. It would need all nodes of both groups, because a new one may have
 * copied the file and then missed its deletion.
 */
import type { NodeId } from "../ids.js";
import { type Electorate, isJoint } from "../quorum/electorate.js";
import { hasBlock } from "../versions/block.js";
import { type Ballot, zeroBallot } from "./ballot.js";
import type { CommonOutcome, Effects, RegisterOperation } from "./effects.js";
import { type ReplicaReply, reasonOf } from "./messages.js";
import { Mutation, type MutationOutcome } from "./mutation.js";

export interface CollectionRequest {
  readonly voters: Electorate;
  readonly self: { readonly node: NodeId; readonly incarnation: number };
  readonly requestId: Uint8Array;
  /** The counter hint for the identity round; see `MutationRequest`. */
  readonly counterHint: number;
  readonly nowMs: number;
}

export type CollectionOutcome =
  /** ERASE has been sent to all replicas. */
  | { readonly kind: "erasing"; readonly ballot: Ballot }
  /** The file exists, or its tombstone is a delete marker. */
  | { readonly kind: "nothing_to_collect" }
  /** A replica is unreachable, or the file was written meanwhile: the tombstone stays until a later attempt. */
  | { readonly kind: "postponed"; readonly reason: string }
  | Extract<CommonOutcome, { kind: "stale_layout" }>;

type Phase = "identity" | "remaining_votes" | "done";

export class Collection implements RegisterOperation<CollectionOutcome> {
  readonly #request: CollectionRequest;
  readonly #identity: Mutation;
  #phase: Phase = "identity";
  /** The number of the round that collects the missing votes. It continues the identity round's numbering. */
  #round = 0;
  #ballot: Ballot = zeroBallot;
  #voted = new Set<NodeId>();

  constructor(request: CollectionRequest) {
    this.#request = request;
    this.#identity = new Mutation({
      ...request,
      // The promise quorum may miss a tombstone that only this node still has. The round then writes a new one, and
      // erasing that removes the old one too.
      intent: { kind: "identity", orTombstone: true },
      condition: { kind: "none" },
      mayHaveRun: false,
      mayBeRepeated: false,
      seenVersion: 0,
    });
  }

  start(): Effects<CollectionOutcome> {
    if (isJoint(this.#request.voters)) return this.#finish({ kind: "postponed", reason: "the partition is moving" });
    return this.#fromIdentity(this.#identity.start());
  }

  onReply(round: number, from: NodeId, reply: ReplicaReply): Effects<CollectionOutcome> {
    switch (this.#phase) {
      case "identity":
        return this.#fromIdentity(this.#identity.onReply(round, from, reply));
      case "remaining_votes":
        return round === this.#round ? this.#onVote(from, reply) : [];
      case "done":
        return [];
    }
  }

  onFailure(round: number, from: NodeId, reason: string): Effects<CollectionOutcome> {
    if (this.#phase === "identity") return this.#fromIdentity(this.#identity.onFailure(round, from, reason));
    if (this.#phase === "done" || round !== this.#round) return [];
    return this.#finish({ kind: "postponed", reason });
  }

  onTimer(timer: number): Effects<CollectionOutcome> {
    return this.#phase === "identity" ? this.#fromIdentity(this.#identity.onTimer(timer)) : [];
  }

  onDeadline(): Effects<CollectionOutcome> {
    return this.#phase === "done" ? [] : this.#finish({ kind: "postponed", reason: "the deadline passed" });
  }

  #fromIdentity(effects: Effects<MutationOutcome>): Effects<CollectionOutcome> {
    return effects.flatMap((effect): Effects<CollectionOutcome> => {
      if (effect.kind === "done") return this.#onIdentity(effect.outcome);
      if (effect.kind === "send") this.#round = Math.max(this.#round, effect.round);
      return [effect];
    });
  }

  #onIdentity(outcome: MutationOutcome): Effects<CollectionOutcome> {
    if (outcome.kind === "stale_layout") return this.#finish(outcome);
    if (outcome.kind !== "applied") return this.#finish({ kind: "postponed", reason: outcome.kind });
    const { value, ballot, acknowledged } = outcome;
    if (value.kind === "live") return this.#finish({ kind: "nothing_to_collect" });
    // A tombstone with a version block, such as a delete marker, is still part of a versioned file's history.
    if (hasBlock(value)) return this.#finish({ kind: "nothing_to_collect" });
    this.#phase = "remaining_votes";
    this.#ballot = ballot;
    this.#voted = new Set(acknowledged);
    this.#round += 1;
    const missing = this.#request.voters.members.filter((node) => !this.#voted.has(node));
    if (missing.length === 0) return this.#erase();
    return [{ kind: "send", round: this.#round, to: missing, request: { kind: "accept", ballot, value } }];
  }

  #onVote(from: NodeId, reply: ReplicaReply): Effects<CollectionOutcome> {
    if (reply.kind === "stale_layout") {
      return this.#finish({ kind: "stale_layout", layout: reply.layout, mayHaveRun: false });
    }
    if (reply.kind !== "ok") return this.#finish({ kind: "postponed", reason: reasonOf(reply) });
    this.#voted.add(from);
    return this.#erase();
  }

  /** Sends ERASE if all replicas have voted; does nothing until then. */
  #erase(): Effects<CollectionOutcome> {
    const { members } = this.#request.voters;
    if (this.#voted.size < members.length) return [];
    const ballot = this.#ballot;
    // Round 0 means that no reply is expected.
    return [
      { kind: "send", round: 0, to: members, request: { kind: "erase", ballot } },
      ...this.#finish({ kind: "erasing", ballot }),
    ];
  }

  #finish(outcome: CollectionOutcome): Effects<CollectionOutcome> {
    this.#phase = "done";
    return [{ kind: "done", outcome }];
  }
}
