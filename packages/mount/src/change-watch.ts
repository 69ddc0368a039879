import { type CancelTimer, type Log, noop, pause, QuorumError } from "@quorumfs/core";
import type { InodeTable } from "./inode-table.js";
import type { RemoteOptions } from "./remote.js";

// An idle feed sends an empty batch every two seconds.
const silenceMs = 5000;
// Without a pause, the DataNodes would answer one request of each mount for each write.
const pauseMs = 200;
const restartMs = 10_000;

/** Feeds the changes of other machines into the inode table, until the signal ends it. Never fails. */
export async function watchChanges(
  { cluster, bucket, prefix, clock, log }: RemoteOptions & { readonly log: Log },
  inodes: InodeTable,
  signal: AbortSignal,
): Promise<void> {
  let cancelTimer: CancelTimer = noop;
  let reported = "";
  while (!signal.aborted) {
    try {
      for await (const { changes, caughtUp } of cluster.watch(bucket, { prefix, signal }).batches()) {
        for (const { path, version } of changes) inodes.changed(path.slice(prefix.length), version);
        if (!caughtUp) continue;
        inodes.setWatched(true);
        cancelTimer();
        cancelTimer = clock.after(silenceMs, () => inodes.setWatched(false));
        if (changes.length > 0) await pause(clock, pauseMs, signal);
      }
    } catch (thrown) {
      cancelTimer();
      if (signal.aborted) return;
      inodes.setWatched(false);
      const { code, message } = QuorumError.from(thrown);
      if (code !== reported) log.warn("mount.not-watching", { error: message });
      reported = code;
      await pause(clock, restartMs, signal);
    }
  }
}
