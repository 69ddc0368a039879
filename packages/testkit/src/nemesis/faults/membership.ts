/** Membership faults: DataNodes join and leave, and N changes, while clients work. */
import type { FaultKind, FaultTools } from "./fault.js";

/** How far the number of DataNodes may deviate from the initial one. */
const nodeCountDriftMax = 2;

/** Drains leave at least N + 1 DataNodes, so that one may fail meanwhile. */
export function fewestNodes({ initialNodes, replicas }: FaultTools): number {
  return Math.max(initialNodes - nodeCountDriftMax, replicas + 1);
}

export const join: FaultKind = {
  name: "join",
  category: "lasting",
  weight: 4,
  plan: ({ bed, health, initialNodes }) => {
    if (bed.dataNodes.length >= initialNodes + nodeCountDriftMax) return undefined;
    let newNode: number | undefined;
    return {
      name: "join",
      what: "one more DataNode joins and gets its share",
      impairs: [],
      mayExit: [],
      holdMs: 0,
      inject: async () => {
        newNode = await bed.addNode();
        await bed.start(newNode);
      },
      heal: async () => {
        if (newNode === undefined) return;
        await health.idWhenUp(bed.node(newNode).address);
        // An empty list of changes rebalances, which gives the new node its share.
        await health.changeLayout([]);
      },
    };
  },
};

export const drain: FaultKind = {
  name: "drain",
  category: "lasting",
  weight: 4,
  plan: (tools, targets) => {
    const { bed, random, health } = tools;
    const node = random.pick(targets.healthy);
    if (bed.dataNodes.length <= fewestNodes(tools) || node === undefined) return undefined;
    return {
      name: "drain",
      what: `DataNode ${node} hands over what it holds, and leaves`,
      impairs: [],
      mayExit: [node],
      holdMs: 0,
      inject: async () => {
        const id = await health.idWhenUp(bed.node(node).address);
        await health.changeLayout([{ node: id, role: "leaving" }]);
      },
      heal: () => bed.dropNode(node),
    };
  },
};

/**
 * Changes N, but never below its initial value, because the other faults use that value to decide how many nodes they
 * may impair.
 */
export const resize: FaultKind = {
  name: "resize",
  category: "lasting",
  weight: 2,
  plan: ({ bed, health, replicas }) => {
    const largerReplicas = Math.min(replicas + 2, bed.dataNodes.length);
    if (largerReplicas <= replicas) return undefined;
    return {
      name: "resize",
      what: `N goes from ${replicas} to ${largerReplicas}, and back`,
      impairs: [],
      mayExit: [],
      holdMs: 0,
      inject: () => health.changeLayout([], largerReplicas),
      heal: () => health.changeLayout([], replicas),
    };
  },
};
