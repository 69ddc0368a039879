import type { IncomingMessage } from "node:http";
import { signOn } from "@quorumfs/client";
import type { Clock, KeyService, Log, Network, Random, TlsSource } from "@quorumfs/core";
import { consolePageDirectory } from "@quorumfs/platform";
import { allowsPlaintextDefault, parseTrustedProxies, type ScraperCheck, serveHttp } from "@quorumfs/service/http";
import type { Metrics } from "@quorumfs/service/metrics";
import { Connection } from "./connection.js";
import { NamedKeys } from "./files/named-keys.js";
import { accessRoutes } from "./routes/access.js";
import { accountRoutes } from "./routes/account.js";
import { archiveRoutes } from "./routes/archive.js";
import { auditRoutes } from "./routes/audit.js";
import { bucketPageRoutes } from "./routes/bucket.js";
import { bucketRoutes } from "./routes/buckets.js";
import { authorityRoutes, clientRoutes } from "./routes/clients.js";
import { clusterRoutes } from "./routes/cluster.js";
import { contentRoutes } from "./routes/content.js";
import { fileRoutes } from "./routes/files.js";
import { jobRoutes } from "./routes/jobs.js";
import { keyRoutes } from "./routes/keys.js";
import { linkRoutes, shareRoutes } from "./routes/links.js";
import { maintenanceRoutes } from "./routes/maintenance.js";
import { metricsHandlers } from "./routes/metrics.js";
import { selectionRoutes } from "./routes/selection.js";
import { openRoutes, sessionRoutes } from "./routes/session.js";
import { signOnRoutes } from "./routes/sign-on.js";
import { snapshotRoutes } from "./routes/snapshots.js";
import { spaceRoutes } from "./routes/space.js";
import { streamRoutes } from "./routes/stream.js";
import { workloadRoutes } from "./routes/workload.js";
import type { Authentication } from "./server/authentication.js";
import { checkConsoleConfig, type ConsoleConfig } from "./config.js";
import { requestHandler } from "./server/request-handler.js";
import { auditAddressOf, currentBrowser, namingBrowsers } from "./server/browser.js";
import { KeyAuthentication, type KeyAuthenticationOptions } from "./server/key-authentication.js";
import { Logouts } from "./server/logouts.js";
import { Page } from "./server/page.js";
import { TokenAuthentication } from "./server/token-authentication.js";
import { Viewer } from "./viewer.js";

export interface ConsoleOptions {
  readonly config: ConsoleConfig;
  /** `host:port` of the cluster's SuperNodes. */
  readonly endpoints: readonly string[];
  /** Its own SuperNode's port, if the console listens wherever that does. Prometheus then learns of the others too. */
  readonly superNodePort?: number | undefined;
  /** The SuperNode's own network. With `security` it has every right, so it never reads a file for anybody. */
  readonly network: Network;
  /** Set for a cluster with TLS. */
  readonly security?: ConsoleSecurity | undefined;
  /** Without `security` or a token, serves all users of this machine. Default: only this process's user. */
  readonly insecure?: boolean;
  /** The certificate of the page. Default: plaintext only. */
  readonly tls?: TlsSource | undefined;
  /** Opens the gateways' named keys. Without them, encrypted files can be neither uploaded nor downloaded. */
  readonly openNamedKeys?: (() => Promise<KeyService>) | undefined;
  /** Whether uploads get the default named key if their bucket has no default encryption. */
  readonly encryptsByDefault?: boolean | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The SuperNode's version. */
  readonly version: string;
  /** What is served at `/metrics`. */
  readonly metrics: () => readonly Metrics[];
  /** Without it, only scrapers on this machine see the buckets' names. */
  readonly checkScraper?: ScraperCheck;
  /** The directory of the built page. Default: the one in the package. */
  readonly pageDirectory?: string;
}

export interface ConsoleSecurity {
  readonly clusterId: string;
  /** The CA certificate of the cluster's servers, as PEM. */
  readonly authority: () => string;
  /** Signs a browser's address for the audit log. Without it, the log has the console's address. */
  readonly vouchFor?: (address: string) => string | undefined;
  /** `optional`: metrics are served without TLS, too. */
  readonly tlsMode: "optional" | "required";
  /** The machines share a secret, as those of `quorumfs-server` do. */
  readonly hasSecret?: boolean;
  /** The access key that is derived from that secret. */
  readonly machinesAccessKey?: string | undefined;
  /** Like `linkKey`, but other bytes, for cookies. Without them, a login holds only at the console that gave it. */
  readonly cookieKey?: Uint8Array | undefined;
  /** 32 secret bytes, the same on all machines, that seal share links. Without them, links need an S3 gateway. */
  readonly linkKey?: Uint8Array | undefined;
}

/** A running console. */
export interface Console extends AsyncDisposable {
  /** `http://127.0.0.1:7080`. */
  readonly url: string;
  /** `host:port`, with the real port. */
  readonly address: string;
  /** Ends all connections, and any running workload. Idempotent. */
  close(): Promise<void>;
}

const defaultPageDirectory = consolePageDirectory();

/** Room for 200 tabs, 24 transfers, and the other connections that browsers open. */
const connectionsMax = 512;
/** Ends stalled transfers. An event stream is never silent for this long. */
const idleTimeoutMs = 120_000;

/**
 * Serves the console's page, its API, and the metrics of the host process. The console is an ordinary client of the
 * cluster, and connects on the first request.
 *
 * @throws QuorumError `invalid_argument` if a non-loopback address has no token; `unavailable` if no port is free
 */
