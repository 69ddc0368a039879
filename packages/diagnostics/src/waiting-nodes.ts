/** DataNodes that run, but wait for a witness of their store. They send no heartbeats, so only they can tell. */
import type { NodeInfo, OperationOptions, QuorumFs } from "@quorumfs/client";

/** The other nodes that are down do not answer, and must not hold up the caller. */
const timeoutMs = 1000;

/** @returns for whom each of these nodes waits, by its id. Never rejects. */
export async function waitingNodes(
  cluster: QuorumFs,
  nodes: readonly NodeInfo[],
  call: OperationOptions = {},
): Promise<ReadonlyMap<number, string>> {
  const silent = nodes.flatMap(({ id, state, role }) => (state === "up" || role === "lost" ? [] : id));
  if (silent.length === 0) return new Map();
  const answers = await cluster.checkup.processes({ ...call, timeoutMs, nodes: silent }).catch(() => []);
  return new Map(answers.flatMap(({ node, process }) => (process?.awaited ? [[node, process.awaited]] : [])));
}

/** Follows the name of a node that waits. */
export function waitingText(awaited: string): string {
  return `waits for ${awaited} to confirm that its store is not an old copy`;
}
