/** The Prometheus metrics of `quorumfs replicate`. */
import type { ReplicationStatus } from "@quorumfs/connectors";
import { silentLog } from "@quorumfs/core";
import { type HttpServing, metricsRoute, parsePortOrOff, serveHttp } from "@quorumfs/service/http";
import { Metrics } from "@quorumfs/service/metrics";

const series = [
  ["lag_seconds", "lagSeconds", "The target has every change that is older than this."],
  ["pending_files", "pending", "Files that are known to need work."],
  ["failing_files", "failing", "Pending files whose last attempt failed."],
  ["kept_files", "kept", "Copies that differ from the source for no known reason, and were left alone."],
  ["copied_files_total", "copied", "Files that were written to the target."],
  ["copied_bytes_total", "bytes", "Size of the files that were written to the target."],
  ["deleted_files_total", "deleted", "Files that were deleted from the target."],
] as const;

/** @param address.port a number, or `off` */
export async function serveMetrics(
  address: { readonly host: string; readonly port: string },
  status: () => ReplicationStatus,
): Promise<HttpServing | undefined> {
  const port = parsePortOrOff("--metrics-port", address.port);
  if (port === undefined) return undefined;
  const metrics = new Metrics();
  for (const [name, field, help] of series) {
    metrics.gauge({
      name: `quorumfs_replicate_${name}`,
      help,
      type: name.endsWith("_total") ? "counter" : "gauge",
      read: () => status()[field],
    });
  }
  return serveHttp({ host: address.host, port, routes: { "/metrics": metricsRoute(() => [metrics]) }, log: silentLog });
}
