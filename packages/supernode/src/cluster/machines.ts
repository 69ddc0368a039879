import { byMachine, hostOf, type PlacementNode } from "@quorumfs/core";
import type { Member } from "./member.js";

/** The word for what holds a replica, in messages: machines, or DataNodes if no machine has a name. */
export function unitOf(members: readonly Member[]): "machines" | "DataNodes" {
  return members.some(({ machine }) => machine !== undefined) ? "machines" : "DataNodes";
}

export function placementNode(member: Member): PlacementNode {
  const { id, zone, machine, capacityBytes } = member;
  return { id, zone, machine, host: hostOf(member), weight: Math.max(1, capacityBytes) };
}

/** The machines whose processes have all joined, among these members. */
export function completeMachines(members: readonly Member[]): readonly (readonly Member[])[] {
  return byMachine(members).filter((siblings) => siblings.every(({ processes = 1 }) => siblings.length >= processes));
}
