import { type Dashboard, type Panel, percentile, rate, type Unit } from "./dashboard.js";
import { processRow } from "./process-row.js";

const metric = (name: string): string => `quorumfs_supernode_${name}`;

function gauge(title: string, name: string, unit: Unit, legend: string): Panel {
  return { title, kind: "lines", unit, queries: [{ expr: metric(name), legend }] };
}

/** The SuperNode's members, layout and events. */
export const supernode: Dashboard = {
  id: "supernode",
  title: "SuperNode",
  variables: [],
  rows: [
    {
      title: "Members",
      panels: [
        gauge("DataNodes by state", "nodes", "short", "{{state}}"),
        gauge("DataNodes by role", "nodes_by_role", "short", "{{role}}"),
        {
          title: "Heartbeats",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: rate(metric("heartbeats_total")), legend: "beats" }],
        },
        {
          title: "Joins",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: `sum by (outcome) (increase(${metric("joins_total")}[$__rate_interval]))`, legend: "{{outcome}}" },
          ],
        },
        gauge("Buckets", "buckets", "short", "buckets"),
        gauge("Leader", "leader", "short", "{{instance}}"),
        gauge("SuperNodes down", "peers_down", "short", "down"),
        gauge("Store out of date", "outdated", "short", "outdated"),
      ],
    },
    {
      title: "Erasure coding",
      panels: [
        gauge("Shards", "shard_bytes", "bytes", "shards"),
        gauge("Not yet stored as asked", "coding_backlog_bytes", "bytes", "{{state}}"),
        gauge("Chunks that lack shards", "degraded_chunks", "short", "spare: {{spare}}"),
        gauge("Bytes that lack shards", "degraded_bytes", "bytes", "spare: {{spare}}"),
        gauge("Crowded schemes", "schemes_crowded", "short", "schemes"),
      ],
    },
    {
      title: "Layout",
      panels: [
        gauge("Lag of the second site", "site_lag_seconds", "s", "longest"),
        gauge("Replicated buckets with a problem", "site_buckets_failing", "short", "buckets"),
        gauge("Gateways that lack a named key", "gateways_lacking_keys", "short", "gateways"),
        gauge("Failing snapshot schedules", "snapshot_schedules_failing", "short", "buckets"),
        {
          title: "Time until the authority ends",
          quiet: true,
          kind: "lines",
          unit: "s",
          queries: [{ expr: `${metric("authority_expiry_time_seconds")} - time()`, legend: "left" }],
        },
        gauge("Partitions", "partitions", "short", "{{state}}"),
        {
          title: "Partitions missing replicas",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: metric("partitions_under_replicated"), legend: "missing a replica" },
            { expr: metric("partitions_unwritable"), legend: "cannot be written" },
            { expr: metric("partitions_unreadable"), legend: "cannot be read" },
          ],
        },
        {
          title: "Current layout change",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: metric("layout_moves_remaining"), legend: "partitions left" },
            { expr: metric("layout_obstructed"), legend: "blocked (1)" },
          ],
        },
        gauge("Layout number", "layout_number", "short", "layout"),
        {
          title: "Changes",
          kind: "lines",
          unit: "short",
          quiet: true,
          queries: [
            {
              expr: `sum by (outcome) (increase(${metric("layout_changes_total")}[$__rate_interval]))`,
              legend: "{{outcome}}",
            },
          ],
        },
      ],
    },
    {
      title: "Lifecycle",
      panels: (["passes", "actions"] as const).map((what) => ({
        title: what === "passes" ? "Passes" : "Removed, and left although due",
        kind: "lines",
        unit: "short",
        quiet: true,
        queries: [
          {
            expr: `sum by (outcome) (increase(${metric(`lifecycle_${what}_total`)}[$__rate_interval]))`,
            legend: "{{outcome}}",
          },
        ],
      })),
    },
    {
      title: "Events and queries",
      panels: [
        {
          title: "Events",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: `sum by (kind) (increase(${metric("events_total")}[$__rate_interval]))`, legend: "{{kind}}" },
          ],
        },
        {
          title: "Events in the log, and events dropped",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: metric("events"), legend: "kept" },
            { expr: metric("events_left_out_total"), legend: "dropped" },
          ],
        },
        gauge("Open streams of activity and events", "watchers", "short", "streams"),
        {
          title: "State queries",
          kind: "lines",
          unit: "s",
          quiet: true,
          queries: [
            { expr: percentile(0.99, metric("state_query_seconds"), { by: "outcome" }), legend: "{{outcome}} p99" },
          ],
        },
        {
          title: "Files returned by state queries",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: rate(metric("state_query_files_total")), legend: "files" }],
        },
        {
          title: "Durable changes",
          kind: "lines",
          unit: "s",
          queries: [0.5, 0.99].map((share) => ({
            expr: percentile(share, metric("commit_seconds")),
            legend: `p${share * 100}`,
          })),
        },
      ],
    },
    processRow('process="supernode"', "{{instance}}"),
  ],
};
