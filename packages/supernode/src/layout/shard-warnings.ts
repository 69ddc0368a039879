/** Human-readable warnings about what a plan means for erasure-coded files. */
import { completeQuorum, countText, groupsLackingShards, nodesText, schemeName, survivalOf } from "@quorumfs/core";
import type { Failures, ShardTable } from "@quorumfs/proto";
import type { Plan, PlanView } from "./plan.js";
import { placedBucket } from "./protection.js";

type ShardPlan = Pick<Plan, "tables" | "members">;

const units: readonly (readonly [keyof Failures, string])[] = [
  ["disks", "disk"],
  ["machines", "machine"],
  ["zones", "zone"],
];

const noFailures: Failures = { disks: 0, machines: 0, zones: 0 };

export function shardWarnings(view: PlanView, plan: ShardPlan): readonly string[] {
  return [...weakerProtection(view, plan), ...irreplaceableShards(view, plan)];
}

function weakerProtection({ members, layout, tables = [] }: PlanView, plan: ShardPlan): readonly string[] {
  const shardsSurvive = (table: ShardTable): Failures =>
    survivalOf(placedBucket({ members, targets: [] }, completeQuorum(layout), [table])).shards ?? noFailures;
  return plan.tables.flatMap((table, index) => {
    if (!table.scheme) return [];
    const name = schemeName(table.scheme);
    const [before, after] = [shardsSurvive(tables[index] ?? table), shardsSurvive(table)];
    const drops = units
      .filter(([unit]) => after[unit] < before[unit])
      .map(([unit, word]) => `${countText(after[unit], word)} instead of ${before[unit]}`);
    return [
      ...(drops.length > 0 ? [`the shards of ${name} will survive the loss of ${drops.join(", and of ")}`] : []),
      ...(table.crowded ? [`too few machines for ${name}: new files remain copies; choose another scheme`] : []),
    ];
  });
}

/** Warns if the nodes being declared lost may hold shards that cannot be rebuilt without them. */
function irreplaceableShards({ members, tables = [], healthOf, loadOf }: PlanView, plan: ShardPlan): readonly string[] {
  const lost = plan.members.filter(({ role }) => role === "lost");
  if (lost.length === 0) return [];
  const available = new Set<number>(members.filter(({ id }) => healthOf(id) !== "down").map(({ id }) => id));
  const shortages = tables.flatMap((table) => {
    const { length } = groupsLackingShards(table, (node) => available.has(node));
    if (!table.scheme || length === 0) return [];
    return [
      `in ${countText(length, "partition")}, too few shards of ${schemeName(table.scheme)} are on nodes that are up`,
    ];
  });
  // `spare` is how many more shards or copies these chunks can lose; below 0, they cannot be read now.
  const chunks = members
    .flatMap(({ id }) => loadOf(id)?.coding?.degraded ?? [])
    .reduce((sum, { spare, chunks: count }) => sum + (spare < 0 ? count : 0), 0);
  const risks = chunks > 0 ? [`${countText(chunks, "chunk")} cannot be read now`] : shortages;
  return risks.map((risk) => `${risk}: giving up ${nodesText(lost)} may lose coded files for good`);
}
