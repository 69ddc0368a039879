import { setMaxListeners } from "node:events";
import { type Channel, invalidArgument, QuorumError } from "@quorumfs/core";
import { callWith } from "../operation/call-options.js";
import type { MaintenanceOptions } from "../options.js";

/** The cluster's DataNodes by id, each with its channel. */
export type MaintainedNodes = () => ReadonlyMap<number, { readonly channel: Channel }>;

export type NodeAnswer<Answer> =
  | { readonly node: number; readonly answer: Answer; readonly error?: undefined }
  | { readonly node: number; readonly answer?: undefined; readonly error: QuorumError };

/**
 * Calls all DataNodes, or the named ones, in parallel.
 *
 * @returns each node's answer or error, ordered by id
 * @throws QuorumError `invalid_argument` if there is no such node
 */
export async function askNodes<Answer>(
  nodes: MaintainedNodes,
  options: MaintenanceOptions,
  ask: (channel: Channel, call: ReturnType<typeof callWith>) => Promise<Answer>,
): Promise<readonly NodeAnswer<Answer>[]> {
  const known = nodes();
  // Use a signal of our own: every call adds a listener, and Node.js warns when the caller's signal has more than ten.
  const shared = new AbortController();
  setMaxListeners(0, shared.signal);
  const giveUp = (): void => shared.abort();
  options.signal?.addEventListener("abort", giveUp, { once: true });
  if (options.signal?.aborted === true) giveUp();
  const call = { ...callWith(options), signal: shared.signal };
  const asked = (options.nodes ?? [...known.keys()]).map(async (node): Promise<NodeAnswer<Answer>> => {
    const peer = known.get(node);
    if (!peer) {
      throw invalidArgument(`there is no DataNode ${node}`);
    }
    try {
      return { node, answer: await ask(peer.channel, call) };
    } catch (thrown) {
      return { node, error: QuorumError.from(thrown) };
    }
  });
  try {
    return (await Promise.all(asked)).sort((a, b) => a.node - b.node);
  } finally {
    options.signal?.removeEventListener("abort", giveUp);
  }
}
