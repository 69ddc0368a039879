import { byMachine, hostOf, machineOf, type PlacementNode, type Targets } from "@quorumfs/core";
import type { Member } from "./member.js";

/** The word for what holds a replica, in messages: machines, or DataNodes if no machine has a name. */
export function unitOf(members: readonly Pick<PlacementNode, "machine">[]): "machines" | "DataNodes" {
  return members.some(({ machine }) => machine !== undefined) ? "machines" : "DataNodes";
}

export function placementNode(member: Member): PlacementNode {
  const { id, zone, machine, capacityBytes } = member;
  return { id, zone, machine, host: hostOf(member), weight: Math.max(1, capacityBytes) };
}

export interface PlacementContext {
  /** All members of the cluster. */
  readonly members: readonly Member[];
  /** The replicas of each partition now; none before the first layout. */
  readonly current: Targets;
  readonly replicas: number;
}

/**
 * How placement sees the candidates for N replicas. A machine holds at most one replica of a partition, except in a
 * cluster that has only one machine: there each of its `--disks` stands in for a machine. That lasts while the cluster
 * grows, until it has N machines. A cluster whose replicas are on different machines never falls back to disks.
 */
export function placementNodes(candidates: readonly Member[], context: PlacementContext): readonly PlacementNode[] {
  if (byMachine(candidates).length >= context.replicas || !mayShareMachines(context))
    return candidates.map(placementNode);
  return candidates.map((member) => {
    if (member.disk === undefined) return placementNode(member);
    // As in `withHostsApart`, the first node of a machine tells its host, since one that is down may have an old one.
    const first = candidates.find(({ machine }) => machine === member.machine) ?? member;
    return { ...placementNode(member), machine: undefined, host: hostOf(first) };
  });
}

function mayShareMachines({ members, current }: PlacementContext): boolean {
  const machines = new Map(members.map((member) => [member.id, machineOf(member)]));
  if (new Set(machines.values()).size === 1) return true;
  return current.some((nodes) => new Set(nodes.map((id) => machines.get(id) ?? id)).size < nodes.length);
}

/** The machines whose processes have all joined, among these members. */
export function completeMachines(members: readonly Member[]): readonly (readonly Member[])[] {
  return byMachine(members).filter((siblings) => siblings.every(({ processes = 1 }) => siblings.length >= processes));
}
