/**
 * Capacity, health and requests under MinIO's names, for dashboards and alerts that were written for it. Those names
 * break the rules of our own registry, so the page is written here. A figure that is not known is left out.
 */
import type { ClusterStatus, NodeInfo, QuorumFs } from "@quorumfs/client";
import { type Clock, isInternalBucket } from "@quorumfs/core";
import { SharedCheck } from "@quorumfs/service/http";
import type { Health } from "../health.js";
import { type GatewayReadings, totalInProgress } from "../metrics.js";
import type { GatewayInstruments, OperationTotals } from "../request-counts.js";
import { machineOf, type Totals, totalsOf } from "./cluster.js";
import type { MetricsScope } from "./metrics-request.js";

export interface MetricsSources {
  readonly fs: QuorumFs;
  readonly health: Pick<Health, "check">;
  readonly instruments: GatewayInstruments;
  readonly readings: () => GatewayReadings | undefined;
  readonly clock: Clock;
  /** This gateway's HOST:PORT. */
  readonly server: string;
}

type Series = readonly [labels: Readonly<Record<string, string>>, value: number];
type Family = readonly [name: string, type: "gauge" | "counter", help: string, series: number | undefined | Series[]];

/** Well below the 10 s after which Prometheus gives up. */
const statusTimeoutMs = 3000;
/** Counting objects is work for the cluster, and scrapes may come from anybody. */
const countEveryMs = 60_000;

/** Where MinIO's name is not ours in lower case. */
const apiNames: Readonly<Record<string, string>> = {
  ListObjects: "listobjectsv1",
  CreateBucket: "putbucket",
  DeleteObjects: "deletemultipleobjects",
  CreateMultipartUpload: "newmultipartupload",
  UploadPart: "putobjectpart",
  UploadPartCopy: "copyobjectpart",
  ListParts: "listobjectparts",
};
const notOfS3 = new Set(["Health", "Metrics", "Admin", "Preflight", "ConsoleRedirect"]);