export async function startConsole(options: ConsoleOptions): Promise<Console> {
  const { endpoints, network, security, tls, clock, random, log } = options;
  const { host, port, token, names } = checkConsoleConfig(options.config, { needsKey: security !== undefined });
  // The SuperNode's own connection. Its login has no key: `network` has a certificate.
  const ownLogin = security && { endpoints, clusterId: security.clusterId, authority: security.authority() };
  const connection = new Connection({ ...options, network, login: ownLogin ?? false });
  const logouts = new Logouts({ own: connection, clock, log });
  const proxies = parseTrustedProxies(options.config.trustedProxies);
  const byKey = security && keyAuthentication(options, security, { logouts, proxies });
  const authentication = byKey ?? tokenAuthentication(options, token);
  const signOns = byKey && signOnRoutes(() => signOn({ endpoints, authority: security.authority() }), byKey);
  if (security && token !== undefined) {
    log.warn("console.token-unused", { reason: "in a cluster with TLS people log in with an access key" });
  }
  const { metrics, targets } = metricsHandlers({
    registries: options.metrics,
    check: options.checkScraper,
    superNodePort: options.superNodePort,
    connection,
  });
  // Routes outside `/api/`, which need no login. `openRoutes` names those within `/api/` that need none.
  const publicRoutes = {
    "GET /metrics": metrics,
    "GET /metrics/targets": targets,
    "GET /healthz": async () => ({ status: "serving" }),
  };
  const hasSecret = security?.hasSecret ?? false;
  const linkKey = security?.linkKey;
  const voucherFor = (request: IncomingMessage) => security?.vouchFor?.(auditAddressOf(request, proxies));
  const links =
    linkKey && ownLogin && linkRoutes({ linkKey, login: ownLogin, own: connection, voucherFor, random, log });
  const { openNamedKeys: open, encryptsByDefault } = options;
  const namedKeys = new NamedKeys({ open, encryptsByDefault, own: connection, clock, random, log });
  const handler = requestHandler({
    namedKeys,
    authentication,
    isOwnerOnly: authentication.needs === "nothing" && !options.insecure,
    page: new Page(options.pageDirectory ?? defaultPageDirectory),
    routes: {
      ...sessionRoutes({ authentication, version: options.version, hasSecret, login: options.config.login }),
      ...signOns,
      ...streamRoutes,
      ...clusterRoutes,
      ...clientRoutes({ hasAuthority: security !== undefined, linkKey }),
      ...bucketRoutes,
      ...snapshotRoutes,
      ...bucketPageRoutes,
      ...keyRoutes({ login: options.config.login, machinesAccessKey: security?.machinesAccessKey }),
      ...accessRoutes,
      ...accountRoutes(random),
      ...auditRoutes,
      ...fileRoutes,
      ...contentRoutes(),
      ...shareRoutes({ linkKey, random, log }),
      ...selectionRoutes,
      ...archiveRoutes(random),
      ...jobRoutes,
      ...spaceRoutes,
      ...maintenanceRoutes({ ...options, hasSecret, joinCommand: options.config.joinCommand }),
      ...workloadRoutes,
    },
    openRoutes,
    publicRoutes: { ...publicRoutes, ...signOns, ...links, ...(security && authorityRoutes(security.authority)) },
    clock,
    log,
  });
  const serving = await serveHttp({
    host,
    port,
    whenTaken: "next",
    names,
    allowsRewrittenHost: authentication.needs !== "nothing",
    handler: security ? handler : namingBrowsers(handler, proxies),
    tls,
    allowsPlaintext: (request) =>
      options.config.allowsHttp === true ||
      allowsPlaintextDefault(request) ||
      (security?.tlsMode === "optional" && Object.hasOwn(publicRoutes, `GET ${request.path}`)),
    // Uploads have no time limit as long as they make progress.
    limits: { connectionsMax, idleTimeoutMs, requestTimeoutMs: 0 },
    log,
  });
  log.info("console.started", { url: serving.url });

  const close = async (): Promise<void> => {
    await authentication.close();
    await serving.close();
    logouts.close();
    await namedKeys.close();
    await connection.close();
  };
  let closing: Promise<void> | undefined;
  const closeOnce = (): Promise<void> => (closing ??= close());
  return { url: serving.url, address: serving.address, close: closeOnce, [Symbol.asyncDispose]: closeOnce };
}

/**
 * For a cluster without TLS. All authorised users share one {@link Viewer}: a connection to the cluster, and the state
 * that the console keeps from it.
 */
function tokenAuthentication(options: ConsoleOptions, token: string | undefined): Authentication {
  return new TokenAuthentication(
    token,
    new Viewer({ ...options, login: false, actsFor: currentBrowser, workloadSlot: { isTaken: false } }),
  );
}

/** For a cluster with TLS. Each login gets its own {@link Viewer}, so that the cluster enforces its rights. */
function keyAuthentication(
  options: ConsoleOptions,
  security: ConsoleSecurity,
  parts: Pick<KeyAuthenticationOptions, "logouts" | "proxies">,
): KeyAuthentication {
  const { endpoints, clock, random, log } = options;
  // Shared by all logins, so that only one workload runs at a time.
  const workloadSlot = { isTaken: false };
  return new KeyAuthentication({
    cookieKey: security.cookieKey,
    ...parts,
    loginFor: (key) => ({ endpoints, clusterId: security.clusterId, authority: security.authority(), key }),
    // Do not pass this process's network: it has the SuperNode's certificate, and with it every right.
    viewerFor: (login, { forwardedFor, auditAddress }, onRefused) => {
      const browser = { forwardedFor, addressVoucher: security.vouchFor?.(auditAddress) };
      return new Viewer({ endpoints, login, ...browser, clock, random, log, workloadSlot, onRefused });
    },
    clock,
    random,
    log,
  });
}
