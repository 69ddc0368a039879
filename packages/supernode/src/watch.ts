import {
  alignedMs,
  CancelScope,
  type CancelSignal,
  type Clock,
  type Method,
  type Principal,
  routineOf,
} from "@quorumfs/core";
import { ClusterServiceService, type Loads, type WatchLayoutRequest, type WatchLayoutResponse } from "@quorumfs/proto";
import { visibleCluster } from "./access/visible.js";
import type { ClusterState } from "./cluster/cluster-state.js";
import { isCalm } from "./load-reports.js";

/** Serves WatchLayout, the stream through which clients and DataNodes follow the cluster view. */

/** A DataNode believes for five seconds who is in sync. */
const repeatCalmMs = 3000;

export interface WatchOptions {
  readonly state: ClusterState;
  /** The revision that the watcher already has. */
  readonly revision: number;
  readonly loads: () => Loads;
  readonly loadsEveryMs: number;
  readonly relayPort?: () => number | undefined;
  /** The watcher's current identity. */
  readonly principal: () => Principal | undefined;
  readonly clock: Clock;
  /** The watch ends when any of these signals is aborted. */
  readonly signals: readonly CancelSignal[];
}

const encodings = new WeakMap<object, Uint8Array>();

/** WatchLayout, except that a view or report which goes to many watchers is encoded once. It must not change. */
export const sharedWatchLayout: Method<WatchLayoutRequest, WatchLayoutResponse> = {
  ...ClusterServiceService.watchLayout,
  responseSerialize: (message) => {
    const key = message.update?.value ?? message;
    return encodings.getOrInsertComputed(key, () => ClusterServiceService.watchLayout.responseSerialize(message));
  },
};

/**
 * Streams the cluster view whenever its revision changes, and the nodes' load figures in between. Nothing is queued:
 * each message is built when the watcher is ready for it, so a slow reader skips to the newest revision.
 */
export async function* watchCluster(options: WatchOptions): AsyncGenerator<WatchLayoutResponse> {
  // Listen only once: adding a listener to a signal that all watchers share takes a walk through all of theirs.
  using over = new CancelScope(...options.signals);
  const { state, loads, loadsEveryMs, principal, clock } = options;
  let revision = options.revision;
  let loadsDueMs = clock.nowMs();
  let sent: { readonly loads: Loads; readonly nextDueMs: number } | undefined;
  while (!over.aborted) {
    if (state.revision !== revision) {
      revision = state.revision;
      yield {
        update: { $case: "cluster", value: visibleCluster(state.cluster, principal()) },
        relayPort: options.relayPort?.(),
      };
    } else if (clock.nowMs() >= loadsDueMs) {
      loadsDueMs = clock.nowMs() + alignedMs(clock, loadsEveryMs);
      const report = loads();
      if (report === sent?.loads && isCalm(report) && Math.round(loadsDueMs - sent.nextDueMs) < repeatCalmMs) continue;
      sent = { loads: report, nextDueMs: loadsDueMs };
      yield { update: { $case: "loads", value: report } };
    } else {
      using wake = new CancelScope(over).abortAfter(routineOf(clock), Math.max(1, loadsDueMs - clock.nowMs()));
      await state.changed.next(wake);
    }
  }
}
