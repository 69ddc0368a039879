/** Finds out from the DataNodes themselves whether this client could read and write. */
import { MaintenanceServiceService } from "@quorumfs/proto";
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
  { nodes, view }: { readonly nodes: NodeChannels; readonly view: ClusterView | undefined },
  options: OperationOptions,
): Promise<QuorumHealth> {
  const [answering, writing] = [new Set<number>(), new Set<number>()];
  const verdict = (all: readonly NodeHealth[]): QuorumHealth => ({
    canRead: view?.hasQuorums("read", answering) ?? false,
    canWrite: view?.hasQuorums("write", writing) ?? false,
    unhealthy: all.filter(({ error, fault }) => error ?? fault),
  });
  return new Promise((resolve, reject) => {
    const onAnswer = ({ node, fault }: NodeHealth): void => {
      answering.add(node);
      if (fault === undefined) writing.add(node);
      const soFar = verdict([]);
      if (soFar.canRead && soFar.canWrite) resolve(soFar);
    };
    checkNodes(nodes, options, onAnswer).then(verdict).then(resolve, reject);
  });
}
