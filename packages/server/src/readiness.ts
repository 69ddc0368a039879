/** Decides whether this machine has caught up, so that the next one may be restarted, and whether it still works. */
import type { ClusterStatus, NodeInfo, OperationOptions, QuorumFs } from "@quorumfs/client";
import { hostOf, isDisplaced, nodesText, waitAdvice, waitText } from "@quorumfs/core";
import { emptyDownNodes, lacksOnlyCopies, obstaclesOf } from "@quorumfs/diagnostics";
import { isContainerId } from "@quorumfs/security";
import { addressAt, type Peer, portOffsets } from "./config.js";

/** Long enough for a busy SuperNode, and short enough to notice a new leader quickly. */
export const shortTimeout = { timeoutMs: 5000 };
/** Enough for a new connection within the machine. */
const secondTryMs = 1500;

/** Comparing takes seconds. A peer that needs longer has trouble of its own, which must not keep this machine out of use. */
const peersWaitMs = 20_000;

/**
 * Uses the leader's view of the cluster. Other machines that are down do not make this one unready.
 *
 * @returns a phrase that completes "waiting for ..."; undefined if it is ready
 */
export async function readinessObstacle(
  cluster: QuorumFs,
  status: ClusterStatus,
  {
    self,
    hasSuperNode,
    hasDataNode,
  }: { readonly self: Peer; readonly hasSuperNode: boolean; readonly hasDataNode: boolean },
): Promise<string | undefined> {
  if (hasSuperNode) {
    const ownSuperNodes = (await cluster.superNodes.list(shortTimeout)).filter(
      ({ address }) => address === addressAt(self),
    );
    if (ownSuperNodes.length === 0 || ownSuperNodes.some(({ state }) => state !== "up"))
      return "its SuperNode to follow the leader; if this lasts, run quorumfs doctor";
  }
  if (!hasDataNode) return undefined;
  if (!status.nodes.some((node) => runsOnMachine(self, node))) return "its DataNodes to join";
  const waiting = status.nodes.find((node) => runsOnMachine(self, node) && node.wait);
  if (waiting?.wait)
    return `its DataNode: ${nodesText([waiting])} ${waitText(waiting.wait)}; ${waitAdvice(waiting.id, waiting.wait)}`;
  // A single machine has no next one to wait for, and must serve without a dead disk. It may take hours to refill one.
  const isOnOwnDisks = status.nodes.every(
    (node) => node.disk !== undefined && (runsOnMachine(self, node) || isDisplaced(node)),
  );
  // While copies are being made, `replicas` is still the smaller number.
  if (isOnOwnDisks && (status.replicas > 1 || status.change))
    return status.ready ? undefined : `its disks: ${status.condition}`;
  const emptyDown = await emptyDownNodes(cluster, status, shortTimeout);
  const countedNodes = status.nodes.filter((node) => !emptyDown.includes(node));
  const isAnotherDown = countedNodes.some((node) => node.state === "down" && !isDisplaced(node));
  const awaited = countedNodes
    .filter((node) => runsOnMachine(self, node) && !lacksOnlyCopies(status, node) && !hasLostOnlyCopies(status, node))
    .filter((node) => !(isAnotherDown && cannotFetchChunks(node)));
  const obstacles = obstaclesOf(awaited).map(({ what }) => what);
  if (obstacles.length > 0) return `its DataNodes: ${obstacles.join("; ")}`;
  // The machine that has lost the store waits for the rebuild. If all did, each would stay out of use after a restart.
  const otherHosts = status.nodes.filter((node) => !isDisplaced(node) && !runsOnMachine(self, node)).map(hostOf);
  const ownHosts = status.nodes.filter((node) => runsOnMachine(self, node)).map(hostOf);
  const isElsewhere = (node: NodeInfo) => otherHosts.includes(hostOf(node)) && !ownHosts.includes(hostOf(node));
  const displacedNode = countedNodes.find((node) => isDisplaced(node) && !isElsewhere(node));
  if (displacedNode) {
    // The rebuild may need an operator.
    const what = `the files of DataNode ${displacedNode.id}, whose store was lost, to be rebuilt`;
    return [what, ...(status.change?.obstacles ?? [])].join("; ");
  }
  // While another machine is down, its shards are missing whatever this one does.
  return countedNodes.every(({ state }) => state === "up") ? shardObstacle(status) : undefined;
}

