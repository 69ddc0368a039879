import type { QuorumFs } from "@quorumfs/client";
import { addressOf, splitAddress } from "@quorumfs/core";
import { answerScrape, type ScraperCheck } from "@quorumfs/service/http";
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
  readonly check: ScraperCheck | undefined;
  /** The SuperNode's own connection, because a scraper has no login. */
  readonly connection: Connection;
  /** As in `ConsoleOptions`. */
  readonly superNodePort: number | undefined;
}

/** Routes for Prometheus. They need no login; `answerScrape` decides who sees the buckets' names. */
export function metricsHandlers({ registries, check, connection, superNodePort }: MetricsHandlersOptions) {
  const superNodeTargets = async (fs: QuorumFs, { request, signal }: RequestContext): Promise<readonly string[]> => {
    // The host name by which Prometheus has reached us.
    const onlyThis = [request.headers.host ?? ""];
    if (superNodePort === undefined) return onlyThis;
    const all = (await fs.superNodes.list({ signal })).map(({ address }) => splitAddress(address));
    // Consoles on one machine take whichever ports are free.
    if (all.length < 2 || new Set(all.map(({ host }) => host)).size < all.length) return onlyThis;
    // The cluster does not store the consoles' ports, but its machines are started alike. All of them give the same
    // list, so a Prometheus that asks several scrapes each SuperNode once.
    const offset = (request.socket.localPort ?? superNodePort) - superNodePort;
    return all.map(({ host, port }) => addressOf(host, port + offset));
  };
  return {
    metrics: async ({ request, response }: RequestContext): Promise<void> =>
      answerScrape(request, response, { page: await metricsText(registries()), check }),
    /** The SuperNodes, and every DataNode that serves metrics. */
    targets: async (context: RequestContext): Promise<readonly TargetGroup[]> => {
      const fs = await connection.client();
      const [nodes, superNodes] = await Promise.all([
        fs.nodes({ signal: context.signal }),
        superNodeTargets(fs, context),
      ]);
      const nodeTargets = nodes
        .filter(({ metricsAddress }) => metricsAddress !== undefined)
        .map(({ id, zone, metricsAddress = "" }) => ({
          targets: [metricsAddress],
          labels: { process: "datanode", node: String(id), zone },
        }));
      return [{ targets: superNodes, labels: { process: "supernode" } }, ...nodeTargets];
    },
  };
}
