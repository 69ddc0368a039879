import { isCursorExpired } from "@quorumfs/client";
import { type CancelTimer, type Log, noop, pause, QuorumError } from "@quorumfs/core";
import type { InodeTable } from "./inode-table.js";
import type { RemoteOptions } from "./remote.js";

// The feed counts as broken after this long without a batch. An idle one sends an empty batch every two seconds.
const silenceMs = 5000;
// Lets changes accumulate between requests. Otherwise every write would cost the DataNodes one request per mount.
const pauseMs = 200;
const restartMs = 10_000;

/** Passes the change feed to the inode table until the signal aborts. Never fails. */
export async function watchChanges(
  { cluster, bucket, prefix, clock, log }: RemoteOptions & { readonly log: Log },
  inodes: InodeTable,
  signal: AbortSignal,
): Promise<void> {
  let cancelTimer: CancelTimer = noop;
  let lastLoggedCode = "";
  // The times of directories depend on every change, so the watch resumes where it broke.
  let resume: { since?: string } = {};
  while (!signal.aborted) {
    try {
      for await (const { changes, caughtUp, cursor } of cluster
        .watch(bucket, { prefix, signal, ...resume })
        .batches()) {
        for (const change of changes) inodes.onFeedChange(change.path.slice(prefix.length), change);
        resume = { since: cursor };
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
      if (isCursorExpired(thrown)) resume = {};
      const { code, message } = QuorumError.from(thrown);
      if (code !== lastLoggedCode) log.warn("mount.not-watching", { error: message });
      lastLoggedCode = code;
      await pause(clock, restartMs, signal);
    }
  }
}
