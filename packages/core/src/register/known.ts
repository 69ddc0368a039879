import type { NodeId } from "../ids.js";
import { type Electorate, hasQuorum } from "../quorum/electorate.js";
import { type Ballot, compareBallots, isZeroBallot, sameBallot, zeroBallot } from "./ballot.js";
import type { ReplicaState } from "./messages.js";
import { type Value, hasContent } from "./value.js";

/** The combined result of several replicas' replies about a file. */
export interface Finding {
  /** The highest ballot at which any of the replicas accepted a value; zero if none did. */
  readonly accepted: Ballot;
  /** The value accepted at that ballot, with its content if any reply included it. */
  readonly value: Value | undefined;
  /**
   * The highest floor among the replies. A replica raises a partition's floor when it erases a tombstone; a file
   * without a record may use only ballot counters above it.
   */
  readonly floor: number;
  /** An upper bound on the counters of this file's versions that the replying replicas may have erased. */
  readonly erased: number;
}

export type Replies = ReadonlyMap<NodeId, ReplicaState>;

export function highestAccepted(replies: Replies): Finding {
  let accepted = zeroBallot;
  let value: Value | undefined;
  let floor = 0;
  let erased = 0;
  for (const reply of replies.values()) {
    floor = Math.max(floor, reply.floor);
    erased = Math.max(erased, reply.erased ?? reply.floor);
    const order = compareBallots(reply.accepted, accepted);
    // Among replies with the same ballot, prefer one that includes the content.
    if (order > 0 || (order === 0 && value && !hasContent(value) && reply.value)) {
      accepted = reply.accepted;
      value = reply.value;
    }
  }
  return { accepted, value, floor, erased };
}

/**
 * Whether the value that was found is certainly chosen, so that no reader can ever see an older state: either W replies
 * carry it, or a replica has a commit hint for exactly this ballot. Any other value may be half-written, and must be
 * made chosen before a client sees it.
 *
 * A hint for a *higher* ballot proves nothing about this one, because the replies are not a snapshot. One replica may
 * have replied with a dangling value before the higher ballot, which never built on that value, was chosen.
 *
 * Nor does "no record" with a high floor prove a vote for a tombstone: the floor belongs to the partition, and another
 * file may have raised it. If only some replicas have erased a tombstone, an identity round settles it.
 */
export function isKnown(finding: Finding, replies: Replies, voters: Electorate): boolean {
  if (isZeroBallot(finding.accepted)) return true;
  for (const reply of replies.values()) if (sameBallot(reply.committed, finding.accepted)) return true;
  return hasQuorum(voters, "write", (node) => {
    const reply = replies.get(node);
    return reply !== undefined && votedFor(finding, reply);
  });
}

/**
 * Whether a read quorum confirms that nothing newer than the finding was chosen before the first replica was asked. A
 * replica that has erased a tombstone since then cannot confirm this, because it has forgotten its vote. A mix of
 * replies from before and after a collection could otherwise show a value that was overwritten long ago. Promises do
 * not have this problem: a replica that has erased refuses the ballot that the others have promised.
 */
export function isNewest(finding: Finding, replies: Replies, voters: Electorate): boolean {
  if (isZeroBallot(finding.accepted)) return true;
  return hasQuorum(voters, "read", (node) => {
    const reply = replies.get(node);
    if (!reply) return false;
    return !isZeroBallot(reply.accepted) || reply.floor < finding.accepted.counter;
  });
}

export function votedFor(finding: Finding, reply: ReplicaState): boolean {
  return sameBallot(reply.accepted, finding.accepted);
}
