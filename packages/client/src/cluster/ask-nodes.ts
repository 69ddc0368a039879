import { type CallOptions, CancelScope, type Channel, invalidArgument, QuorumError } from "@quorumfs/core";
import { toCallOptions } from "../operation/call-options.js";
import type { MaintenanceOptions } from "../options.js";

/** The cluster's DataNodes by id, each with its channel. */
export type NodeChannels = () => ReadonlyMap<number, { readonly channel: Channel }>;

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
  nodes: NodeChannels,
  options: MaintenanceOptions,
  ask: (channel: Channel, call: CallOptions & { readonly timeoutMs: number }, node: number) => Promise<Answer>,
): Promise<readonly NodeAnswer<Answer>[]> {
  const peers = nodes();
  // Use a signal of our own: every call adds a listener, and Node.js warns when the caller's signal has more than ten.
  using signal = new CancelScope(options.signal);
  const call = { ...toCallOptions(options), signal };
  const requests = (options.nodes ?? [...peers.keys()]).map(async (node): Promise<NodeAnswer<Answer>> => {
    const peer = peers.get(node);
    if (!peer) throw invalidArgument(`there is no DataNode ${node}`);
    try {
      return { node, answer: await ask(peer.channel, call, node) };
    } catch (thrown) {
      return { node, error: QuorumError.from(thrown) };
    }
  });
  return (await Promise.all(requests)).sort((a, b) => a.node - b.node);
}
