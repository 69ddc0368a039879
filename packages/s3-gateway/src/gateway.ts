/** Assembles a gateway from a cluster connection, the access keys and its ports. */
import { setMaxListeners } from "node:events";
import { addressOf, type Clock, type Log, noop, type Random, type TlsSource } from "@quorumfs/core";
import type { QuorumFs } from "@quorumfs/client";
import { AcceptedKeys, KeyRecord } from "@quorumfs/client/keys";
import type { PrivateFile } from "@quorumfs/platform";
import { openKeyService, RefusalAudit, TokenVerifier } from "@quorumfs/security";
import { Metrics } from "@quorumfs/service/metrics";
import type { MetricsPage } from "./admin/metrics-page.js";
import type { MetricsScope } from "./admin/metrics-request.js";
import type { Credentials } from "./auth/identity.js";
import type { S3GatewayConfig } from "./config.js";
import { KeyWatch } from "./encryption/key-watch.js";
import { Health } from "./health.js";
import { openS3Port } from "./http/adapters/s3-port.js";
import type { PortKind, Traffic } from "./http/adapters/s3-server.js";
import { MaintenanceCheck } from "./maintenance.js";
import { gatewayMetrics, type GatewayReadings, totalInProgress } from "./metrics.js";
import { UploadUpkeep } from "./multipart/upload-upkeep.js";
import { gatewayIdentity, Reports } from "./reports.js";
import { servingOf, type SharedParts } from "./serving.js";
import { applyNotes, mainApiOf } from "./threads/adapters/shared-parts.js";
import type { ThreadGroup } from "./threads/adapters/thread-group.js";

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
  /** Further threads, which the gateway runs and closes. Default: none. */
  readonly threads?: ThreadGroup | undefined;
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
  const { config, fs, credentials, tls, threads, clock, random, log, metrics = new Metrics() } = options;
  const { host, port, websitePort } = config;
  const parts = { fs, clock, random, log };
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const record = new KeyRecord({ cluster: fs, clock, call: { signal: closing.signal } });
  const service = config.kms && (await openKeyService(config.kms, parts));
  const accepted = service && new AcceptedKeys(service, record);
  // Replaced below, once the server that they come from is listening.
  let readings: () => GatewayReadings | undefined = () => undefined;
  const instruments = gatewayMetrics(metrics, () => readings());
  if (clock.pace)
    clock.pace.mayRest = () =>
      totalInProgress("requests", instruments.inProgress, { threads }) === 0 && fs.layout.hasSingleNode();
  const refusals = new RefusalAudit({
    send: (entries, call) => fs.audit.recordRefusals(entries, call),
    isAudited: (bucket) => buckets.isAudited(bucket),
    clock,
    log,
  });
  const health = new Health(parts);
  const keyWatch = new KeyWatch({ record, service, accepted, clock, log });
  const reports = new Reports({
    ...parts,
    health,
    kms: service,
    keyWatch,
    catchUp: async (change) => (await threads?.catchUp(change)) ?? true,
  });
  let page: Promise<MetricsPage> | undefined;
  const metricsPage = async (scope: MetricsScope): Promise<string> => {
    const sources = { fs, health, instruments, readings, clock, server: identity.address };
    page ??= import("./admin/metrics-page.js").then(({ MetricsPage }) => new MetricsPage(sources));
    await threads?.collect();
    return (await page).text(scope);
  };
  const shared: SharedParts = {
    refusals,
    reports,
    health,
    maintenance: new MaintenanceCheck(fs, config.beside),
    tokens: new TokenVerifier({ file: options.issuerKeysFile, clock, log }),
    namedKeys: accepted,
    metricsPage,
    spread: async (change) => {
      if (threads?.isEmpty === false) await Promise.all([catchUp(change), threads.catchUp(change)]);
    },
  };
  const { server, buckets, settings, uploads, catchUp } = servingOf({
    ...options,
    shared,
    instruments,
    limitCounts: threads && ((limit) => threads.limits.countsOf(limit, 0)),
  });
  await settings.load();
  const totals = { connections: 0, connectionsRefused: 0, bytesReceived: 0, bytesSent: 0 };
  const addTraffic = ({ bytesReceived, bytesSent }: Traffic): void => {
    totals.bytesReceived += bytesReceived;
    totals.bytesSent += bytesSent;
  };
  const openPort = (kind: PortKind, where: { readonly host?: string; readonly port: number; readonly flag?: string }) =>
    openS3Port({
      host,
      ...where,
      log,
      onRefused: () => (totals.connectionsRefused += 1),
      serve: async (socket) => {
        totals.connections += 1;
        await (threads?.serve(socket, kind) ?? server.serve(socket, kind));
        totals.connections -= 1;
      },
    });
  const sitePort =
    websitePort === undefined ? undefined : await openPort("website", { port: websitePort, flag: "--website-port" });
  // The S3 port opens last, because it tells others that the gateway has started.
  const s3Port = await openPort("s3", { port }).catch(async (thrown: unknown) => {
    sitePort?.close();
    await server.close();
    throw thrown;
  });
  const otherHosts = config.otherHosts?.filter((other) => other !== host) ?? [];
  const otherPorts = await Promise.all(
    otherHosts.map((other) => openPort("s3", { host: other, port: s3Port.port }).catch(noop)),
  );
  settings.start();
  readings = () => {
    addTraffic(server.takeTraffic());
    return { ...totals, threads, keysUnconfirmedMs: credentials.unconfirmedMs, health: health.last };
  };
  void threads?.run({
    server,
    api: mainApiOf(shared, log),
    defaultKeyName: accepted?.defaultKeyName,
    onNews: (news) => {
      if ([...news.requests.operations.keys()].some((operation) => operation !== "Health")) clock.pace?.use();
      instruments.add(news.requests);
      addTraffic(news.traffic);
      applyNotes(shared, news);
    },
  });
  const abandonedAfterMs = config.uploadsAbandonedAfterMs;
  const upkeep = new UploadUpkeep({ fs, buckets, uploads, abandonedAfterMs, clock, random, log });
  const address = addressOf(host, s3Port.port);
  const listener = { port: s3Port.port, hasTls: tls !== undefined, names: options.tlsNames ?? [] };
  const identity = gatewayIdentity(config, listener);
  if (accepted) accepted.ownAddress = identity.address;
  await reports.start(identity);
  log.info("s3.started", { address });
  return {
    address,
    close: async () => {
      for (const open of [s3Port, sitePort, ...otherPorts]) open?.close();
      await Promise.all([server.close(), threads?.close()]);
      health.close();
      closing.abort();
      accepted?.close();
      await reports.close();
      await settings.close();
      await refusals.close();
      await upkeep.close();
      log.info("s3.stopped");
    },
  };
}
