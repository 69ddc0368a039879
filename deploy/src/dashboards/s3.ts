import { type Dashboard, percentile, rate } from "./dashboard.js";
import { processRow } from "./process-row.js";

const metric = (name: string): string => `quorumfs_s3_${name}`;
const total = (name: string, by: string): string => `sum by (${by}) (${rate(metric(name))})`;

/** S3 traffic, and the load of the gateways. */
export const s3: Dashboard = {
  id: "s3",
  title: "S3",
  variables: [],
  rows: [
    {
      title: "Clients",
      panels: [
        {
          title: "Requests",
          kind: "stacked",
          unit: "ops",
          queries: [{ expr: total("requests_total", "operation"), legend: "{{operation}}" }],
        },
        {
          title: "Status",
          description: "gone: the client left before it had the whole answer.",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: total("requests_total", "status"), legend: "{{status}}" }],
        },
        {
          title: "Errors",
          description: "By S3 error code. SlowDown: refused because of overload; clients retry.",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: total("errors_total", "code"), legend: "{{code}}" }],
        },
        {
          title: "Gateways that can serve",
          description: "As their health checks find.",
          kind: "lines",
          unit: "short",
          queries: [{ expr: `sum by (requests) (${metric("can_serve")})`, legend: "{{requests}}" }],
        },
        {
          title: "Time to the first byte",
          description: "For an upload, this includes receiving its body.",
          kind: "lines",
          unit: "s",
          queries: [0.5, 0.99].map((share) => ({
            expr: percentile(share, metric("first_byte_seconds"), { by: "operation" }),
            legend: `{{operation}} p${share * 100}`,
          })),
        },
        {
          title: "Time to the last byte",
          description: "Depends on the client's connection.",
          kind: "lines",
          unit: "s",
          queries: [
            { expr: percentile(0.99, metric("request_seconds"), { by: "operation" }), legend: "{{operation}} p99" },
          ],
        },
        {
          title: "Traffic",
          kind: "lines",
          unit: "Bps",
          queries: [
            { expr: `sum(${rate(metric("received_bytes_total"))})`, legend: "received" },
            { expr: `sum(${rate(metric("sent_bytes_total"))})`, legend: "sent" },
          ],
        },
      ],
    },
    {
      title: "Gateways",
      panels: [
        {
          title: "Requests by gateway",
          kind: "stacked",
          unit: "ops",
          queries: [{ expr: total("requests_total", "instance"), legend: "{{instance}}" }],
        },
        {
          title: "Requests in progress",
          kind: "lines",
          unit: "short",
          queries: [
            { expr: `sum by (instance) (${metric("requests_in_progress")})`, legend: "{{instance}}" },
            {
              expr: `sum by (instance, direction) (${metric("bodies_in_progress")})`,
              legend: "{{instance}} content {{direction}}",
            },
          ],
        },
        {
          title: "Connections",
          kind: "lines",
          unit: "short",
          queries: [{ expr: `sum by (instance) (${metric("connections")})`, legend: "{{instance}}" }],
        },
        {
          title: "Connections refused",
          description: "Refused because too many connections were open.",
          kind: "lines",
          unit: "ops",
          queries: [{ expr: total("connections_refused_total", "instance"), legend: "{{instance}}" }],
        },
        {
          title: "Threads",
          description: "A gateway adds threads while it is busy, as far as its cores and memory allow.",
          kind: "lines",
          unit: "short",
          queries: [{ expr: `sum by (instance) (${metric("threads")})`, legend: "{{instance}}" }],
        },
        {
          title: "Following the SuperNode",
          description: "0: the gateway does not hear of new, disabled or deleted access keys.",
          kind: "lines",
          unit: "short",
          queries: [{ expr: `min by (instance) (${metric("follows_supernode")})`, legend: "{{instance}}" }],
        },
        {
          title: "Age of the access keys",
          description: "Time since the SuperNode last confirmed them; 0 while the gateway follows it.",
          kind: "lines",
          unit: "s",
          queries: [{ expr: `max by (instance) (${metric("access_keys_age_seconds")})`, legend: "{{instance}}" }],
        },
      ],
    },
    processRow('process="s3-gateway"', "{{instance}} {{worker}}"),
  ],
};
