/** Declares all metrics of a SuperNode. */
import {
  assignmentsOf,
  type Clock,
  conditionOfNode,
  type Disk,
  eventKinds,
  isMoving,
  membersOf,
  type SiteBucketStatus,
} from "@quorumfs/core";
import {
  type CounterFamily,
  exponentialBounds,
  type Histogram,
  type HistogramFamily,
  type Metrics,
} from "@quorumfs/service/metrics";
import { type CodingReadings, declareCoding } from "./coding-metrics.js";
import type { ClusterState } from "./cluster/cluster-state.js";
import { roles } from "./cluster/member.js";
import { remainingIn } from "./layout/next-step.js";

/** Metrics that are updated as events happen. */
export interface SuperNodeInstruments {
  /** The duration of commits. */
  readonly commitSeconds: Histogram;
  /** By outcome: `new`, `restarted`, `again`, `refused`. */
  readonly joins: CounterFamily<"outcome">;
  /** By outcome: `started`, `done`, `stopped`. */
  readonly layoutChanges: CounterFamily<"outcome">;
  /** By outcome: `done`, `failed`, `abandoned`. */
  readonly querySeconds: HistogramFamily<"outcome">;
  readonly queryFiles: { add(count: number): void };
  /** By outcome: `done`, `failed`. */
  readonly lifecyclePasses: CounterFamily<"outcome">;
  /** The outcomes are the names of a pass's counters. */
  readonly lifecycleActions: CounterFamily<"outcome">;
}

/** The sources of the metrics that are read at each scrape. */
export interface SuperNodeReadings {
  readonly state: CodingReadings &
    Pick<
      ClusterState,
      "members" | "seenMembers" | "healthOf" | "isOutdated" | "layout" | "targets" | "change" | "buckets" | "diagnosis"
    >;
  readonly heartbeats: { readonly received: number };
  readonly events: {
    readonly counts: ReadonlyMap<string, number>;
    readonly leftOut: number;
    readonly size: number;
  };
  readonly watchers: { readonly count: number };
  readonly driver: { readonly isStuck: boolean };
}

type Gauges = Pick<Metrics, "gauge">;

/** A commit takes microseconds on an in-memory disk, and seconds on a failing one. */
const commitBounds = exponentialBounds({ from: 0.0005, factor: 2, count: 14 });

/** From a page of a few files up to a scan of a large cluster. */
const queryBounds = exponentialBounds({ from: 0.005, factor: 4, count: 9 });

export function superNodeInstruments(metrics: Metrics): SuperNodeInstruments {
  return {
    commitSeconds: metrics
      .histogram({
        name: "quorumfs_supernode_commit_seconds",
        help: "Time until changes of the SuperNode's store were durable.",
        bounds: commitBounds,
      })
      .of(),
    joins: metrics.counter({
      name: "quorumfs_supernode_joins_total",
      help: "DataNodes that asked to join, by outcome: new, restarted, again (it reconnected), or refused.",
      labels: ["outcome"],
      known: outcomes("new", "restarted", "again", "refused"),
    }),
    layoutChanges: metrics.counter({
      name: "quorumfs_supernode_layout_changes_total",
      help: "Layout changes, by outcome: started, done, or stopped before they were done.",
      labels: ["outcome"],
      known: outcomes("started", "done", "stopped"),
    }),
    querySeconds: metrics.histogram({
      name: "quorumfs_supernode_state_query_seconds",
      help: "Duration of state queries, by outcome; abandoned means that the caller stopped reading.",
      labels: ["outcome"],
      known: outcomes("done", "failed", "abandoned"),
      bounds: queryBounds,
    }),
    queryFiles: metrics
      .counter({
        name: "quorumfs_supernode_state_query_files_total",
        help: "Files returned by state queries.",
      })
      .of(),
    lifecyclePasses: metrics.counter({
      name: "quorumfs_supernode_lifecycle_passes_total",
      help: "Lifecycle passes over a bucket, by outcome: done, or failed at least in part.",
      labels: ["outcome"],
      known: outcomes("done", "failed"),
    }),
    lifecycleActions: metrics.counter({
      name: "quorumfs_supernode_lifecycle_actions_total",
      help: "What lifecycle passes removed (files, versions, markers, uploads) or left although it was due (locked, changed, failed).",
      labels: ["outcome"],
      known: outcomes("files", "versions", "markers", "uploads", "locked", "changed", "failed"),
    }),
  };
}

