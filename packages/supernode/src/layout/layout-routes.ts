import {
  type Clock,
  describePrincipal,
  invalidArgument,
  nodeId,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { AdminServiceService, type NodeChange } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { roleFromWire } from "../cluster/member.js";
import type { SilentNodes } from "../membership/silent-nodes.js";
import type { LayoutChanges } from "./layout-changes.js";
import type { LayoutDriver } from "./layout-driver.js";
import { estimateMs } from "./eta.js";
import type { RoleChange } from "./plan.js";
import { planToWire, sharesOf } from "./planning.js";
import { watchChange } from "./watch-change.js";

export interface LayoutRoutesOptions {
  readonly state: ClusterState;
  readonly layoutChanges: LayoutChanges;
  readonly driver: LayoutDriver;
  readonly silentNodes: SilentNodes;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: AbortSignal;
}

/** The layout routes of AdminService. */
export function layoutRoutes(options: LayoutRoutesOptions): readonly Route[] {
  const { state, layoutChanges, driver, silentNodes, clock, stopping } = options;
  const { getLayout, planLayout, applyLayout, stopLayout, watchLayoutChange, listLayoutChanges } = AdminServiceService;
  const checked = async (requested: readonly NodeChange[]): Promise<readonly RoleChange[]> => {
    const changes = requested.map(roleChange);
    await silentNodes.requireStopped(changes.flatMap(({ node, role }) => (role === "lost" ? node : [])));
    return changes;
  };
  return [
    unaryRoute(getLayout, async () => {
      const { layout, members, change } = state;
      const shares = layout ? [...sharesOf({ layout, members })] : [];
      return { number: layout?.number ?? 0, shares, change: change && driver.describe(change) };
    }),
    unaryRoute(planLayout, async ({ changes, replicas }) => {
      const plan = await layoutChanges.plan(await checked(changes), replicas);
      return { plan: planToWire(plan, estimateMs(plan, state.changes)) };
    }),
    unaryRoute(applyLayout, async ({ changes, baseLayout, replicas }, call) => {
      const by = describePrincipal(call.principal);
      const change = await layoutChanges.apply(await checked(changes), { baseLayout, replicas, by });
      driver.wake();
      return { change: change && driver.describe(change) };
    }),
    unaryRoute(stopLayout, async (_request, call) => {
      const change = await layoutChanges.stop(describePrincipal(call.principal));
      driver.wake();
      return { change: driver.describe(change) };
    }),
    serverStreamRoute(watchLayoutChange, (_request, call) =>
      watchChange({ state, driver, clock, signals: [call.signal, stopping] }),
    ),
    unaryRoute(listLayoutChanges, async () => ({
      changes: state.changes.map((one) => driver.describe(one)).reverse(),
    })),
  ];
}

/** @throws QuorumError `invalid_argument` */
function roleChange({ node, role, replacedBy }: NodeChange): RoleChange {
  const parsedRole = roleFromWire(role);
  if (node === 0) throw invalidArgument("node is missing");
  if (!parsedRole) {
    const message = `the role of DataNode ${node} must be active, draining, leaving or lost`;
    throw invalidArgument(message);
  }
  return { node: nodeId(node), role: parsedRole, replacedBy: replacedBy === 0 ? undefined : nodeId(replacedBy) };
}
