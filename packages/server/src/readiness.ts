/** Decides whether this machine has caught up, so that the next one may be restarted. */
import type { ClusterStatus, NodeInfo, QuorumFs } from "@quorumfs/client";
import { goneNodes, obstacleOf } from "@quorumfs/diagnostics";
import { addressAt, type Peer, portOffsets } from "./config.js";

/** Long enough for a busy SuperNode, and short enough to notice a new leader quickly. */
export const shortTimeout = { timeoutMs: 5000 };

/**
 * Uses the leader's view of the cluster. Other machines that are down do not make this one unready.
 *
 * @param runs which processes this machine has
 * @returns what the machine waits for; undefined if it is ready
 */
export async function readinessObstacle(
  cluster: QuorumFs,
  status: ClusterStatus,
  { self, ...runs }: { readonly self: Peer; readonly superNode: boolean; readonly dataNode: boolean },
): Promise<string | undefined> {
  if (runs.superNode) {
    const own = (await cluster.superNodes.list(shortTimeout)).filter(({ address }) => address === addressAt(self));
    if (own.length === 0 || own.some(({ state }) => state !== "up")) return "its SuperNode to follow the leader";
  }
  if (!runs.dataNode) return undefined;
  if (!status.nodes.some((node) => isOn(self, node))) return "its DataNodes to join";
  const gone = await goneNodes(cluster, status, shortTimeout);
  const counted = status.nodes.filter((node) => !gone.includes(node));
  const obstacles = counted.filter((node) => isOn(self, node)).flatMap((node) => obstacleOf(node)?.what ?? []);
  if (obstacles.length > 0) return `its DataNodes: ${obstacles.join("; ")}`;
  const lost = counted.find(isDisplaced);
  if (lost) return `the files of DataNode ${lost.id}, whose store was lost, to be rebuilt`;
  // While another machine is down, its shards are missing whatever this one does.
  return counted.every(({ state }) => state === "up") ? shardObstacle(status) : undefined;
}

function shardObstacle({ coding, nodes }: ClusterStatus): string | undefined {
  if (!coding) return undefined;
  // Chunks that cannot be read cannot be repaired either.
  if (coding.degraded.some(({ spare }) => spare >= 0)) return "missing shards to be repaired";
  const isKnown = !coding.scanning && nodes.every(({ load }) => !load || load.coding);
  return isKnown ? undefined : "the DataNodes to check their shards";
}

/** Whether the DataNode runs on that machine. */
export function isOn(peer: Peer, { address }: NodeInfo): boolean {
  const offset = Number(address.slice(address.lastIndexOf(":") + 1)) - peer.port;
  const isDataNodePort = offset >= portOffsets.datanode && offset < portOffsets.console;
  return isDataNodePort && address === addressAt({ ...peer, port: peer.port + offset });
}

/** When an empty store joins at a node's address, the SuperNode gives the old node a placeholder address. */
function isDisplaced({ address }: NodeInfo): boolean {
  return address.endsWith(".invalid:1");
}
