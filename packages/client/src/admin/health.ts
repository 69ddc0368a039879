/** Finds out from the DataNodes themselves whether this client could read and write. */
import { MaintenanceServiceService, NodeState } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { NodeHealth, QuorumHealth } from "../model/process.js";
import type { MaintenanceOptions, OperationOptions } from "../options.js";

/** @param onAnswer called as soon as a node has answered */
export async function checkNodes(
  nodes: NodeChannels,
  options: MaintenanceOptions,
  onAnswer?: (health: NodeHealth) => void,
): Promise<readonly NodeHealth[]> {
  const answers = await askNodes(nodes, options, async (channel, call, node) => {
    const { fault } = await channel.unary(MaintenanceServiceService.checkHealth, {}, call);
    const health = { node, ...(fault !== "" && { fault }) };
    onAnswer?.(health);
    return health;
  });
  return answers.map(({ node, answer, error }) => (error ? { node, error } : answer));
}

export function checkQuorums(
  { nodes, view }: { readonly nodes: NodeChannels; readonly view: () => ClusterView | undefined },
  options: OperationOptions,
): Promise<QuorumHealth> {
  const present = { read: new Set<number>(), write: new Set<number>() };
  const can = (kind: "read" | "write"): boolean => view()?.hasQuorums(kind, present[kind]) ?? false;
  // By the view at the end, which may have learned meanwhile that the silent nodes are down.
  const count = (kind: "read" | "write") => {
    const silent = [...(view()?.nodes.values() ?? [])].filter(({ id }) => !present.read.has(id));
    const onlyHere = silent.flatMap(({ id, state }) => (state === NodeState.NODE_STATE_UP ? id : []));
    const countOf = (ids: readonly number[]): number => view()?.countQuorums(kind, new Set(ids)) ?? 0;
    return { reaches: countOf([...present[kind]]), have: countOf([...present[kind], ...onlyHere]) };
  };
  const verdict = (all: readonly NodeHealth[]): QuorumHealth => ({
    canRead: can("read"),
    canWrite: can("write"),
    unhealthy: all.filter(({ error, fault }) => error ?? fault),
    partitions: { read: count("read"), write: count("write") },
  });
  return new Promise((resolve, reject) => {
    let isWhole = false;
    const onAnswer = ({ node, fault }: NodeHealth): void => {
      present.read.add(node);
      if (fault === undefined) present.write.add(node);
      isWhole ||= can("read") && can("write");
      if (isWhole) resolve({ canRead: true, canWrite: true, unhealthy: [] });
    };
    checkNodes(nodes, options, onAnswer)
      .then((all) => isWhole || resolve(verdict(all)))
      .catch(reject);
  });
}
