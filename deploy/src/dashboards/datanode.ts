import { type Dashboard, mean, type Panel, percentile, rate, type Unit } from "./dashboard.js";
import { processRow } from "./process-row.js";

const chosen = 'node=~"$node"';
const at = `{${chosen}}`;
const metric = (name: string): string => `quorumfs_datanode_${name}`;
const rateBy = (name: string, by: string): string => `sum by (${by}) (${rate(metric(name) + at)})`;

/** A panel for a gauge, by node. @param labels the gauge's own labels */
function gauge(title: string, name: string, unit: Unit, labels: readonly string[] = []): Panel {
  const legend = ["node {{node}}", ...labels.map((label) => `{{${label}}}`)].join(" ");
  return { title, kind: "lines", unit, queries: [{ expr: metric(name) + at, legend }] };
}

/** A panel for the rate of a counter, by node. */
function counter(title: string, name: string, unit: Unit, labels: readonly string[] = []): Panel {
  const legend = ["node {{node}}", ...labels.map((label) => `{{${label}}}`)].join(" ");
  return { title, kind: "lines", unit, queries: [{ expr: rateBy(name, ["node", ...labels].join(", ")), legend }] };
}

/** What a DataNode does and where its time goes, from clients down to the disk. */
export const datanode: Dashboard = {
  id: "datanode",
  title: "DataNodes",
  variables: [{ name: "node", series: 'up{process="datanode"}' }],
  rows: [
    {
      title: "Clients",
      panels: [
        counter("Operations", "operations_total", "ops", ["kind", "outcome"]),
        {
          title: "Latency",
          kind: "lines",
          unit: "s",
          queries: [
            {
              expr: percentile(0.99, metric("operation_seconds"), { by: "node, kind", where: at }),
              legend: "node {{node}} {{kind}} p99",
            },
          ],
        },
        {
          title: "Latency distribution",
          kind: "heatmap",
          unit: "s",
          queries: [{ expr: `sum by (le) (${rate(`${metric("operation_seconds_bucket")}${at}`)})`, legend: "{{le}}" }],
        },
        {
          title: "Operations in progress, and the limit",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: metric("admission_in_flight") + at, legend: "node {{node}} {{kind}}" },
            { expr: metric("admission_limit") + at, legend: "node {{node}} {{kind}}, limit" },
          ],
        },
        counter("Refused", "admission_refused_total", "ops", ["kind"]),
        {
          title: "Content in progress, and whether background work is slowed down",
          kind: "lines",
          unit: "bytes",
          queries: [
            { expr: metric("admission_content_bytes") + at, legend: "node {{node}} content" },
            { expr: metric("busy") + at, legend: "node {{node}} busy (1)" },
          ],
        },
        counter("Content of small files", "content_bytes_total", "Bps", ["direction"]),
        counter("Chunks moved", "chunks_moved_total", "ops", ["by", "direction"]),
        counter("Bytes of chunks moved", "chunk_bytes_moved_total", "Bps", ["by", "direction"]),
      ],
    },
    {
      title: "Votes",
      panels: [
        {
          title: "Round trips per operation",
          description:
            "1: normal for reads, and for writes by the node that wrote last. 2: normal for other writes. More: other writers interfered.",
          kind: "lines",
          unit: "short",
          queries: [
            {
              expr: mean(metric("vote_rounds"), { by: "node, operation", where: at }),
              legend: "node {{node}} {{operation}}",
            },
          ],
        },
        {
          title: "Share of operations with more than two round trips",
          kind: "lines",
          unit: "percentunit",
          queries: [
            {
              // Prometheus 3 stores the bound as "2.0".
              expr:
                `1 - sum by (operation) (${rate(`${metric("vote_rounds_bucket")}{${chosen}, le=~"2|2[.]0"}`)})` +
                ` / sum by (operation) (${rate(`${metric("vote_rounds_count")}${at}`)})`,
              legend: "{{operation}}",
            },
          ],
        },
        {
          title: "Votes requested",
          kind: "stacked",
          unit: "ops",
          queries: [{ expr: rateBy("votes_asked_total", "operation"), legend: "{{operation}}" }],
        },
        {
          title: "Replica answers",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: rateBy("votes_answered_total", "answer"), legend: "{{answer}}" }],
        },
        {
          title: "Rounds that wrote a value",
          description: "A read counts here if it found an unfinished write and completed it.",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: rateBy("vote_proposals_total", "operation"), legend: "{{operation}}" }],
        },
        {
          title: "Delays",
          kind: "lines",
          unit: "ops",
          queries: [
            { expr: rateBy("vote_hedges_total", "operation"), legend: "{{operation}}: slow replica" },
            { expr: rateBy("vote_backoffs_total", "operation"), legend: "{{operation}}: another coordinator" },
            { expr: rateBy("operations_contended_total", "operation"), legend: "{{operation}}: gave up" },
            { expr: rateBy("operations_restarted_total", "operation"), legend: "{{operation}}: a newer layout" },
          ],
        },
      ],
    },
    {
      title: "Connections to other nodes",
      panels: [
        {
          title: "Messages per frame",
          kind: "lines",
          unit: "short",
          queries: [
            {
              expr: mean(metric("lane_frame_messages"), { by: "node, lane", where: at }),
              legend: "node {{node}} {{lane}}",
            },
          ],
        },
        gauge("Connection is up", "peer_up", "short", ["peer"]),
        gauge("Vote latency of other nodes (p95)", "peer_vote_p95_seconds", "s", ["peer"]),
        gauge("Requests in progress", "peer_in_flight", "short", ["peer"]),
        gauge("Messages waiting", "peer_queued", "short", ["peer"]),
      ],
    },
    {
      title: "Store",
      panels: [
        {
          title: "Commits (fsync)",
          kind: "lines",
          unit: "s",
          queries: [0.5, 0.99].map((share) => ({
            expr: percentile(share, metric("commit_seconds"), { by: "node", where: at }),
            legend: `node {{node}} p${share * 100}`,
          })),
        },
        {
          title: "Writes per commit",
          kind: "lines",
          unit: "short",
          queries: [{ expr: mean(metric("commit_group_writes"), { by: "node", where: at }), legend: "node {{node}}" }],
        },
        counter("Journal", "commit_bytes_total", "Bps"),
        counter("Reads of records from the disk", "store_reads_total", "ops", ["what"]),
        gauge("Records", "records", "short"),
        gauge("Chunks", "chunks", "short"),
        gauge("Bytes in chunks", "chunk_bytes", "bytes", ["what"]),
        gauge("Disk hangs or fails", "disk_fault", "short"),
        {
          title: "Disk space",
          kind: "lines",
          unit: "bytes",
          queries: [
            { expr: metric("volume_free_bytes") + at, legend: "node {{node}} free" },
            { expr: metric("reserved_for_copies_bytes") + at, legend: "node {{node}} reserved for copies" },
            { expr: metric("overbooked_bytes") + at, legend: "node {{node}} overbooked" },
            { expr: metric("volume_size_bytes") + at, legend: "node {{node}} total" },
          ],
        },
        {
          title: "Space for records and small files",
          kind: "lines",
          unit: "bytes",
          queries: [
            { expr: metric("metadata_volume_free_bytes") + at, legend: "node {{node}} free" },
            { expr: metric("store_reusable_bytes") + at, legend: "node {{node}} free inside the store" },
            { expr: metric("metadata_volume_size_bytes") + at, legend: "node {{node}} total" },
          ],
        },
        gauge("Full", "full", "short"),
        counter("Refused for lack of space", "full_refusals_total", "ops"),
        {
          title: "Chunks being received",
          kind: "lines",
          unit: "bytes",
          queries: [
            { expr: metric("chunk_intake_bytes") + at, legend: "node {{node}}" },
            { expr: metric("chunk_intakes_waiting") + at, legend: "node {{node}} waiting (count)" },
          ],
        },
      ],
    },
    {
      title: "Repair and scrub",
      panels: [
        gauge("Damage found since the store was created", "damage_found_total", "short", ["what"]),
        gauge("Damage repaired", "damage_repaired_total", "short", ["what"]),
        gauge("In quarantine", "quarantined", "short", ["what"]),
        gauge("Size of the quarantine", "quarantined_bytes", "bytes"),
        gauge("Waiting for repair", "repairs_waiting", "short", ["what"]),
        {
          title: "Scrub",
          kind: "lines",
          unit: "percentunit",
          queries: [
            {
              expr: `${metric("scrub_read_bytes")}${at} / ${metric("scrub_pass_bytes")}${at}`,
              legend: "node {{node}} progress",
            },
            { expr: `${metric("scrub_state")}{${chosen}, state="running"}`, legend: "node {{node}} running (1)" },
          ],
        },
        {
          title: "Last complete pass",
          kind: "number",
          unit: "dateTimeFromNow",
          quiet: true,
          queries: [{ expr: `${metric("scrub_completed_timestamp_seconds")}${at} * 1000`, legend: "node {{node}}" }],
        },
        counter("Tombstones collected", "tombstones_collected_total", "ops"),
      ],
    },
    {
      title: "Time",
      panels: [
        gauge("Clock ahead of the cluster", "clock_ahead_seconds", "s"),
        gauge("Expiry paused", "expiry_paused", "short"),
      ],
    },
    {
      title: "Sync and takeover",
      panels: [
        gauge("In sync", "in_sync", "short"),
        {
          title: "Last in sync",
          kind: "number",
          unit: "dateTimeFromNow",
          queries: [{ expr: `${metric("in_sync_timestamp_seconds")}${at} * 1000`, legend: "node {{node}}" }],
        },
        gauge("Records behind", "behind_records", "short"),
        gauge("Bytes behind", "behind_bytes", "bytes"),
        gauge("Chunks behind", "behind_chunks", "short"),
        counter("Records fetched to catch up", "catch_up_records_total", "ops", ["outcome"]),
        {
          title: "Partitions",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: metric("partitions") + at, legend: "node {{node}} {{what}}" },
            { expr: metric("joining_partitions") + at, legend: "node {{node}} still arriving" },
            { expr: metric("leaving_partitions") + at, legend: "node {{node}} still leaving" },
          ],
        },
        counter("Records taken over", "joined_records_total", "ops"),
        counter("Bytes taken over", "joined_bytes_total", "Bps"),
      ],
    },
    {
      title: "Audit log and encryption",
      panels: [
        counter("Audit entries", "audit_entries_total", "ops"),
        counter("Audit bytes", "audit_bytes_total", "Bps"),
        {
          title: "Audit log not written",
          kind: "lines",
          unit: "short",
          quiet: true,
          queries: [
            { expr: `increase(${metric("audit_failures_total")}${at}[$__rate_interval])`, legend: "node {{node}}" },
          ],
        },
        {
          title: "Encrypted",
          kind: "lines",
          unit: "percentunit",
          quiet: true,
          queries: [{ expr: metric("encrypted_ratio") + at, legend: "node {{node}} {{what}}" }],
        },
      ],
    },
    {
      title: "In the cluster",
      panels: [
        {
          title: "Node",
          kind: "table",
          unit: "short",
          width: 16,
          queries: [{ expr: metric("node_info") + at, legend: "" }],
        },
        gauge("Layout", "layout_number", "short"),
        {
          title: "Events",
          kind: "lines",
          unit: "short",
          quiet: true,
          queries: [
            { expr: `sum by (kind) (increase(${metric("events_total")}${at}[$__rate_interval]))`, legend: "{{kind}}" },
          ],
        },
        gauge("Events not sent to the SuperNode yet", "events_undelivered", "short"),
      ],
    },
    processRow(`process="datanode", ${chosen}`, "node {{node}}"),
  ],
};
