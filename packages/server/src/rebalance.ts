/** A DataNode that joins a running cluster holds no files until the layout changes. */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, type Log, nodesText, pause, QuorumError } from "@quorumfs/core";
import { emptyDownNodes } from "@quorumfs/diagnostics";
import type { ServerConfig } from "./config.js";
import { runsOnMachine } from "./readiness.js";

const pollMs = 2000;

export interface RebalanceOptions {
  readonly config: ServerConfig;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * With `--rebalance`, gives this machine's DataNodes their share of the files. Without it, logs the command for that.
 */
export async function rebalanceIfNew(cluster: QuorumFs, options: RebalanceOptions): Promise<void> {
  const { config, signal, clock, log } = options;
  for (let lastReason = ""; !signal.aborted; await pause(clock, pollMs, signal)) {
    const reason = await tryToRebalance(cluster, options).catch((thrown: unknown) => QuorumError.from(thrown).message);
    if (reason === undefined) return;
    if (config.rebalances && reason !== lastReason && !signal.aborted) log.info("server.rebalance-delayed", { reason });
    lastReason = reason;
  }
}

/** @returns the reason to try again later; undefined if there is nothing more to do */
async function tryToRebalance(
  cluster: QuorumFs,
  { config, signal, log }: RebalanceOptions,
): Promise<string | undefined> {
  const status = await cluster.status({ signal });
  const { shares } = await cluster.layout.show({ signal });
  const activeNodes = status.nodes.filter((node) => runsOnMachine(config.self, node) && node.role === "active");
  const hasShare = (id: number) => shares.some(({ node, partitions }) => node === id && partitions > 0);
  const ownNodes = activeNodes.filter(({ state }) => state === "up");
  // A new leader has not heard from them yet. One dead disk among several is no reason to wait.
  const isSilent = ({ state }: (typeof activeNodes)[number]) => state === "suspect" || ownNodes.length === 0;
  const silentNode = activeNodes.find((node) => !hasShare(node.id) && isSilent(node));
  if (silentNode) return `${nodesText([silentNode])} is not up`;
  if (ownNodes.every(({ id }) => hasShare(id))) return undefined;
  if (status.change) return "files are being moved";
  // Undefined keeps the number of copies, which is only ever raised here.
  const replicas = status.replicas < config.replicas ? config.replicas : undefined;
  if (!config.rebalances) {
    const command = `quorumfs layout apply${replicas === undefined ? "" : ` --replicas ${replicas}`}`;
    return void log.warn("server.no-share", { reason: `new DataNodes hold no files until you run: ${command}` });
  }
  // Wait until all machines are up. Otherwise files would move twice, or away from a machine that is only restarting.
  const missingPeer = config.peers.find((peer) => !status.nodes.some((node) => runsOnMachine(peer, node)));
  if (missingPeer) return `${missingPeer.host} has not joined`;
  const emptyDown = await emptyDownNodes(cluster, status, { signal });
  const downNode = status.nodes.find((node) => node.state !== "up" && !emptyDown.includes(node));
  if (downNode) return `${nodesText([downNode])} is not up`;
  const { baseLayout } = await cluster.layout.plan([], { replicas, signal });
  await cluster.layout.apply([], { replicas, baseLayout, signal });
  return void log.info("server.rebalancing", { replicas: replicas ?? status.replicas });
}
