/**
 * The DataNodes' loads, as watchers get them. Every DataNode watches, so sending each the whole load of all would cost
 * the square of their number. A watcher therefore names what it needs, and those that need the same share a report.
 */
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "@quorumfs/core";
import { Load, LoadDetail, type Loads, type NodeLoad, SyncState } from "@quorumfs/proto";
import type { ClusterState } from "./cluster/cluster-state.js";
import { joinedRanges } from "./cluster/lineage.js";

/** A report is shared for this long, which adds little to the age that a load has from its heartbeat. */
const sharedForMs = 100;

const noLoad = Load.create();

type Report = (nodes: NodeLoad[]) => Loads;

const reports = new Map<LoadDetail, Report>([
  [LoadDetail.LOAD_DETAIL_ROUTING, routingOf],
  [LoadDetail.LOAD_DETAIL_CONDITION, conditionOf],
]);

export class LoadReports {
  readonly #state: ClusterState;
  readonly #clock: Clock;
  readonly #latest = new Map<Report, { readonly loads: Loads; readonly revision: number; readonly atMs: number }>();

  constructor(options: { readonly state: ClusterState; readonly clock: Clock }) {
    this.#state = options.state;
    this.#clock = options.clock;
  }

  /** A detail that only a later release knows gets the whole loads. */
  current(detail: LoadDetail = LoadDetail.LOAD_DETAIL_UNSPECIFIED): Loads {
    const report = reports.get(detail) ?? wholeOf;
    const state = this.#state;
    const { revision } = state;
    const nowMs = this.#clock.nowMs();
    const latest = this.#latest.get(report);
    if (latest?.revision === revision && nowMs - latest.atMs < sharedForMs) return latest.loads;
    const fresh = report(state.members.map(({ id }) => ({ node: id, load: state.loadOf(id) })));
    const loads = latest && isCalm(fresh) && isDeepStrictEqual(fresh, latest.loads) ? latest.loads : fresh;
    this.#latest.set(report, { loads, revision, atMs: nowMs });
    return loads;
  }
}

/** Whether this is a DataNode's report in which nobody is full. It stays the same object until it changes. */
export function isCalm({ nodes, inSync }: Loads): boolean {
  return inSync !== undefined && nodes.length === 0;
}

function wholeOf(nodes: NodeLoad[]): Loads {
  return { nodes };
}

function routingOf(nodes: readonly NodeLoad[]): Loads {
  const reduced = ({ eventLoopDelayMs, inFlight }: Load): Load => ({ ...noLoad, eventLoopDelayMs, inFlight });
  return { nodes: nodes.map(({ node, load }) => ({ node, load: load && reduced(load) })) };
}

/** Names the nodes that are in sync, not the others, because a DataNode deletes on the strength of it. */
function conditionOf(nodes: readonly NodeLoad[]): Loads {
  const inSync = nodes.filter(({ load }) => load && lacksNothing(load));
  return {
    nodes: nodes.filter(({ load }) => load?.full).map(({ node }) => ({ node, load: { ...noLoad, full: true } })),
    inSync: { ranges: joinedRanges(inSync.map(({ node }) => ({ first: node, last: node }))) },
  };
}

function lacksNothing({ sync, coding }: Load): boolean {
  if (sync?.state !== SyncState.SYNC_STATE_IN_SYNC || sync.joiningPartitions > 0) return false;
  return !coding || (!coding.scanning && coding.degraded.length === 0);
}
