/** Assembles a gateway from a cluster connection, the access keys and an HTTP server. */
import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import { addressOf, type Clock, type Log, parseIpRange, type Random, type TlsSource } from "@quorumfs/core";
import type { QuorumFs } from "@quorumfs/client";
import { AcceptedKeys, KeyRecord } from "@quorumfs/client/keys";
import type { PrivateFile } from "@quorumfs/platform";
import { openKeyService, RefusalAudit, TokenVerifier } from "@quorumfs/security";
import { Metrics } from "@quorumfs/service/metrics";
import type { MetricsPage } from "./admin/metrics-page.js";
import type { MetricsScope } from "./admin/metrics-request.js";
import type { Credentials } from "./auth/identity.js";
import { refusalLogOf } from "./auth/refusal-log.js";
import { BucketNames } from "./buckets/bucket-names.js";
import { SettingsCache } from "./buckets/settings-cache.js";
import type { S3GatewayConfig } from "./config.js";
import { KeyWatch } from "./encryption/key-watch.js";
import { Health } from "./health.js";
import { openS3Server, type S3Server } from "./http/adapters/s3-server.js";
import { gatewayMetrics, type GatewayReadings } from "./metrics.js";
import { UploadRecords } from "./multipart/upload-records.js";
import { UploadUpkeep } from "./multipart/upload-upkeep.js";
import { withS3Errors } from "./named-keys.js";
import { FailureLog } from "./operations/failure-log.js";
import { FanOuts } from "./operations/fan-outs.js";
import { RequestHandler } from "./operations/request-handler.js";
import { gatewayIdentity, Reports } from "./reports.js";
import { SiteHosts } from "./website/site-hosts.js";

export interface S3GatewayOptions {
  readonly config: S3GatewayConfig;
  /** Owned by the caller, which closes it after the gateway. */
  readonly fs: QuorumFs;
  /** The access keys. `unconfirmedMs` says for how long they may have been stale. */
  readonly credentials: Credentials & { readonly unconfirmedMs?: number };
  /** Persists the bucket settings, so that the gateway can start while the SuperNode is down. */
  readonly settingsFile?: PrivateFile;
  /** Persists the public keys of the issuers that roles trust, so that their tokens work while they are down. */
  readonly issuerKeysFile?: PrivateFile;
  /** If set, the gateway also serves HTTPS. */
  readonly tls?: TlsSource | undefined;
  /** Additional host names in this gateway's certificate. */
  readonly tlsNames?: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The registry for the gateway's metrics. By default they are not exposed. */
  readonly metrics?: Metrics;
}

/** A running gateway. */
export interface S3Gateway {
  /** The address as `host:port`, with the port that was actually bound. */
  readonly address: string;
  /** Gives requests in progress a few seconds to finish. Idempotent. */
  close(): Promise<void>;
}

/** @throws QuorumError `unavailable` if the port is taken */
export async function startS3Gateway(options: S3GatewayOptions): Promise<S3Gateway> {
  const { config, fs, credentials, tls, clock, random, log, metrics = new Metrics() } = options;
  const { host, port, websitePort, region, encryptsByDefault } = config;
  const buckets = new BucketNames(fs, clock);
  const fanOuts = new FanOuts();
  const uploads = new UploadRecords(fs, fanOuts);
  const honorsAcls = config.publicAcls === "honor";
  const settings = new SettingsCache({ fs, honorsAcls, file: options.settingsFile, clock, log });
  const parts = { fs, buckets, settings, uploads, fanOuts, clock, random, log };
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const record = new KeyRecord({ cluster: fs, clock, call: { signal: closing.signal } });
  const service = config.kms && (await openKeyService(config.kms, parts));
  const accepted = service && new AcceptedKeys(service, record);
  const kms = accepted && withS3Errors(accepted);
  const context = { ...parts, kms, encryptsByDefault, region, refusalReasons: new FailureLog(parts) };
  // Replaced below, once the server that they come from is listening.
  let readings: () => GatewayReadings | undefined = () => undefined;
  const instruments = gatewayMetrics(metrics, () => readings());
  if (clock.pace) clock.pace.mayRest = () => instruments.inProgress.requests === 0 && fs.layout.hasSingleNode();
  const refusals = new RefusalAudit({
    send: (entries, call) => fs.audit.recordRefusals(entries, call),
    isAudited: (bucket) => buckets.isAudited(bucket),
    clock,
    log,
  });
  const health = new Health(parts);
  const keyWatch = new KeyWatch({ record, service, accepted, clock, log });
  const reports = new Reports({ ...parts, health, kms: service, keyWatch });
  let page: Promise<MetricsPage> | undefined;
  const metricsPage = async (scope: MetricsScope): Promise<string> => {
    const sources = { fs, health, instruments, readings, clock, server: identity.address };
    page ??= import("./admin/metrics-page.js").then(({ MetricsPage }) => new MetricsPage(sources));
    return (await page).text(scope);
  };
  const proxies = (config.trustedProxies ?? []).flatMap((range) => parseIpRange(range) ?? []);
  const handler = new RequestHandler({
    context,
    proxies,
    refusals: refusalLogOf(refusals, new FailureLog(context), proxies),
    reports,
    health,
    credentials,
    tokens: new TokenVerifier({ file: options.issuerKeysFile, clock, log }),
    config,
    needsTls: tls !== undefined && !config.allowsHttp,
    instruments,
    metricsPage,
  });
  await settings.load();
  const sites = new SiteHosts(config, [hostname(), ...(options.tlsNames ?? [])]);
  // The S3 port opens last, because it tells others that the gateway has started.
  const siteServer =
    websitePort === undefined
      ? undefined
      : await openS3Server({
          host,
          port: websitePort,
          flag: "--website-port",
          tls,
          log,
          handle: (exchange) => handler.handle(exchange, sites.onWebsitePort(exchange.request.headers.host)),
        });
  const server = await openS3Server({
    host,
    port,
    tls,
    log,
    handle: (exchange) => handler.handle(exchange, sites.onS3Port(exchange.request.headers.host)),
  }).catch(async (thrown: unknown) => {
    await siteServer?.close();
    throw thrown;
  });
  const total = (count: (one: S3Server) => number) => count(server) + (siteServer ? count(siteServer) : 0);
  settings.start();
  readings = () => ({
    connections: total((one) => one.connections),
    connectionsRefused: total((one) => one.connectionsRefused),
    bytesReceived: total((one) => one.traffic.bytesReceived),
    bytesSent: total((one) => one.traffic.bytesSent),
    keysUnconfirmedMs: credentials.unconfirmedMs,
    health: health.last,
  });
  const abandonedAfterMs = config.uploadsAbandonedAfterMs;
  const upkeep = new UploadUpkeep({ fs, buckets, uploads, abandonedAfterMs, clock, random, log });
  const address = addressOf(host, server.port);
  const listener = { port: server.port, hasTls: tls !== undefined, names: options.tlsNames ?? [] };
  const identity = gatewayIdentity(config, listener);
  if (accepted) accepted.ownAddress = identity.address;
  await reports.start(identity);
  log.info("s3.started", { address });
  return {
    address,
    close: async () => {
      await Promise.all([server.close(), siteServer?.close()]);
      health.close();
      closing.abort();
      kms?.close();
      await reports.close();
      await settings.close();
      await refusals.close();
      await upkeep.close();
      log.info("s3.stopped");
    },
  };
}
