import { nameNodes } from "@quorumfs/core";
import type { Member } from "../cluster/member.js";
import type { Plan, RoleChange } from "./plan.js";

/** A reason is shown both while its change runs and afterwards, so none may sound like a result. */
const verbs = {
  active: "gets its share",
  draining: "hands over its files",
  leaving: "leaves",
  lost: "is lost",
} as const;

/** Why a layout is changed, in one sentence: `DataNodes 4, 5 on n4 get their shares, DataNode 2 on n3 leaves`. */
export function reasonOf(plan: Plan, changes: readonly RoleChange[], members: readonly Member[]): string {
  const roleChanges = changes.map(({ node, role, replacedBy }) =>
    replacedBy === undefined
      ? `${nameNodes(members, node)} ${verbs[role]}`
      : `${nameNodes(members, replacedBy)} replaces ${nameNodes(members, node)}, which ${verbs[role]}`,
  );
  const mentionedNodes = new Set(changes.flatMap(({ node, replacedBy }) => [node, replacedBy]));
  const newHolders = plan.transfers
    .filter(({ partitionsBefore, partitionsAfter }) => partitionsBefore === 0 && partitionsAfter > 0)
    .map(({ node }) => node)
    .filter((node) => ![...mentionedNodes].some((one) => one === node));
  const share = newHolders.length === 1 ? "gets its share" : "get their shares";
  const resized = plan.replicas === plan.base.replicas ? [] : [`N goes from ${plan.base.replicas} to ${plan.replicas}`];
  const reasons = [
    ...resized,
    ...(newHolders.length === 0 ? [] : [`${nameNodes(members, ...newHolders)} ${share}`]),
    ...roleChanges,
  ];
  return reasons.length === 0 ? "the load is rebalanced" : reasons.join(", ");
}
