import {
  assignmentsOf,
  type CallContext,
  describePrincipal,
  firstQuorumsOf,
  invalidArgument,
  lastResortFor,
  lastResortText,
  isInternalBucket,
  isRecovering,
  nodeId,
  partitionsAtRisk,
  refused,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import {
  type PlanRecoveryRequest,
  type PlanRecoveryResponse,
  RecoveryServiceService,
  type StartRecoveryRequest,
  type StartRecoveryResponse,
} from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { layoutToWire } from "../cluster/layout-wire.js";
import type { Notice } from "../events/event-log.js";
import type { LayoutChanges } from "../layout/layout-changes.js";
import type { LayoutDriver } from "../layout/layout-driver.js";
import type { SilentNodes } from "../membership/silent-nodes.js";
import { planRecovery, type RecoveryPlan } from "./recovery-plan.js";

export interface RecoveryRoutesOptions {
  readonly state: ClusterState;
  readonly layoutChanges: LayoutChanges;
  readonly driver: LayoutDriver;
  readonly silentNodes: SilentNodes;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly notice: Notice;
}

/**
 * The SuperNode's routes of RecoveryService, with which a cluster continues after losing more DataNodes than its
 * quorums allow (PROTOCOL.md, "Recovery").
 */
export function recoveryRoutes(options: RecoveryRoutesOptions): readonly Route[] {
  return [
    unaryRoute(RecoveryServiceService.planRecovery, (request) => plan(request, options)),
    unaryRoute(RecoveryServiceService.startRecovery, (request, call) => start(request, call, options)),
    unaryRoute(RecoveryServiceService.finishRecovery, () => finish(options)),
  ];
}

async function plan({ lostNodes }: PlanRecoveryRequest, options: RecoveryRoutesOptions): Promise<PlanRecoveryResponse> {
  const { state, layoutChanges, silentNodes } = options;
  await silentNodes.requireStopped(lostNodes);
  const { lost, losses, withoutSurvivor, change } = planFor(lostNodes, options);
  const buckets = state.buckets.filter(({ name }) => !isInternalBucket(name));
  return {
    plan: {
      baseLayout: layoutChanges.requireLayout().number,
      lostNodes: [...lost],
      replicas: change.replicas,
      partitions: assignmentsOf(change.base).length,
      partitionsWithoutQuorum: losses.reduce((sum, { partitions }) => sum + partitions.length, 0),
      partitionsWithoutSurvivor: withoutSurvivor,
      buckets: buckets.map((bucket) => ({
        name: bucket.name,
        partitions: partitionsAtRisk({ losses }, firstQuorumsOf(bucket, state.replicas)).size,
      })),
    },
  };
}

/** Declares the nodes lost, and hands each partition that has lost its quorum to its surviving nodes. */
async function start(
  request: StartRecoveryRequest,
  call: CallContext,
  options: RecoveryRoutesOptions,
): Promise<StartRecoveryResponse> {
  const { layoutChanges, driver, silentNodes, changes, notice } = options;
  const { lostNodes, baseLayout } = request;
  const by = describePrincipal(call.principal);
  await silentNodes.requireStopped(lostNodes);
  const startedChange = await changes.run(async () => {
    const { number } = layoutChanges.requireLayout();
    if (baseLayout !== number) {
      throw refused(`the plan is for layout ${baseLayout}, but the cluster now has layout ${number}; plan again`);
    }
    const { lost, change } = planFor(lostNodes, options);
    const reason = `recovery from the loss of ${options.state.nameOf(...lost)}`;
    const started = await layoutChanges.begin(change, { reason, automatic: false, without: [], by, isNewBase: true });
    notice("layout.recovered", `${reason}, confirmed by ${by}`, { fields: { lost: lost.join(" "), by } });
    return started;
  });
  driver.wake();
  return { change: driver.describe(startedChange) };
}

/** Ends the recovery by forgetting which partitions may have lost writes. Idempotent. */
async function finish({ state, layoutChanges, changes }: RecoveryRoutesOptions): Promise<object> {
  await changes.run(async () => {
    const layout = layoutChanges.requireLayout();
    if (!layout.recovery || !isRecovering(layout)) return;
    const finished = { ...layout, number: layout.number + 1, recovery: { ...layout.recovery, losses: [] } };
    await layoutChanges.publish(state.change, { layout: layoutToWire(finished) });
  });
  return {};
}

function planFor(lostNodes: readonly number[], { state, layoutChanges }: RecoveryRoutesOptions): RecoveryPlan {
  if (lostNodes.includes(0)) throw invalidArgument("0 is not the id of a DataNode");
  const lastResortWithout = (ids: readonly number[]): string => {
    const nodes = state.seenMembers;
    const gone = nodes.filter(({ id }) => ids.includes(id));
    return lastResortText(lastResortFor(state.cluster, nodes, gone), gone);
  };
  return planRecovery(
    {
      ...layoutChanges.view(),
      quorums: state.firstQuorums,
      lastResortWithout,
      waitOf: (id) => state.observations.waitOf(id),
      hasLearned: (id, layout) => state.hasLearned(id, layout),
    },
    lostNodes.map(nodeId),
  );
}
