/** What `quorumfs protect` would change to meet a goal, and what would still fall short of it. Changes nothing. */
import {
  completeQuorum,
  countText,
  firstQuorumsOf,
  invalidArgument,
  isInternalBucket,
  type Layout,
  parseScheme,
  QuorumError,
  quorumsFor,
  refused,
  replicasToSurvive,
  survivesMax,
  tableOf,
  tablesInUse,
} from "@quorumfs/core";
import type { Bucket, Failures, Protection, ProtectionGoal, ShardTable } from "@quorumfs/proto";
import { requireFewSchemes, requireFit, schemeText } from "../buckets/store.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { LayoutChanges } from "../layout/layout-changes.js";
import type { Plan } from "../layout/plan.js";
import { protectionOf } from "../layout/protection.js";
import { sizedMembers } from "../layout/room.js";
import { tableOptionsFor, targetsOf } from "../layout/shard-tables.js";
import { convertedBuckets, defaultStoreWith } from "./default-store.js";
import {
  chooseTable,
  failureKinds,
  meets,
  mostOf,
  type Prospect,
  protectionIn,
  survivedWith,
  tableFor,
} from "./goal.js";

export interface Proposal {
  readonly goal: Failures;
  readonly before: Protection;
  readonly after: Protection;
  readonly plan: Plan;
  /** Of the new default scheme; undefined for N copies. */
  readonly table: ShardTable | undefined;
  /** The buckets that follow the default, as they will be. */
  readonly converted: readonly Bucket[];
  /** The buckets that miss the goal with their own schemes or quorums. */
  readonly weaker: readonly string[];
}

/** @throws QuorumError `invalid_argument`; `precondition_failed` with what the goal would need */
export async function propose(
  state: ClusterState,
  layoutChanges: LayoutChanges,
  wanted: ProtectionGoal,
): Promise<Proposal> {
  const layout = layoutChanges.requireLayout();
  const before = currentProtection(state, layout);
  const survived = survivedWith(before);
  // The shards of a cluster that has shrunk survive less than it was meant to, which its N still tells.
  const goal = completeGoal(wanted, { ...survived, ...before.records, zones: survived.zones });
  const plan = await planRecords(layoutChanges, goal);
  const { targets, tables } = plan;
  const prospect = {
    members: sizedMembers(state),
    targets,
    tables,
    tableOptions: tableOptionsFor(state, layout, plan),
  };
  requireRecordsMeet(prospect, goal);
  const table = wanted.scheme === undefined ? chooseTable(prospect, goal) : namedTable(prospect, wanted.scheme);
  const after = protectionIn(prospect, table);
  if (!meets(after, goal)) {
    throw refused(`${after.scheme} would not survive losing ${goalText(goal)}; let the cluster choose the scheme`);
  }
  const converted = convertedBuckets(state, table?.scheme);
  const buckets = [...new Map([...state.buckets, ...converted].map((bucket) => [bucket.id, bucket])).values()];
  requireFewSchemes([...buckets.map(({ store }) => store), defaultStoreWith(table?.scheme)]);
  const weaker = weakerBuckets(buckets, { ...prospect, tables: [...tables, ...(table ? [table] : [])] }, goal, state);
  return { goal, before, after, plan, table, converted, weaker };
}

/** `2 machines or 1 zone`. */
export function goalText({ disks, machines, zones }: Failures): string {
  const parts = [
    disks > machines && countText(disks, "disk"),
    machines > 0 && countText(machines, "machine"),
    zones > 0 && countText(zones, "zone"),
  ];
  return parts.filter(Boolean).join(" or ");
}

function currentProtection(state: ClusterState, layout: Layout): Protection {
  const scheme = state.defaultStore?.scheme;
  const placement = { members: sizedMembers(state), targets: targetsOf(state, layout) };
  const quorums = completeQuorum({ replicas: layout.replicas });
  return protectionOf(placement, quorums, scheme && tableOf(tablesInUse(state), scheme));
}

/** A kind that is left out keeps what the cluster survives now, but no more than is asked of a smaller kind. */
function completeGoal(wanted: ProtectionGoal, now: Failures): Failures {
  for (const kind of failureKinds) {
    if ((wanted[kind] ?? 0) > survivesMax)
      throw invalidArgument(`a cluster can survive at most ${survivesMax} ${kind}`);
  }
  const machines = wanted.machines ?? Math.min(now.machines, wanted.disks ?? Infinity);
  const zones = wanted.zones ?? Math.min(now.zones, machines);
  const goal = { disks: wanted.disks ?? wanted.machines ?? now.disks, machines, zones };
  if (mostOf(goal) === 0) throw invalidArgument("name at least one failure to survive, such as --machines 1");
  return goal;
}

async function planRecords(layoutChanges: LayoutChanges, goal: Failures): Promise<Plan> {
  const replicas = replicasToSurvive(mostOf(goal));
  try {
    return await layoutChanges.plan([], replicas);
  } catch (cause) {
    const { code, message } = QuorumError.from(cause);
    if (code !== "precondition_failed") throw cause;
    throw new QuorumError({ code, message: `surviving ${goalText(goal)} takes N = ${replicas}: ${message}`, cause });
  }
}

function requireRecordsMeet(prospect: Prospect, goal: Failures): void {
  const { nodes, replicas } = prospect.tableOptions;
  const survived = survivedWith(protectionIn(prospect, undefined));
  const kind = failureKinds.find((one) => survived[one] < goal[one]);
  if (!kind) return;
  const count = (names: readonly unknown[]) => new Set(names).size;
  const hosts = count(nodes.map(({ host }) => host));
  const zones = [...new Set(nodes.map(({ zone }) => zone))].map((zone) => {
    const inZone = nodes.filter((node) => node.zone === zone).map(({ host }) => host);
    return `${zone} with ${countText(count(inZone), "machine")}`;
  });
  const need = {
    disks: `${replicas} separate disks`,
    machines: `${replicasToSurvive(goal.machines)} machines, and the cluster has ${hosts}`,
    zones:
      `${replicasToSurvive(goal.zones)} zones (--zone), so that such a loss leaves most of a record's ${replicas} copies; ` +
      `the cluster has ${zones.join(", ")}; ask for 0 zones to do without`,
  };
  throw refused(`surviving ${countText(goal[kind], kind.slice(0, -1))} takes at least ${need[kind]}`);
}

function namedTable(prospect: Prospect, name: string): ShardTable | undefined {
  if (name === "copies") return undefined;
  const scheme = parseScheme(name);
  requireFit(scheme, prospect.tableOptions);
  return tableFor(prospect, scheme);
}

function weakerBuckets(buckets: readonly Bucket[], prospect: Prospect, goal: Failures, state: ClusterState): string[] {
  // Thousands of buckets share a few schemes and quorums.
  const verdicts = new Map<string, boolean>();
  const isWeaker = (bucket: Bucket) => {
    const quorums = quorumsFor(firstQuorumsOf(bucket, state.replicas), prospect.tableOptions.replicas);
    const store = bucket.store ?? defaultStoreWith(undefined);
    return [store, ...store.classes].some(({ scheme }) => {
      const key = `${schemeText(scheme)} ${Math.max(quorums.read, quorums.write)}`;
      return verdicts.getOrInsertComputed(
        key,
        () => !meets(protectionOf(prospect, quorums, scheme && tableFor(prospect, scheme)), goal),
      );
    });
  };
  return buckets.filter((bucket) => !isInternalBucket(bucket.name) && isWeaker(bucket)).map(({ name }) => name);
}
