import type { CancelSignal, Clock } from "@quorumfs/core";
import { ProgressWatch } from "../../serve/chunks/progress-watch.js";

/** Ten times the interval at which the sender of a scan sends a message. */
const silentMsMax = 20_000;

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
  const ended = new AbortController();
  const giveUp = (): void => ended.abort();
  if (signal.aborted) giveUp();
  signal.addEventListener("abort", giveUp, { once: true });
  const watch = new ProgressWatch({ clock, limitMs: silentMsMax, onStall: giveUp });
  try {
    watch.wait();
    for await (const message of open(ended.signal)) {
      watch.rest();
      yield message;
      watch.wait();
    }
  } finally {
    watch.end();
    signal.removeEventListener("abort", giveUp);
  }
}