export class MetricsPage {
  readonly #sources: MetricsSources;
  readonly #status: SharedCheck<ClusterStatus | undefined>;
  #totals: Totals | undefined;
  #countedAtMs = -Infinity;

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    const ask = () => sources.fs.status({ timeoutMs: statusTimeoutMs }).catch(() => undefined);
    this.#status = new SharedCheck(ask, sources.clock);
  }

  async text(scope: MetricsScope): Promise<string> {
    const families = [...(scope === "cluster" ? await this.#ofCluster() : []), ...this.#ofGateway()];
    const common = { server: this.#sources.server };
    return families.map((family) => familyText(family, common)).join("");
  }

  async #ofCluster(): Promise<Family[]> {
    const [status, { writes }] = await Promise.all([this.#status.verdict(), this.#sources.health.check()]);
    const health: Family = ["cluster_health_status", "gauge", "1 if reads and writes are served.", writes ? 0 : 1];
    if (!status) return [health];
    const buckets = status.buckets.map(({ name }) => name).filter((name) => !isInternalBucket(name));
    this.#countIfDue(buckets);
    const totals = this.#totals;
    return [
      health,
      ...nodeFamilies(status),
      ["cluster_bucket_total", "gauge", "Buckets.", buckets.length],
      ["cluster_usage_object_total", "gauge", "Objects.", totals?.objects.count],
      ["cluster_usage_version_total", "gauge", "Current and older versions.", totals?.versions.count],
      ["cluster_usage_total_bytes", "gauge", "Size of all versions.", totals?.usage.size],
    ];
  }

  /** A count may take longer than a scrape, so its result is for the next ones. */
  #countIfDue(buckets: readonly string[]): void {
    const { fs, clock } = this.#sources;
    if (clock.nowMs() - this.#countedAtMs < countEveryMs) return;
    this.#countedAtMs = Infinity;
    void totalsOf(fs, buckets).then((totals) => {
      this.#totals = totals;
      this.#countedAtMs = clock.nowMs();
    });
  }

  #ofGateway(): Family[] {
    const { instruments, readings } = this.#sources;
    const operations = instruments.totals().filter(({ operation }) => !notOfS3.has(operation));
    const apiOf = ({ operation }: OperationTotals) => apiNames[operation] ?? operation.toLowerCase();
    const counted = (...outcomes: (keyof OperationTotals["counts"])[]) =>
      operations.map((one): Series => [{ api: apiOf(one) }, sum(outcomes.map((outcome) => one.counts[outcome] ?? 0))]);
    const firstBytes = operations.flatMap((one) =>
      one.firstBytes.map(([le, n]): Series => [{ api: apiOf(one), le }, n]),
    );
    const traffic = readings();
    return [
      ["s3_requests_total", "counter", "Requests.", counted("gone", "2xx", "3xx", "4xx", "5xx")],
      ["s3_requests_errors_total", "counter", "Requests that have failed.", counted("4xx", "5xx")],
      ["s3_requests_4xx_errors_total", "counter", "Requests answered with 4xx.", counted("4xx")],
      ["s3_requests_5xx_errors_total", "counter", "Requests answered with 5xx.", counted("5xx")],
      ["s3_requests_canceled_total", "counter", "Requests whose client left before the end.", counted("gone")],
      // The scrape itself is one of them.
      [
        "s3_requests_inflight_total",
        "gauge",
        "Requests being served.",
        Math.max(0, totalInProgress("requests", instruments.inProgress, traffic) - 1),
      ],
      ["s3_requests_ttfb_seconds_distribution", "gauge", "Requests by the time to their first byte.", firstBytes],
      ["s3_traffic_received_bytes", "counter", "Bytes received from clients.", traffic?.bytesReceived],
      ["s3_traffic_sent_bytes", "counter", "Bytes sent to clients.", traffic?.bytesSent],
    ];
  }
}

/** As in `mc admin info`, a machine is a node, and a DataNode one of its drives. */
function nodeFamilies({ nodes, replicas }: ClusterStatus): Family[] {
  const drives = nodes.filter(({ role }) => role !== "lost");
  const online = drives.filter(({ state }) => state !== "down");
  const machines = (some: readonly NodeInfo[]) => new Set(some.map(machineOf)).size;
  const free = sum(online.map(({ load }) => load?.diskFreeBytes ?? 0));
  const total = free + sum(online.map(({ load }) => load?.diskUsedBytes ?? 0));
  const usable = (bytes: number) => Math.floor(bytes / replicas);
  return [
    ["cluster_capacity_raw_total_bytes", "gauge", "Space of the DataNodes that are up.", total],
    ["cluster_capacity_raw_free_bytes", "gauge", "Free space of the DataNodes that are up.", free],
    ["cluster_capacity_usable_total_bytes", "gauge", "Space, divided by the number of copies.", usable(total)],
    ["cluster_capacity_usable_free_bytes", "gauge", "Free space, divided by the number of copies.", usable(free)],
    ["cluster_drive_total", "gauge", "DataNodes.", drives.length],
    ["cluster_drive_online_total", "gauge", "DataNodes that are up.", online.length],
    ["cluster_drive_offline_total", "gauge", "DataNodes that are down.", drives.length - online.length],
    ["cluster_nodes_online_total", "gauge", "Machines with a DataNode that is up.", machines(online)],
    ["cluster_nodes_offline_total", "gauge", "Machines without one.", machines(drives) - machines(online)],
  ];
}

function familyText([shortName, type, help, series]: Family, common: Series[0]): string {
  if (series === undefined) return "";
  const name = `minio_${shortName}`;
  const all: Series[] = typeof series === "number" ? [[{}, series]] : series;
  const lines = all.map(([labels, value]) => {
    const pairs = Object.entries({ ...labels, ...common }).map(([label, text]) => `${label}=${JSON.stringify(text)}`);
    return `${name}{${pairs.join(",")}} ${value}\n`;
  });
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
