/** Streams the cluster's activity to clients. */
import { CancelScope, type CancelSignal, type Route, serverStreamRoute } from "@quorumfs/core";
import { AdminServiceService, type WatchActivityRequest, type WatchActivityResponse } from "@quorumfs/proto";
import type { Watchers } from "../watchers.js";
import { type ActivityHistory, historySecondsMax } from "./activity-history.js";

export interface ActivityRoutesOptions {
  readonly history: ActivityHistory;
  readonly watchers: Watchers;
  /** Aborted when the SuperNode stops. */
  readonly stopping: CancelSignal;
}

/** The WatchActivity route of AdminService. */
export function activityRoutes(options: ActivityRoutesOptions): readonly Route[] {
  const { history, watchers, stopping } = options;
  return [
    serverStreamRoute(AdminServiceService.watchActivity, (request, call) =>
      watchers.track(watchActivity(history, request, [call.signal, stopping]), call.principal),
    ),
  ];
}

/** Begins with a message, empty if there is no history yet. Nothing is queued: a slow reader misses samples. */
async function* watchActivity(
  history: ActivityHistory,
  { historySeconds }: WatchActivityRequest,
  signals: readonly CancelSignal[],
): AsyncGenerator<WatchActivityResponse> {
  using done = new CancelScope(...signals);
  let sentCount = history.count;
  yield { samples: history.last(Math.min(historySecondsMax, historySeconds)) };
  while (!done.aborted) {
    const { latest, count } = history;
    if (latest && count !== sentCount) {
      sentCount = count;
      yield { samples: [latest] };
    } else {
      await history.sampled.next(done);
    }
  }
}