function outcomes(...names: readonly string[]): readonly { readonly outcome: string }[] {
  return names.map((outcome) => ({ outcome }));
}

export function declareReadings(metrics: Gauges, readings: SuperNodeReadings): void {
  metrics.gauge({
    name: "quorumfs_supernode_outdated",
    help: "1 while the SuperNode's store is known to be an old copy, otherwise 0.",
    read: () => (readings.state.isOutdated ? 1 : 0),
  });
  declareNodes(metrics, readings);
  declareLayout(metrics, readings);
  declareCoding(metrics, readings.state);
  declareEvents(metrics, readings);
}

/** @param superNodes as the leader sees them; undefined on the others */
export function declareGroup(metrics: Gauges, superNodes: () => readonly { readonly up: boolean }[] | undefined): void {
  metrics.gauge({
    name: "quorumfs_supernode_leader",
    help: "1 on the SuperNode that leads, 0 on the others. Only the leader reports the state of the cluster.",
    read: () => (superNodes() ? 1 : 0),
  });
  metrics.gauge({
    name: "quorumfs_supernode_peers_down",
    help: "SuperNodes that do not answer the leader.",
    read: () => superNodes()?.filter(({ up }) => !up).length,
  });
}

export function declareSites(metrics: Gauges, sites: { readonly status: readonly SiteBucketStatus[] }): void {
  metrics.gauge({
    name: "quorumfs_supernode_site_lag_seconds",
    help: "The longest lag among the buckets that are replicated to or from another site.",
    read: () => Math.max(0, ...sites.status.map(({ lagMs }) => lagMs / 1000)),
  });
  metrics.gauge({
    name: "quorumfs_supernode_site_buckets_failing",
    help: "Buckets whose replication to or from another site has a problem.",
    read: () => sites.status.filter(({ problem }) => problem !== "").length,
  });
}

export function declareGateways(metrics: Gauges, gateways: { readonly lackingKeys: number }): void {
  metrics.gauge({
    name: "quorumfs_supernode_gateways_lacking_keys",
    help: "Running gateways that lack a named key which objects need.",
    read: () => gateways.lackingKeys,
  });
}

export function declareSchedules(metrics: Gauges, scheduler: { readonly failing: readonly unknown[] }): void {
  metrics.gauge({
    name: "quorumfs_supernode_snapshot_schedules_failing",
    help: "Snapshot schedules whose last attempt failed.",
    read: () => scheduler.failing.length,
  });
}

export function declareAuthority(metrics: Gauges, expiresAtMs: number | undefined): void {
  metrics.gauge({
    name: "quorumfs_supernode_authority_expiry_time_seconds",
    help: "When the cluster's certificate authority ends, in seconds since 1970.",
    read: () => (expiresAtMs === undefined ? undefined : expiresAtMs / 1000),
  });
}

function declareNodes(metrics: Gauges, { state, heartbeats }: SuperNodeReadings): void {
  metrics.gauge({
    name: "quorumfs_supernode_nodes",
    help: "DataNodes in the cluster, by state: up, suspect, waiting, or down.",
    labels: ["state"],
    read: () => {
      const health = state.seenMembers.map(conditionOfNode);
      return (["up", "suspect", "waiting", "down"] as const).map((name) => {
        return { labels: { state: name }, value: health.filter((one) => one === name).length };
      });
    },
  });
  metrics.gauge({
    name: "quorumfs_supernode_nodes_by_role",
    help: "DataNodes in the cluster, by role: active, draining, leaving, or lost.",
    labels: ["role"],
    read: () =>
      roles.map((role) => {
        return { labels: { role }, value: state.members.filter((member) => member.role === role).length };
      }),
  });
  metrics.gauge({
    name: "quorumfs_supernode_heartbeats_total",
    help: "Heartbeats received.",
    type: "counter",
    read: () => heartbeats.received,
  });
  metrics.gauge({
    name: "quorumfs_supernode_buckets",
    help: "Buckets in the cluster.",
    read: () => state.buckets.length,
  });
}

