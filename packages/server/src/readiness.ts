/** Whether this machine carries its part again, so that the next one may be restarted. */
import type { NodeInfo, QuorumFs } from "@quorumfs/client";
import { goneNodes, obstacleOf } from "@quorumfs/diagnostics";
import { addressAt, type Peer, portOffsets } from "./config.js";

const call = { timeoutMs: 5000 };

/**
 * Asks the leader, so it also shows that the SuperNodes have a majority. Other machines that are down do not count.
 *
 * @param runs which processes this machine has
 * @returns what the machine waits for; undefined if it is ready
 */
export async function readinessObstacle(
  cluster: QuorumFs,
  self: Peer,
  runs: { readonly superNode: boolean; readonly dataNode: boolean },
): Promise<string | undefined> {
  const status = await cluster.status(call);
  if (status.layout === undefined) return `the other machines: ${status.condition}`;
  if (runs.superNode) {
    const own = (await cluster.superNodes.list(call)).filter(({ address }) => address === addressAt(self));
    if (own.length === 0 || own.some(({ state }) => state !== "up")) return "its SuperNode to follow the leader";
  }
  if (!runs.dataNode) return undefined;
  if (!status.nodes.some((node) => isOn(self, node))) return "its DataNodes to join";
  const gone = await goneNodes(cluster, status, call);
  const counted = status.nodes.filter((node) => !gone.includes(node));
  const obstacles = counted.filter((node) => isOn(self, node)).flatMap((node) => obstacleOf(node)?.what ?? []);
  if (obstacles.length > 0) return `its DataNodes: ${obstacles.join("; ")}`;
  const lost = counted.find(isDisplaced);
  return lost && `the files of DataNode ${lost.id}, whose store was lost, to be rebuilt`;
}

/** Whether the machine's DataNodes hold no files, as after joining a running cluster. */
export async function hasNoShare(cluster: QuorumFs, self: Peer): Promise<boolean> {
  const own = (await cluster.status(call)).nodes.filter((node) => isOn(self, node));
  const { shares } = await cluster.layout.show(call);
  return own.length > 0 && !shares.some(({ node, partitions }) => partitions > 0 && own.some(({ id }) => id === node));
}

function isOn(peer: Peer, { address }: NodeInfo): boolean {
  const offset = Number(address.slice(address.lastIndexOf(":") + 1)) - peer.port;
  const isDataNodePort = offset >= portOffsets.datanode && offset < portOffsets.console;
  return isDataNodePort && address === addressAt({ ...peer, port: peer.port + offset });
}

/** A node loses its address to the empty store that joins there. */
function isDisplaced({ address }: NodeInfo): boolean {
  return address.endsWith(".invalid:1");
}
