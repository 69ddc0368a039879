import { type CancelSignal, type Channel, type Clock, type NodeId, QuorumError } from "@quorumfs/core";
import type { Peers } from "../../cluster/peers.js";
import { ProgressWatch } from "../../serve/chunks/progress-watch.js";

/** Ten times the sender's keep-alive interval. */
const idleTimeoutMs = 20_000;

/**
 * Yields the messages of one call to another DataNode, and cancels it after 20 s of silence. Time that the reader
 * spends between messages does not count. Leaving the loop ends the call.
 *
 * @param options.open starts the call; its signal ends it
 * @throws whatever the call throws: `cancelled` on timeout, or by `signal`
 */
export async function* watchedStream<Message>(options: {
  readonly open: (signal: CancelSignal) => AsyncIterable<Message>;
  readonly clock: Clock;
  readonly signal: CancelSignal;
}): AsyncGenerator<Message> {
  const { open, clock, signal } = options;
  const callAbort = new AbortController();
  const cancelCall = (): void => callAbort.abort();
  if (signal.aborted) cancelCall();
  signal.addEventListener("abort", cancelCall, { once: true });
  const watch = new ProgressWatch({ clock, limitMs: idleTimeoutMs, onStall: cancelCall });
  try {
    watch.wait();
    for await (const message of open(callAbort.signal)) {
      watch.stopWaiting();
      yield message;
      watch.wait();
    }
  } finally {
    watch.end();
    signal.removeEventListener("abort", cancelCall);
  }
}

/** @throws QuorumError `unavailable` */
export function bulkChannelTo(peers: Pick<Peers, "find">, node: NodeId): Channel {
  const peer = peers.find(node);
  if (peer) return peer.bulk;
  throw new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
}
