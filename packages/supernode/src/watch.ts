import type { CancelSignal, Clock, Principal } from "@quorumfs/core";
import type { WatchLayoutResponse } from "@quorumfs/proto";
import { visibleCluster } from "./access/visible.js";
import type { ClusterState } from "./cluster/cluster-state.js";

/** Serves WatchLayout, the stream through which clients and DataNodes follow the cluster view. */

export interface WatchOptions {
  readonly state: ClusterState;
  /** The revision that the watcher already has. */
  readonly revision: number;
  readonly loadsEveryMs: number;
  /** The watcher's current identity. */
  readonly principal: () => Principal | undefined;
  readonly clock: Clock;
  /** The watch ends when any of these signals is aborted. */
  readonly signals: readonly CancelSignal[];
}

/**
 * Streams the cluster view whenever its revision changes, and the nodes' load figures in between. Nothing is queued:
 * each message is built when the watcher is ready for it, so a slow reader skips to the newest revision.
 */
export async function* watchCluster(options: WatchOptions): AsyncGenerator<WatchLayoutResponse> {
  const { state, loadsEveryMs, principal, clock, signals } = options;
  const isOver = (): boolean => signals.some((signal) => signal.aborted);
  let revision = options.revision;
  let loadsDueMs = clock.nowMs();
  while (!isOver()) {
    if (state.revision !== revision) {
      revision = state.revision;
      yield { update: { $case: "cluster", value: visibleCluster(state.cluster, principal()) } };
    } else if (clock.nowMs() >= loadsDueMs) {
      loadsDueMs = clock.nowMs() + loadsEveryMs;
      const nodes = state.nodes.map(({ id, load }) => ({ node: id, load }));
      yield { update: { $case: "loads", value: { nodes } } };
    } else {
      await sleepUntilChange(options, loadsDueMs);
    }
  }
}

/** Sleeps until the cluster changes, the next load figures are due, or the watch is over. */
function sleepUntilChange({ state, clock, signals }: WatchOptions, untilMs: number): Promise<void> {
  const wake = new AbortController();
  const end = (): void => wake.abort();
  const cancel = clock.after(Math.max(1, untilMs - clock.nowMs()), end);
  for (const signal of signals) signal.addEventListener("abort", end, { once: true });
  if (signals.some((signal) => signal.aborted)) end();
  return state.changed.next(wake.signal).finally(() => {
    cancel();
    for (const signal of signals) signal.removeEventListener("abort", end);
  });
}
