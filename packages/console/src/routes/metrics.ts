import { answerScrape } from "@quorumfs/service/http";
import { type Metrics, metricsText } from "@quorumfs/service/metrics";
import type { Connection } from "../connection.js";
import type { RequestContext } from "./route.js";

/** One group of targets of Prometheus. @see https://prometheus.io/docs/prometheus/latest/http_sd/ */
interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export interface MetricsHandlersOptions {
  readonly registries: () => readonly Metrics[];
  /** The SuperNode's own connection, because a scraper has no login. */
  readonly connection: Connection;
}

/** Routes for Prometheus. They name no bucket, so they need no login. */
export function metricsHandlers({ registries, connection }: MetricsHandlersOptions) {
  return {
    metrics: async ({ request, response }: RequestContext): Promise<void> =>
      answerScrape(request, response, { page: await metricsText(registries()) }),
    /** This SuperNode, and every DataNode that serves metrics. */
    targets: async ({ request, signal }: RequestContext): Promise<readonly TargetGroup[]> => {
      const nodes = await (await connection.client()).nodes({ signal });
      const nodeTargets = nodes
        .filter(({ metricsAddress }) => metricsAddress !== undefined)
        .map(({ id, zone, metricsAddress = "" }) => ({
          targets: [metricsAddress],
          labels: { process: "datanode", node: String(id), zone },
        }));
      // Use the host name by which Prometheus reached us.
      return [{ targets: [request.headers.host ?? ""], labels: { process: "supernode" } }, ...nodeTargets];
    },
  };
}
