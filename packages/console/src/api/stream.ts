/**
 * The stream of server-sent events.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/stream` | | events of {@link StreamEvents} |
 */
import type { LiveSample } from "./activity.js";
import type { ClusterView } from "./cluster.js";
import type { EventPage } from "./events.js";
import type { OwnKey } from "./keys.js";
import type { LayoutView } from "./layout.js";
import type { WorkloadView } from "./workload.js";

/** Parts that can be hidden from an access key. All of them need the `observe` right. */
export type HiddenPart = "activity" | "events" | "layout";

/**
 * The stream's event names, and the JSON type of each one's `data`. On connecting, `nodes`, `layout`, `workload`,
 * `hidden`, `events` (the newest, if any) and `history` arrive at once, in any order. Each is sent again when it
 * changes, and `sample` every second. Browsers reconnect automatically and then get everything again. A tab that stops
 * reading is disconnected; a hidden tab closes its stream.
 */
export interface StreamEvents {
  /** The last 15 minutes, in fragments. */
  history: History;
  /** The second that has just ended. */
  sample: LiveSample;
  /** New events, newest first; at most 200. */
  events: EventPage;
  nodes: ClusterView;
  layout: LayoutView;
  workload: WorkloadView;
  /** Parts that the stream omits because the access key may not see them. */
  hidden: readonly HiddenPart[];
  /** The access key that is logged in; sent only in a cluster with TLS. */
  key: OwnKey;
}

/** A fragment of history. A fragment with `from: 0` starts a new history. */
export interface History {
  /** The index of the first of these samples in the whole history. */
  readonly from: number;
  /** In order of time, without `buckets` and `hotFiles`. */
  readonly samples: readonly LiveSample[];
  /** More fragments follow. */
  readonly more: boolean;
}
