import {
  type Effects,
  type NodeFailure,
  type NodeId,
  type ReadingOutcome,
  type RegisterOperation,
  type ReplicaReply,
  reasonOf,
} from "@quorumfs/core";

/**
 * Reads from a single replica without a vote: as fast as possible, but possibly stale. If a replica fails or is late,
 * the next one is asked.
 */
export class RelaxedReading implements RegisterOperation<ReadingOutcome> {
  readonly #nodes: readonly NodeId[];
  readonly #withContent: boolean;
  readonly #failures: NodeFailure[] = [];
  /** How many replicas have been asked, each in its own round. */
  #askedCount = 0;

  /** @param options.nodes in the order in which they are asked */
  constructor(options: { readonly nodes: readonly NodeId[]; readonly withContent: boolean }) {
    this.#nodes = options.nodes;
    this.#withContent = options.withContent;
  }

  start(): Effects<ReadingOutcome> {
    return this.#askNext();
  }

  onReply(round: number, from: NodeId, reply: ReplicaReply): Effects<ReadingOutcome> {
    if (reply.kind !== "state") return this.onFailure(round, from, reasonOf(reply));
    if (reply.value?.kind !== "live") return [{ kind: "done", outcome: { kind: "not_found" } }];
    return [{ kind: "done", outcome: { kind: "found", value: reply.value, holders: [from] } }];
  }

  onFailure(round: number, from: NodeId, reason: string): Effects<ReadingOutcome> {
    this.#failures.push({ node: from, reason });
    if (this.#failures.length === this.#nodes.length) return this.#giveUp();
    // If an earlier round fails, its timer has already caused the next replica to be asked.
    return round === this.#askedCount ? this.#askNext() : [];
  }

  onTimer(timer: number): Effects<ReadingOutcome> {
    return timer === this.#askedCount ? this.#askNext() : [];
  }

  onDeadline(): Effects<ReadingOutcome> {
    return this.#giveUp();
  }

  #askNext(): Effects<ReadingOutcome> {
    const node = this.#nodes[this.#askedCount];
    if (node === undefined) return this.#askedCount === 0 ? this.#giveUp() : [];
    this.#askedCount += 1;
    const request = { kind: "read", withContent: this.#withContent } as const;
    const sendEffect = { kind: "send", round: this.#askedCount, to: [node], request } as const;
    if (this.#askedCount === this.#nodes.length) return [sendEffect];
    return [sendEffect, { kind: "timer", timer: this.#askedCount, purpose: "patience", attempt: this.#askedCount }];
  }

  #giveUp(): Effects<ReadingOutcome> {
    return [{ kind: "done", outcome: { kind: "quorum_unavailable", needed: 1, got: 0, nodes: this.#failures } }];
  }
}
