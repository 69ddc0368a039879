import {
  assignmentsOf,
  completeQuorum,
  type Clock,
  hostOf,
  invalidArgument,
  type Random,
  requireWholeNumber,
} from "@quorumfs/core";
import { AdminServiceService, NodeState, SuperNodeServiceService } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { resumedStream } from "../cluster/resumed-stream.js";
import { hasEnded, type LayoutChange, type NodeChange } from "../model/layout.js";
import { fromNodeChange, toLayoutChange, toLayoutInfo, toLayoutPlan } from "../model/layout.js";
import { checkGoal, toProtectionPlan } from "../model/protection-plan.js";
import type { OperationOptions } from "../options.js";
import type { Layout } from "../quorumfs.js";
import { required } from "../model/required.js";

export interface LayoutOptions {
  readonly nodeCount: () => number;
  readonly view: () => ClusterView | undefined;
  readonly control: ControlPlane;
  readonly clock: Clock;
  readonly random: Random;
}

/** Layout administration, served by the SuperNode. */
export function layoutOf(options: LayoutOptions): Layout {
  const { control } = options;
  const layout: Layout = {
    hasSingleNode: () => options.nodeCount() === 1,
    knownNodes: () =>
      Array.from(options.view()?.nodes.values() ?? [], (node) => ({
        id: node.id,
        address: node.address,
        host: hostOf(node),
      })),
    show: async (call = {}) => toLayoutInfo(await control.ask(AdminServiceService.getLayout, {}, call)),
    partitions: async (call = {}) => {
      const { cluster } = await control.ask(AdminServiceService.getStatus, {}, call);
      return assignmentsOf(cluster?.layout).map(({ nodes, joining }) => ({ nodes, joining }));
    },
    placement: async (call = {}) => {
      const [status, { superNodes }] = await Promise.all([
        control.ask(AdminServiceService.getStatus, {}, call),
        control.ask(SuperNodeServiceService.listSuperNodes, {}, call),
      ]);
      const { replicas, layout, nodes, buckets, shardTables } = required(status.cluster, "cluster");
      const voters = superNodes.filter(({ voter }) => voter);
      return {
        ...{ replicas, layout, nodes, buckets, shardTables },
        superNodes: { addresses: voters.map(({ address }) => address) },
        down: nodes.filter(({ state }) => state !== NodeState.NODE_STATE_UP).map(({ id }) => id),
        downSuperNodes: voters.filter(({ up }) => !up).map(({ address }) => address),
      };
    },
    plan: async (changes = [], call = {}) => {
      const { replicas } = call;
      // Called only because it throws for an invalid N.
      if (replicas !== undefined) completeQuorum({ replicas });
      const request = { changes: changes.map(checkNodeChange), replicas };
      const { plan } = await control.ask(AdminServiceService.planLayout, request, call);
      return toLayoutPlan(required(plan, "plan"));
    },
    apply: async (changes = [], call = {}) => {
      const { baseLayout = 0, replicas } = call;
      requireWholeNumber("baseLayout", baseLayout, { min: 0 });
      if (replicas !== undefined) completeQuorum({ replicas });
      const request = { changes: changes.map(checkNodeChange), baseLayout, replicas };
      const { change } = await control.command(AdminServiceService.applyLayout, request, {
        ...call,
        title: "the layout change",
      });
      return change && toLayoutChange(change);
    },
    planProtection: async (goal, call = {}) =>
      toProtectionPlan(await control.ask(AdminServiceService.planProtection, { goal: checkGoal(goal) }, call)),
    protect: async (goal, { baseLayout = 0, ...call } = {}) => {
      requireWholeNumber("baseLayout", baseLayout, { min: 0 });
      const [request, title] = [{ goal: checkGoal(goal), baseLayout }, "the change of protection"];
      const { change } = await control.command(AdminServiceService.setProtection, request, { ...call, title });
      return change && toLayoutChange(change);
    },
    stop: async (call = {}) => {
      const title = "stopping the layout change";
      const { change } = await control.command(AdminServiceService.stopLayout, {}, { ...call, title });
      return change && toLayoutChange(change);
    },
    history: async (call = {}) => {
      const { changes } = await control.ask(AdminServiceService.listLayoutChanges, {}, call);
      return changes.map(toLayoutChange);
    },
    watch: (call = {}) => watchChange({ ...options, layout, call }),
    drain: (node, call) => layout.apply([{ node, role: "draining" }], call),
    activate: (node, call) => layout.apply([{ node, role: "active" }], call),
    remove: (node, { lost = false, ...call } = {}) => layout.apply([{ node, role: lost ? "lost" : "leaving" }], call),
    replace: (node, replacedBy, { lost = false, ...call } = {}) =>
      layout.apply([{ node, role: lost ? "lost" : "leaving", replacedBy }], call),
  };
  return layout;
}

/** 0 means "no node" on the wire. */
function checkNodeChange(change: NodeChange) {
  for (const id of [change.node, ...(change.replacedBy === undefined ? [] : [change.replacedBy])]) {
    if (!Number.isInteger(id) || id < 1 || id > 0xffff_ffff) throw invalidArgument(`${id} is not the id of a DataNode`);
  }
  if (change.replacedBy === change.node) throw invalidArgument(`node ${change.node} cannot be replaced by itself`);
  return fromNodeChange(change);
}

/** Survives SuperNode restarts, as the change itself does. */
async function* watchChange(
  options: LayoutOptions & { readonly layout: Layout; readonly call: OperationOptions },
): AsyncGenerator<LayoutChange, void, undefined> {
  const responses = resumedStream({
    ...options,
    async *open(channel, call) {
      yield* channel.serverStream(AdminServiceService.watchLayoutChange, {}, call);
      yield undefined;
    },
  });
  let last: LayoutChange | undefined;
  for await (const response of responses) {
    if (!response) break;
    yield (last = toLayoutChange(required(response.change, "change")));
    if (hasEnded(last)) return;
  }
  // Either no change was in progress, or it ended while we were disconnected.
  if (last) yield* (await options.layout.history(options.call)).filter(({ id }) => id === last.id);
}
