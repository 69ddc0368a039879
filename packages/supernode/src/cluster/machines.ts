import { byMachine, machineOf, type NodeId, type Targets } from "@quorumfs/core";
import type { Member } from "./member.js";

/** What messages count replicas in. A cluster without machine names only knows DataNodes. */
export function unitOf(members: readonly Member[]): "machines" | "DataNodes" {
  return members.some(({ machine }) => machine !== undefined) ? "machines" : "DataNodes";
}

/** The machines all of whose processes are among these members. */
export function completeMachines(members: readonly Member[]): readonly (readonly Member[])[] {
  return byMachine(members).filter((siblings) => siblings.every(({ processes = 1 }) => siblings.length >= processes));
}

/** Counts the partitions with two replicas on one machine. Only naming the machine of running DataNodes causes that. */
export function crowdedPartitions(targets: Targets, members: readonly Member[]): number {
  const machines = new Map<NodeId, string>(members.map((member) => [member.id, machineOf(member)]));
  return targets.filter((nodes) => new Set(nodes.map((id) => machines.get(id) ?? id)).size < nodes.length).length;
}
