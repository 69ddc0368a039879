import { CancelScope, type CancelSignal, type Clock, pause } from "@quorumfs/core";
import type { WatchLayoutChangeResponse } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { isUnderWay } from "./change.js";
import type { LayoutDriver } from "./layout-driver.js";

const everyMs = 1000;

export interface WatchChangeOptions {
  readonly state: ClusterState;
  readonly driver: LayoutDriver;
  readonly clock: Clock;
  /** The watch ends when any of these signals is aborted. */
  readonly signals: readonly CancelSignal[];
}

/**
 * Streams the running change once a second, and once more when it has ended. If none is running, sends the last one.
 * Nothing is queued: each message is built when the watcher is ready for it.
 */
export async function* watchChange(options: WatchChangeOptions): AsyncGenerator<WatchLayoutChangeResponse> {
  const { state, driver, clock, signals } = options;
  const changeId = (state.change ?? state.changes.at(-1))?.id;
  using over = new CancelScope(...signals);
  while (!over.aborted) {
    const change = state.changes.find(({ id }) => id === changeId);
    if (!change) return;
    yield { change: driver.describe(change) };
    if (!isUnderWay(change)) return;
    await pause(clock, everyMs, over);
  }
}
