import type { Log } from "@quorumfs/core";
import type { CertificateKeeper } from "@quorumfs/security";
import {
  allowsPlaintextDefault,
  healthRoute,
  type HttpServing,
  metricsRoute,
  type ScraperCheck,
  serveHttp,
} from "@quorumfs/service/http";
import { Metrics, processMetrics } from "@quorumfs/service/metrics";
import type { MetricsSettings } from "./metrics-settings.js";

/** The metrics endpoint of the process. It outlives restarts of the node. */
export interface MetricsPage {
  /** Undefined if metrics are off. */
  readonly serving: HttpServing | undefined;
  status: "starting" | "serving" | "closing";
  /** Metrics of the current run. Counters reset with each run. */
  run: Metrics;
  /** Whether other machines have to use TLS, if the node has a certificate. */
  requiresTls: () => boolean;
  /** Undefined until the node has started. */
  checkScraper?: ScraperCheck;
}

interface MetricsPageOptions {
  readonly certificate: CertificateKeeper | undefined;
  readonly version: string;
  readonly log: Log;
}

/** Opened before the node starts, so that a slow start can be observed. */
export async function openMetricsPage(
  settings: MetricsSettings | undefined,
  { certificate, version, log }: MetricsPageOptions,
): Promise<MetricsPage> {
  const initialState = { status: "starting", run: new Metrics(), requiresTls: () => true } as const;
  if (!settings) return { ...initialState, serving: undefined };
  const ownMetrics = new Metrics({ log });
  processMetrics(ownMetrics, { process: "quorumfs-datanode", version });
  const { host, port, anyPortDoes } = settings;
  const serving = await serveHttp({
    host,
    port,
    whenTaken: anyPortDoes ? "any" : "fail",
    routes: {
      "/metrics": metricsRoute(
        () => [ownMetrics, page.run],
        (scraper) => page.checkScraper?.(scraper) ?? "unchecked",
      ),
      "/healthz": healthRoute(() => page.status),
    },
    tls: certificate,
    allowsPlaintext: (request) => allowsPlaintextDefault(request) || !page.requiresTls(),
    log,
  });
  const page: MetricsPage = { ...initialState, serving };
  log.info("metrics.serving", { url: `${serving.url}/metrics` });
  return page;
}
