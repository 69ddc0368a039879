/** The routes behind `quorumfs protect`. */
import {
  type CancelSignal,
  countText,
  describePrincipal,
  maySee,
  replicasToSurvive,
  type Route,
  sameScheme,
  type Semaphore,
  survivalOf,
  tableOf,
  tablesInUse,
  unaryRoute,
} from "@quorumfs/core";
import { AdminServiceService, type Failures, type ProtectionGoal } from "@quorumfs/proto";
import { schemeText } from "../buckets/store.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Notice } from "../events/event-log.js";
import type { Roster } from "../group/roster.js";
import { estimateMs } from "../layout/eta.js";
import type { LayoutChanges } from "../layout/layout-changes.js";
import type { LayoutDriver } from "../layout/layout-driver.js";
import { planToWire } from "../layout/planning.js";
import { bytesIn, type Conversion, roomBytesOf, sharesOf, spreadOf } from "../layout/room.js";
import { targetsOf, withTables } from "../layout/shard-tables.js";
import type { StateQueries } from "../state/state-queries.js";
import { defaultStoreWith } from "./default-store.js";
import { goalText, type Proposal, propose } from "./proposal.js";

export interface ProtectionRoutesOptions {
  readonly state: ClusterState;
  readonly queries: StateQueries;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly layoutChanges: LayoutChanges;
  readonly driver: LayoutDriver;
  readonly roster: Roster;
  readonly notice: Notice;
}

export function protectionRoutes(options: ProtectionRoutesOptions): readonly Route[] {
  const { state, changes, layoutChanges, driver } = options;
  const proposalFor = (goal: ProtectionGoal = {}): Promise<Proposal> => propose(state, layoutChanges, goal);
  return [
    unaryRoute(AdminServiceService.planProtection, async (request, { principal, signal }) => {
      const proposal = await proposalFor(request.goal);
      const { goal, before, after, plan, converted, weaker } = proposal;
      const room = await roomOf(proposal, options, signal);
      const isVisible = (bucket: string) => maySee(principal, bucket);
      return {
        before: { ...before, roomBytes: room.beforeBytes },
        after: { ...after, roomBytes: room.afterBytes },
        replicasBefore: plan.base.replicas,
        layout: planToWire(plan, estimateMs(plan, state.changes)),
        buckets: converted.map(({ name }) => name).filter(isVisible),
        warnings: [
          ...weaker.filter(isVisible).map((name) => `bucket ${name} survives less, with its own scheme or quorums`),
          ...superNodeWarnings(goal, options),
        ],
      };
    }),
    unaryRoute(AdminServiceService.setProtection, async ({ goal, baseLayout }, { principal }) => {
      const by = describePrincipal(principal);
      // Two commits, each of which is safe alone. If the leader fails between them, the same call completes the work.
      const change = await changes.run(async () => {
        const proposal = await proposalFor(goal);
        const started = await layoutChanges.start([], { baseLayout, replicas: proposal.plan.replicas, by });
        await setDefault(proposal, by, options);
        return started;
      });
      driver.wake();
      return { change: change && driver.describe(change) };
    }),
  ];
}

/** A change of N or of the layout also stores the files of buckets anew that keep their scheme. */
async function roomOf(
  { plan, table, converted }: Proposal,
  { state, queries, layoutChanges }: ProtectionRoutesOptions,
  signal: CancelSignal,
): Promise<{ readonly beforeBytes: number | undefined; readonly afterBytes: number | undefined }> {
  const before = spreadOf(state, targetsOf(state, layoutChanges.requireLayout()));
  const after = { targets: plan.targets, tables: [...(table ? [table] : []), ...plan.tables] };
  const convertedIds = new Set(converted.map(({ id }) => id));
  const groups = Map.groupBy(state.buckets, ({ id, store }) => `${schemeText(store?.scheme)} ${convertedIds.has(id)}`);
  const conversions: Conversion[] = [];
  for (const buckets of groups.values()) {
    const scheme = buckets[0]?.store?.scheme;
    conversions.push({
      bytes: await bytesIn(buckets, { queries, signal }),
      from: sharesOf(before, scheme),
      to: sharesOf(after, buckets.some(({ id }) => convertedIds.has(id)) ? table?.scheme : scheme),
    });
  }
  return {
    beforeBytes: roomBytesOf(state, sharesOf(before, state.defaultStore?.scheme)),
    afterBytes: roomBytesOf(state, sharesOf(after, table?.scheme), conversions),
  };
}

async function setDefault(proposal: Proposal, by: string, { state, notice }: ProtectionRoutesOptions): Promise<void> {
  const { goal, before, after, plan, table, converted } = proposal;
  const scheme = table?.scheme;
  if (converted.length > 0 || !sameScheme(scheme, state.defaultStore?.scheme)) {
    const isNewTable = table && scheme && !tableOf(tablesInUse(state), scheme);
    await state.apply({
      defaultStore: defaultStoreWith(scheme),
      buckets: converted,
      shardTables: withTables(state.shardTables, isNewTable ? [table] : []),
    });
  } else if (plan.replicas === plan.base.replicas) return;
  notice("cluster.protection-changed", `the cluster was set to survive ${goalText(goal)} by ${by}`, {
    fields: { replicas: plan.replicas, was: before.scheme, is: after.scheme, buckets: converted.length, by },
  });
}

function superNodeWarnings(goal: Failures, { state, roster }: ProtectionRoutesOptions): readonly string[] {
  const addresses = roster.list().flatMap(({ address, voter }) => (voter ? address : []));
  const cluster = { replicas: state.replicas, nodes: state.members, buckets: [], superNodes: { addresses } };
  const { superNodes: survived = goal } = survivalOf(cluster);
  const needed = replicasToSurvive(Math.max(goal.machines, goal.zones));
  if (addresses.length >= needed && survived.machines >= goal.machines && survived.zones >= goal.zones) return [];
  const cure = addresses.length < needed ? `run ${needed}` : "spread them";
  return [
    `with ${countText(addresses.length, "SuperNode")}, such a loss can stop changes of buckets, keys and the layout; ` +
      `${cure} (docs/guides/NODES.md#supernodes)`,
  ];
}
