import type { Ballot } from "@quorumfs/core";
import type { ControlVoteRequest, Group } from "@quorumfs/proto";
import { hasQuorum, votersOf } from "./group.js";
import type { Peers } from "./peers.js";
import { pollTimeoutMs, voteTimeoutMs } from "./timing.js";
import type { Voter } from "./voter.js";

type Prepare = Omit<ControlVoteRequest, "to"> & { readonly ballot: Ballot; readonly group: Group };

/**
 * Tries to get the promises of a majority. A dry run (Raft's pre-vote) comes first, so that a SuperNode that is merely
 * cut off does not depose a working leader. Non-voting members stop after the dry run, which tells them whether they
 * were removed.
 *
 * @param attempt counts from 1; later attempts wait longer for answers, in case the machines are overloaded
 * @returns the promised ballot, or undefined if this SuperNode was not elected
 */
export async function campaign(voter: Voter, peers: Peers, attempt: number): Promise<Ballot | undefined> {
  const { id, promised, accepted, group } = voter.state;
  if (!group) return undefined;
  // Among SuperNodes, a ballot's `counter` is the term, and its `incarnation` numbers the writes of that term.
  const prepare = (term: number, dryRun: boolean): Prepare => ({
    ballot: { counter: term, node: id, incarnation: 0 },
    group,
    step: { $case: "prepare", value: { accepted, dryRun } },
  });
  const highestTerm = await collectPromises(
    peers,
    prepare(promised.counter, true),
    Math.min(attempt * pollTimeoutMs, voteTimeoutMs),
  );
  // A leader that crashed while removing itself may be the only one with the newest value, so it must be able to lead.
  const mayLead = votersOf(group).includes(id) || group.removed.includes(id);
  // Also give up if this SuperNode has promised another ballot during the dry run.
  if (highestTerm === undefined || !mayLead || voter.state.promised !== promised) return undefined;
  const request = prepare(highestTerm + 1, false);
  // The candidate stores its own promise first, so that it never uses this ballot again after a crash.
  if (!(await voter.vote({ ...request, to: id }))) return undefined;
  return (await collectPromises(peers, request, voteTimeoutMs)) === undefined ? undefined : request.ballot;
}

/** @returns the highest term that was seen, if a majority agrees */
function collectPromises(peers: Peers, request: Prepare, timeoutMs: number): Promise<number | undefined> {
  const { ballot, group } = request;
  const answers = new Map([[ballot.node, true]]);
  const others = group.members.filter(({ id }) => id !== ballot.node);
  let highestTerm = ballot.counter;
  return new Promise((resolve, reject) => {
    const count = (): void => {
      if (hasQuorum(group, (id) => answers.get(id) === true)) resolve(highestTerm);
      else if (!hasQuorum(group, (id) => answers.get(id) !== false)) resolve(undefined);
    };
    for (const member of others) {
      peers.ask(member, request, timeoutMs).then((reply) => {
        answers.set(member.id, reply?.granted ?? false);
        highestTerm = Math.max(highestTerm, reply?.promised.counter ?? 0);
        count();
      }, reject);
    }
    // Even a sole voter waits for one other member: its store may be an old copy, from before the others could vote.
    if (others.length === 0) count();
  });
}
