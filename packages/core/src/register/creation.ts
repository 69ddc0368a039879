/**
 * Creates or deletes a file in one round trip (PROTOCOL.md, "New files" and "Deletes").
 *
 * This works where two promises make a quorum. The coordinator gets the first from its own replica, then sends the
 * others CREATE: a PREPARE and an ACCEPT in one message, valid only at a replica that has no record of the file. Such a
 * replica's own promise completes a quorum that found no value, so it can vote for the new value at once.
 *
 * The coordinator's own replica votes last. Its promise alone is not a quorum: the others may hold a file that it has
 * missed.
 *
 * A delete works in the same way with REPLACE, which is valid only at a replica that has the coordinator's value.
 */
import type { NodeId } from "../ids.js";
import { hasQuorum } from "../quorum/electorate.js";
import { type Ballot, isZeroBallot } from "./ballot.js";
import { conditionHolds } from "./condition.js";
import type { ReplicaReply } from "./messages.js";
import type { MutationRequest } from "./mutation.js";

/**
 * Whether CREATE may be used. It may only if an ordinary PREPARE that found no record at the coordinator and at any one
 * other replica would always lead to an ACCEPT.
 */
export function mayCreate(request: MutationRequest, ballot: Ballot): boolean {
  const { voters, self, intent, condition, mayHaveRun, mayBeRepeated, seenVersion } = request;
  if (intent.kind !== "put" && intent.kind !== "update") return false;
  // An update (a change to a versioned file) must apply to an absent file. `judge` also takes the highest counter that
  // may have been erased. Assume the worst: a replica that votes may have erased anything below the ballot.
  if (intent.kind === "update" && intent.judge(undefined, ballot.counter - 1) !== "apply") return false;
  if (!conditionHolds(condition, undefined)) return false;
  // A vote proves only that nothing was erased at or above the ballot. Another attempt of this request may have run at
  // a lower one, and been erased since. Every attempt uses a counter above `seenVersion`, so that is ruled out only if
  // no counter lies between `seenVersion` and the ballot's.
  if ((mayHaveRun || mayBeRepeated) && seenVersion + 1 < ballot.counter) return false;
  const { members } = voters;
  // If this node alone is a write quorum, the round would still wait for its vote after every other replica has failed.
  if (!members.includes(self.node) || hasQuorum(voters, "write", (node) => node === self.node)) return false;
  return members.every(
    (other) => other === self.node || hasQuorum(voters, "promise", (node) => node === self.node || node === other),
  );
}

/** Whether a mutation may try REPLACE. It does if its own replica's promise shows a value that it can apply to. */
export function mayTryReplace({ voters, self, intent, mayHaveRun }: MutationRequest): boolean {
  if (intent.kind !== "delete" || mayHaveRun) return false;
  const { members } = voters;
  if (!members.includes(self.node) || hasQuorum(voters, "write", (node) => node === self.node)) return false;
  // Each pair must be a write quorum too, so that a vote also proves that the replaced value was chosen.
  return members.every((other) => {
    const isInPair = (node: NodeId) => node === self.node || node === other;
    return self.node === other || (hasQuorum(voters, "promise", isInPair) && hasQuorum(voters, "write", isInPair));
  });
}

/** Whether the coordinator's own replica has promised `ballot`, has no record of the file, and has a floor below it. */
export function isEmptyPromise(reply: ReplicaReply, ballot: Ballot): boolean {
  return reply.kind === "state" && isZeroBallot(reply.accepted) && reply.floor < ballot.counter;
}
