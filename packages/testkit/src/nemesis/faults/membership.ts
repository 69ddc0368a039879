/** Membership faults: DataNodes join and leave, and N changes, while clients work. */
import type { FaultKind, FaultTools } from "./fault.js";

/** How far the number of DataNodes may deviate from the initial one. */
const drift = 2;

/** Drains leave at least N + 1 DataNodes, so that one may fail meanwhile. */
export function fewestNodes({ initialNodes, replicas }: FaultTools): number {
  return Math.max(initialNodes - drift, replicas + 1);
}

export const join: FaultKind = {
  name: "join",
  lane: "lasting",
  weight: 4,
  plan: ({ bed, health, initialNodes }) => {
    if (bed.dataNodes.length >= initialNodes + drift) return undefined;
    let joined: number | undefined;
    return {
      name: "join",
      what: "one more DataNode joins and gets its share",
      impairs: [],
      mayEnd: [],
      holdMs: 0,
      inject: async () => {
        joined = await bed.addNode();
        await bed.start(joined);
      },
      heal: async () => {
        if (joined === undefined) return;
        await health.idWhenUp(bed.node(joined).address);
        await health.apply([]);
      },
    };
  },
};

export const drain: FaultKind = {
  name: "drain",
  lane: "lasting",
  weight: 4,
  plan: (tools, targets) => {
    const { bed, dice, health } = tools;
    const node = dice.pick(targets.healthy);
    if (bed.dataNodes.length <= fewestNodes(tools) || node === undefined) return undefined;
    return {
      name: "drain",
      what: `DataNode ${node} hands over what it holds, and leaves`,
      impairs: [],
      mayEnd: [node],
      holdMs: 0,
      inject: async () => {
        const id = await health.idWhenUp(bed.node(node).address);
        await health.apply([{ node: id, role: "leaving" }]);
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
  lane: "lasting",
  weight: 2,
  plan: ({ bed, health, replicas }) => {
    const larger = Math.min(replicas + 2, bed.dataNodes.length);
    if (larger <= replicas) return undefined;
    return {
      name: "resize",
      what: `N goes from ${replicas} to ${larger}, and back`,
      impairs: [],
      mayEnd: [],
      holdMs: 0,
      inject: () => health.apply([], larger),
      heal: () => health.apply([], replicas),
    };
  },
};
