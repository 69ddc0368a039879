import { assert } from "../assert.js";
import type { NodeId } from "../ids.js";

/** The nodes that vote on a file, and their read and write quorums. */
export interface VoterGroup<Node extends number = NodeId> {
  readonly members: readonly Node[];
  readonly read: number;
  readonly write: number;
  /** Promises needed, if not the usual number; see {@link repairVoters}. */
  readonly promise?: number;
}

/**
 * The voters of a file: usually one group, but two while its partition moves, and then every quorum is needed in
 * both (PROTOCOL.md, "Layout change").
 */
export interface Electorate {
  readonly groups: readonly VoterGroup[];
  /** Every voter once, in order of preference as coordinator. */
  readonly members: readonly NodeId[];
}

export function electorate(groups: readonly VoterGroup[]): Electorate {
  const first = groups[0];
  if (groups.length === 1 && first) return { groups, members: first.members };
  return { groups, members: [...new Set(groups.flatMap((group) => group.members))] };
}

/**
 * The voters of a transfer round in a moving partition: it needs promises from both groups, but votes only from the new
 * one. The old group reports every value that it may have chosen, and promises to choose nothing at a lower ballot. It
 * need not be able to choose anything itself, so a permanently lost node can be replaced even if W = N.
 */
export function transferVoters(joint: Electorate): Electorate {
  const [from, to, ...more] = joint.groups;
  assert(
    from !== undefined && to !== undefined && more.length === 0,
    "a partition must move between exactly two groups",
  );
  return { groups: [{ ...from, write: 0 }, to], members: joint.members };
}

/**
 * The voters of a round that restores a damaged record. The damaged replica cannot promise, and in a group of two the
 * other is no majority. But if W = 2, it has voted for every chosen value and is in every promise quorum, so its promise
 * is enough. Both must still vote.
 */
export function repairVoters(voters: Electorate, damaged: NodeId): Electorate {
  const [pair] = voters.groups;
  if (isJoint(voters) || pair?.members.length !== 2 || pair.write !== 2) return voters;
  const intact = { members: pair.members.filter((node) => node !== damaged), read: 1, write: 1 };
  return { groups: [intact, { members: [damaged], read: 0, write: 1, promise: 0 }], members: voters.members };
}

/** Whether the partition moves, and every quorum is needed in two groups. */
export function isJoint(voters: Electorate): boolean {
  return voters.groups.length > 1;
}

/**
 * - `read`: intersects every write quorum.
 * - `write`: makes a value chosen.
 * - `promise`: intersects every write quorum and every other promise quorum, so that if two operations of one
 *   coordinator pick the same ballot, at most one can use it. With R below a majority (N=5, R=2, W=4), R promises would
 *   not ensure that. Requiring a majority costs nothing, because W, which the operation needs next, is then a majority
 *   anyway.
 */
export type QuorumKind = "read" | "write" | "promise";

export function quorumSize(group: VoterGroup<number>, kind: QuorumKind): number {
  switch (kind) {
    case "read":
      return group.read;
    case "write":
      return group.write;
    case "promise":
      return group.promise ?? Math.max(group.read, Math.floor(group.members.length / 2) + 1);
  }
}

/** The same voters, but a round proposes a value only after a write quorum has promised. More promises are always safe. */
export function cautiousVoters(voters: Electorate): Electorate {
  if (voters.groups.every((group) => quorumSize(group, "promise") >= group.write)) return voters;
  const groups = voters.groups.map((group) => ({
    ...group,
    promise: Math.max(quorumSize(group, "promise"), group.write),
  }));
  return { ...voters, groups };
}

/** Whether the nodes for which `votes` holds make a quorum in every group. */
export function hasQuorum(voters: Electorate, kind: QuorumKind, votes: (node: NodeId) => boolean): boolean {
  for (const group of voters.groups) {
    let count = 0;
    for (const node of group.members) if (votes(node)) count += 1;
    if (count < quorumSize(group, kind)) return false;
  }
  return true;
}

/** Votes needed and received in the group that lacks the most, for error messages. */
export function quorumShortfall(
  voters: Electorate,
  kind: QuorumKind,
  votes: (node: NodeId) => boolean,
): { readonly needed: number; readonly got: number } {
  let worst = { needed: 0, got: 0 };
  for (const group of voters.groups) {
    const got = group.members.filter(votes).length;
    const needed = quorumSize(group, kind);
    if (needed - got > worst.needed - worst.got || worst.needed === 0) worst = { needed, got };
  }
  return worst;
}
