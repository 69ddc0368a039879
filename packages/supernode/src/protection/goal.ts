/** Chooses the scheme that meets a goal, such as "any two machines, or one zone", by where its shards would be. Pure. */
import { completeQuorum, type Scheme, tableOf, widthOf } from "@quorumfs/core";
import type { Failures, Protection, ShardTable } from "@quorumfs/proto";
import { fits } from "../buckets/store.js";
import { type Placement, protectionOf } from "../layout/protection.js";
import { planTable, type TableOptions } from "../layout/shard-tables.js";

export const failureKinds = ["disks", "machines", "zones"] as const;

/** A cluster as it will be once its records are in place. */
export interface Prospect extends Placement {
  readonly tableOptions: TableOptions;
  /** The tables that are planned already. */
  readonly tables: readonly ShardTable[];
}

/** What a spare machine, or a zone that nobody has asked for, may cost: `3+2` is just below. */
export const costMax = 1.7;

/**
 * The cheapest first, and of those the one with the most parity. None is cheaper than 1.5: that would save little, and
 * could not survive one of three zones. Twelve shards bound the nodes that a read or a repair needs.
 */
const candidates: readonly Scheme[] = [1, 2, 3, 4, 5, 6, 7, 8]
  .flatMap((parity) => Array.from({ length: 2 * parity - 1 }, (_, index) => ({ data: index + 2, parity })))
  .filter((scheme) => widthOf(scheme) <= 12)
  .sort((a, b) => costOf(a) - costOf(b) || b.parity - a.parity);

/**
 * Prefers a scheme that leaves a machine to spare, on which the shards of a dead one can be rebuilt.
 *
 * @param parityMin may ask more of the shards than the records survive
 * @returns undefined if only N copies meet the goal
 */
export function chooseTable(prospect: Prospect, goal: Failures, parityMin = mostOf(goal)): ShardTable | undefined {
  const { tableOptions } = prospect;
  const machines = new Set(tableOptions.nodes.map(({ host }) => host)).size;
  const fitting = candidates.filter((scheme) => scheme.parity >= parityMin && fits(scheme, tableOptions));
  const roomy = fitting.filter(
    (scheme) => widthOf(scheme) < (machines > 1 ? machines : tableOptions.nodes.length) && costOf(scheme) <= costMax,
  );
  for (const scheme of new Set([...roomy, ...fitting])) {
    const table = tableFor(prospect, scheme);
    if (meets(protectionIn(prospect, table), goal)) return table;
  }
  return undefined;
}

export function tableFor({ tables, tableOptions }: Prospect, scheme: Scheme): ShardTable {
  return tableOf(tables, scheme) ?? planTable(scheme, undefined, tableOptions);
}

/** Of a bucket with the default quorums. @param table undefined for N copies */
export function protectionIn(prospect: Prospect, table: ShardTable | undefined): Protection {
  return protectionOf(prospect, completeQuorum({ replicas: prospect.tableOptions.replicas }), table);
}

/** A file needs both its content and its record. */
export function survivedWith({ content, records }: Protection): Failures {
  const least = (kind: keyof Failures) => Math.min(content?.[kind] ?? 0, records?.[kind] ?? 0);
  return { disks: least("disks"), machines: least("machines"), zones: least("zones") };
}

export function meets(protection: Protection, goal: Failures): boolean {
  const survived = survivedWith(protection);
  return failureKinds.every((kind) => survived[kind] >= goal[kind]);
}

export function mostOf({ disks, machines, zones }: Failures): number {
  return Math.max(disks, machines, zones);
}

function costOf(scheme: Scheme): number {
  return widthOf(scheme) / scheme.data;
}