function declareLayout(metrics: Gauges, { state, driver }: SuperNodeReadings): void {
  metrics.gauge({
    name: "quorumfs_supernode_layout_number",
    help: "Number of the newest layout; 0 while the cluster is forming.",
    read: () => state.layout?.number ?? 0,
  });
  metrics.gauge({
    name: "quorumfs_supernode_partitions",
    help: "Partitions, by state: settled, or moving between DataNodes.",
    labels: ["state"],
    read: () => {
      const partitions = assignmentsOf(state.layout);
      const moving = partitions.filter(isMoving).length;
      return [
        { labels: { state: "settled" }, value: partitions.length - moving },
        { labels: { state: "moving" }, value: moving },
      ];
    },
  });
  metrics.gauge({
    name: "quorumfs_supernode_partitions_under_replicated",
    help: "Partitions with a replica on a DataNode that is down or lost; replicas that are only behind do not count.",
    read: () => {
      const absent = state.members.filter(({ id, role }) => role === "lost" || state.healthOf(id) === "down");
      const ids = new Set<number>(absent.map(({ id }) => id));
      return assignmentsOf(state.layout).filter((partition) => membersOf(partition).some((id) => ids.has(id))).length;
    },
  });
  metrics.gauge({
    name: "quorumfs_supernode_partitions_unwritable",
    help: "Partitions in which files of some bucket cannot be written because too few replicas are up.",
    read: () =>
      Math.max(0, ...state.diagnosis.outages.map((outage) => (outage.kind === "quorum" ? outage.partitions : 0))),
  });
  metrics.gauge({
    name: "quorumfs_supernode_partitions_unreadable",
    help: "Partitions in which files of some bucket cannot be read because too few replicas or shards are up.",
    read: () =>
      Math.max(
        0,
        ...state.diagnosis.outages.map((outage) => (outage.kind === "quorum" ? outage.unreadable : outage.partitions)),
      ),
  });
  metrics.gauge({
    name: "quorumfs_supernode_layout_moves_remaining",
    help: "Partitions that the current layout change still has to move; 0 if there is none.",
    read: () => {
      const { change, layout, targets } = state;
      return change && layout && targets ? remainingIn(layout, targets) : 0;
    },
  });
  metrics.gauge({
    name: "quorumfs_supernode_layout_obstructed",
    help: "1 while a layout change is blocked; the layout.obstructed event says why.",
    read: () => (driver.isStuck ? 1 : 0),
  });
}

function declareEvents(metrics: Gauges, { events, watchers }: SuperNodeReadings): void {
  metrics.gauge({
    name: "quorumfs_supernode_events_total",
    help: "Events recorded, by kind.",
    type: "counter",
    labels: ["kind"],
    // Includes kinds that have not occurred yet, because `increase()` ignores the first value of a series.
    read: () => Object.keys(eventKinds).map((kind) => ({ labels: { kind }, value: events.counts.get(kind) ?? 0 })),
  });
  metrics.gauge({
    name: "quorumfs_supernode_events_left_out_total",
    help: "Events not recorded because one DataNode sent too many of the same kind.",
    type: "counter",
    read: () => events.leftOut,
  });
  metrics.gauge({
    name: "quorumfs_supernode_events",
    help: "Events in the log.",
    read: () => events.size,
  });
  metrics.gauge({
    name: "quorumfs_supernode_watchers",
    help: "Open streams of activity and events.",
    read: () => watchers.count,
  });
}

type Gauge = Parameters<Metrics["gauge"]>[0];

/** Gauges that have values only while this SuperNode leads. Each term declares them again, with its own sources. */
export class LeaderGauges implements Pick<Metrics, "gauge"> {
  readonly #metrics: Metrics;
  readonly #sources = new Map<string, Gauge["read"] | undefined>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  gauge(gauge: Gauge): void {
    const { name, read } = gauge;
    if (!this.#sources.has(name)) this.#metrics.gauge({ ...gauge, read: () => this.#sources.get(name)?.() });
    this.#sources.set(name, read);
  }

  clear(): void {
    for (const name of this.#sources.keys()) this.#sources.set(name, undefined);
  }
}

/** Wraps a disk, and reports the duration of each commit in seconds. */
export function meteredDisk(disk: Disk, clock: Pick<Clock, "nowMs">, onCommit: (seconds: number) => void): Disk {
  return {
    table: (name) => disk.table(name),
    commit: async (writes) => {
      const startedAtMs = clock.nowMs();
      await disk.commit(writes);
      onCommit((clock.nowMs() - startedAtMs) / 1000);
    },
    get commits() {
      return disk.commits;
    },
    space: () => disk.space(),
    close: () => disk.close(),
  };
}
