/**
 * Which SuperNodes vote, and how that changes. Pure.
 *
 * The voters change in two writes (joint consensus), as the replicas of a partition do: the first names both the
 * previous and the new voters and needs a majority of each; the second drops the previous ones.
 */
import { type Ballot, QuorumError, refused } from "@quorumfs/core";
import { Group, type GroupMember } from "@quorumfs/proto";

/** Room for five voters and their replacements. */
const membersMax = 10;
/**
 * How many removed members are remembered. A member that has been forgotten still cannot win an election, but is not
 * told why.
 */
const removedMax = 32;
/**
 * A group of two voters stops when either fails, which is worse than one voter. So the second SuperNode gets no vote
 * until a third joins.
 */
const usefulVotersMin = 3;

export type MemberTest = (id: number) => boolean;
export type Newcomer = Pick<GroupMember, "id" | "address" | "spare">;

export function groupOfOne(founder: Pick<Group, "clusterId" | "generation"> & Omit<Newcomer, "spare">): Group {
  const { clusterId, generation, id, address } = founder;
  return Group.fromPartial({ clusterId, generation, members: [{ id, address }], voters: [id] });
}

export function memberOf(group: Group | undefined, id: number): GroupMember | undefined {
  return group?.members.find((member) => member.id === id);
}

export function addressesOf(group: Group | undefined): string[] {
  return [...new Set(group?.members.map(({ address }) => address))];
}

export function votersOf(group: Group): number[] {
  return [...new Set([...group.voters, ...group.previousVoters])];
}

export function hasQuorum({ voters, previousVoters }: Group, agrees: MemberTest): boolean {
  const isMajority = (ids: readonly number[]) => ids.filter(agrees).length * 2 > ids.length;
  return isMajority(voters) && (previousVoters.length === 0 || isMajority(previousVoters));
}

/** Records the ballot that each member is known to hold. */
export function withHeld(group: Group, heldBy: (id: number) => Ballot | undefined): Group {
  return { ...group, members: group.members.map((member) => ({ ...member, held: heldBy(member.id) ?? member.held })) };
}

/** Adds a member without a vote. @throws QuorumError `precondition_failed`, `resource_exhausted` */
export function withMember(group: Group, newcomer: Newcomer): Group {
  if (group.removed.includes(newcomer.id)) {
    throw refused("this SuperNode was removed from the cluster; to join again, start it with an empty data directory");
  }
  if (memberOf(group, newcomer.id)) return group;
  // The newcomer replaces a non-voter at its address at once. A voter there stays until the voters change.
  const remainingMembers = group.members.filter(
    ({ id, address }) => address !== newcomer.address || group.voters.includes(id),
  );
  if (remainingMembers.length >= membersMax) {
    const message = `a cluster can have at most ${membersMax} SuperNodes; remove one first`;
    throw new QuorumError({ code: "resource_exhausted", message });
  }
  return { ...group, members: [...remainingMembers, { ...newcomer, leaving: false, held: undefined }] };
}

/** The leader's next automatic step: completing a change of voters, or giving new members a vote. Undefined if none. */
export function nextGroup(group: Group, isUp: MemberTest): Group | undefined {
  if (group.previousVoters.length > 0) return endChange(group);
  const newcomers = newcomersOf(group, isUp);
  if (newcomers.length === 0) return undefined;
  const next = beginChange(group, { joining: newcomers, leaving: [] });
  return next.voters.length >= usefulVotersMin ? next : undefined;
}

/**
 * Begins the change that an operator has asked for. `add` and `remove` are addresses; empty means none.
 *
 * @throws QuorumError `not_found`; `precondition_failed` if the group would be left without a majority
 */
export function changedGroup(
  group: Group,
  { add, remove }: { readonly add: string; readonly remove: string },
  isUp: MemberTest,
): Group {
  // Of several members at one address, the last is the newest. It stops being a spare, and so can be given a vote.
  const added = add === "" ? undefined : membersAt(group, add).at(-1);
  if (added && !isUp(added.id)) throw refused(`the SuperNode at ${add} is down; start it first`);
  const members = group.members.map((member) => (member === added ? { ...member, spare: false } : member));
  const requestedGroup = { ...group, members };
  if (remove === "") return requestedGroup;
  const leaving = membersAt(requestedGroup, remove);
  const losesVoter = leaving.some(({ id }) => group.voters.includes(id));
  const joining = losesVoter ? newcomersOf(requestedGroup, isUp).filter((member) => !leaving.includes(member)) : [];
  const next = beginChange(requestedGroup, { joining, leaving });
  if (next.voters.length === 0) throw refused(`${remove} is the only SuperNode that votes; add another one first`);
  if (!hasQuorum(next, isUp)) {
    throw refused(`without ${remove}, no majority of the SuperNodes would be up; remove those that are down first`);
  }
  return next;
}

function newcomersOf({ members, voters }: Group, isUp: MemberTest): readonly GroupMember[] {
  return members.filter(({ id, spare }) => !spare && !voters.includes(id) && isUp(id));
}

function beginChange(group: Group, { joining, leaving }: Record<"joining" | "leaving", readonly GroupMember[]>): Group {
  // A newcomer at a voter's address is that machine with a new store, and takes its place.
  const isReplaced = ({ id, address }: GroupMember) => joining.some((one) => one.address === address && one.id !== id);
  const members = group.members.map((one) => ({ ...one, leaving: leaving.includes(one) || isReplaced(one) }));
  const staying = members.filter((member) => !member.leaving && group.voters.includes(member.id));
  return { ...group, members, voters: [...staying, ...joining].map(({ id }) => id), previousVoters: group.voters };
}

function endChange(group: Group): Group {
  const removedIds = group.members.filter(({ leaving }) => leaving).map(({ id }) => id);
  return {
    ...group,
    members: group.members.filter(({ leaving }) => !leaving),
    previousVoters: [],
    removed: [...group.removed, ...removedIds].slice(-removedMax),
  };
}

function membersAt(group: Group, address: string): readonly GroupMember[] {
  const matches = group.members.filter((member) => member.address === address);
  if (matches.length > 0) return matches;
  const message =
    `this cluster has no SuperNode at ${address.slice(0, 300)}, only at ${addressesOf(group).join(", ")}; ` +
    "a new one must first be started with --join";
  throw new QuorumError({ code: "not_found", message });
}
