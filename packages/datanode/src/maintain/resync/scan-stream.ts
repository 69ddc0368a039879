/** Both ends of a call in which one DataNode lists its records or chunks for another. */
import { CancelScope, type CancelSignal, type Channel, type Clock, type NodeId, QuorumError } from "@quorumfs/core";
import type { Peers } from "../../cluster/peers.js";
import type { Job } from "../../jobs/job.js";
import { ProgressWatch } from "../../content/pieces/progress-watch.js";

/** A message is sent at least this often, to tell the receiver that the scan is still running. */
export const keepAliveMs = 2000;
const idleTimeoutMs = 10 * keepAliveMs;

/** Approximate items per message: about 100 KiB with typical paths. */
const messageItemsMax = 1024;

/** Paths can be 1 KiB each, so messages are also limited by size. */
const messageBytesMax = 512 * 1024;

/** Approximate size of an item in a message, excluding its path. */
const itemBytes = 64;

/** Regroups the batches of a scan into messages, which may be empty, and gives way to clients between batches. */
export async function* inMessages<Item extends { readonly path: string }>(
  batches: AsyncIterable<readonly Item[]>,
  { clock, job, signal }: { readonly clock: Clock; readonly job: Job; readonly signal: CancelSignal },
): AsyncGenerator<Item[]> {
  const items: Item[] = [];
  let bytes = 0;
  let sentAtMs = clock.nowMs();
  for await (const batch of batches) {
    if (signal.aborted) return;
    items.push(...batch);
    for (const { path } of batch) bytes += path.length + itemBytes;
    if (items.length >= messageItemsMax || bytes >= messageBytesMax || clock.nowMs() - sentAtMs >= keepAliveMs) {
      yield items.splice(0);
      bytes = 0;
      sentAtMs = clock.nowMs();
    }
    await job.yieldToClients(signal);
  }
  if (items.length > 0) yield items;
}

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
  using call = new CancelScope(signal);
  const watch = new ProgressWatch({ clock, limitMs: idleTimeoutMs, onStall: () => call.abort() });
  try {
    watch.wait();
    for await (const message of open(call)) {
      watch.stopWaiting();
      yield message;
      watch.wait();
    }
  } finally {
    watch.end();
  }
}

/** @throws QuorumError `unavailable` */
export function bulkChannelTo(peers: Pick<Peers, "find">, node: NodeId): Channel {
  const peer = peers.find(node);
  if (peer) return peer.bulk;
  throw new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
}