/**
 * A machine that has just returned may have votes that the others lack, so the next restart has to wait for those too.
 *
 * @returns a phrase that completes "waiting for ..."; undefined if they have compared their files with this machine's
 */
export function peerObstacle({ nodes }: ClusterStatus, self: Peer, wallMs: number): string | undefined {
  const running = nodes.filter(({ state }) => state === "up");
  const own = running.filter((node) => runsOnMachine(self, node));
  if (!own.some(({ stateSince }) => Math.abs(wallMs - stateSince.getTime()) < peersWaitMs)) return undefined;
  const awaited = running.filter(
    (node) => !own.includes(node) && node.load?.sync?.state !== "in_sync" && !node.load?.sync?.obstacle,
  );
  const obstacles = obstaclesOf(awaited).map(({ what }) => what);
  return obstacles.length > 0 ? `its peers: ${obstacles.join("; ")}` : undefined;
}

export interface DataNodeTrouble {
  /** A phrase that completes "waiting for ...". */
  readonly what: string;
  /** One of them has merely not answered, and may be only slow. */
  readonly isSilence: boolean;
}

/**
 * Asks the machine's own DataNodes, and needs no SuperNode. While one of several works, the machine is still of use.
 *
 * @returns undefined if one of them works
 */
export async function dataNodeTrouble(
  cluster: QuorumFs,
  nodes: readonly number[],
): Promise<DataNodeTrouble | undefined> {
  // One call each, since a call fails as a whole if one of its nodes has left the cluster.
  const askOnce = (node: number, call: OperationOptions) =>
    cluster.checkup.health({ ...call, nodes: [node] }).catch(() => []);
  const ask = async (node: number) => {
    const first = await askOnce(node, shortTimeout);
    // Only the connection may have died, as when the machine gets a new address. That is no reason to catch up again.
    return first[0]?.error?.details.mayHaveRun ? askOnce(node, { timeoutMs: secondTryMs }) : first;
  };
  const answers = (await Promise.all(nodes.map(ask))).flat();
  // If all have left, others may have taken their places, and those have to catch up.
  if (answers.length === 0) return nodes.length > 0 ? { what: "its DataNodes to join", isSilence: false } : undefined;
  // A node that refuses the key of the secret, as while that is being changed, does answer.
  const reasons = answers.flatMap(({ fault, error }) => fault ?? (error?.code === "unavailable" ? error.message : []));
  if (reasons.length < answers.length) return undefined;
  return { what: `its DataNodes: ${reasons.join("; ")}`, isSilence: answers.some(({ error }) => error) };
}

/** It has all records. The chunks that it lacks may be only on machines that are down, and it serves all other files. */
function cannotFetchChunks({ state, load }: NodeInfo): boolean {
  const sync = load?.sync;
  return state === "up" && sync?.state === "catching_up" && sync.behindRecords === 0 && sync.obstacle !== undefined;
}

/** It cannot check the chunks of such files until an operator accepts the loss, and serves all others meanwhile. */
function hasLostOnlyCopies({ replicas }: ClusterStatus, { state, load }: NodeInfo): boolean {
  return replicas === 1 && state === "up" && Boolean(load?.damage.lost);
}

/** What erasure coding still has to do. `coding` is absent while no bucket uses it. */
function shardObstacle({ coding, nodes }: ClusterStatus): string | undefined {
  if (!coding) return undefined;
  // `spare` is -1 for chunks that cannot be read. They cannot be repaired either, so waiting would not help.
  if (coding.degraded.some(({ spare }) => spare >= 0)) return "missing shards to be repaired";
  const hasAllReports = !coding.scanning && nodes.every(({ load }) => !load || load.coding);
  return hasAllReports ? undefined : "the DataNodes to check their shards";
}

/** Whether the DataNode runs on that machine. */
export function runsOnMachine(peer: Peer, { address }: NodeInfo): boolean {
  const offset = Number(address.slice(address.lastIndexOf(":") + 1)) - peer.port;
  const isDataNodePort = offset >= portOffsets.datanode && offset < portOffsets.console;
  // The node of a dead disk still has the id of an earlier container.
  const isInContainer = peer.containerId !== undefined && isContainerId(address.replace(/:\d+$/, ""));
  return isDataNodePort && (isInContainer || address === addressAt({ ...peer, port: peer.port + offset }));
}
