import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { addressOf, type Log, QuorumError, type TlsSource } from "@quorumfs/core";
import { shareConnections } from "@quorumfs/platform";
import { foreignRequestReason, isLoopback } from "../own-host.js";
import { allowsPlaintextDefault, isEncrypted, type PlaintextRequest, refusePlaintext } from "../plaintext.js";
import { sendError } from "../replies.js";
import type { HttpHandler } from "../routes.js";
import { sortConnections, type SortedConnections } from "./sort-connections.js";

export interface HttpLimits {
  /** Connections beyond this limit are closed at once. */
  readonly connectionsMax: number;
  /** Limit for the request line and headers together. */
  readonly headerBytesMax: number;
  readonly urlBytesMax: number;
  /** Time allowed for receiving a request's headers. */
  readonly headersTimeoutMs: number;
  /** Time allowed for receiving a whole request; 0 means no limit. */
  readonly requestTimeoutMs: number;
  /** A connection with no traffic for this long is closed, even in the middle of a response. */
  readonly idleTimeoutMs: number;
  /** How long a connection waits for its next request. */
  readonly keepAliveMs: number;
}

/** Sized for a few scrapers and people with curl. */
export const httpLimitsDefault: HttpLimits = {
  // Two Prometheus servers and some tools need a dozen. The limit bounds memory use: a client that never reads pins a
  // 100 KB response.
  connectionsMax: 64,
  headerBytesMax: 16 * 1024,
  // A file path is at most 1 KiB, or three times that when percent-encoded.
  urlBytesMax: 8 * 1024,
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  idleTimeoutMs: 30_000,
  // Prometheus typically scrapes every 15 s or every minute.
  keepAliveMs: 75_000,
};

export interface ServeHttpOptions {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  /** If the port is in use: fail, take any free port, or take the next free port above it. Default `fail`. */
  readonly whenTaken?: "fail" | "any" | "next";
  /** By exact path, for GET and HEAD. */
  readonly routes?: Readonly<Record<string, HttpHandler>>;
  /** Handles all paths that are not in `routes`, for any method. Without it, they get a 404. */
  readonly handler?: HttpHandler;
  /** Host names that the server answers to, besides the loopback names. */
  readonly names?: readonly string[];
  /**
   * Lets a page through whose Origin differs from Host, as behind many proxies, unless the browser shows that it is on
   * another site. Over plain HTTP it does not, so the handler must require a login, and for each change a header that
   * other sites cannot send. Default false.
   */
  readonly allowsRewrittenHost?: boolean;
  readonly limits?: Partial<HttpLimits>;
  /** Also serves TLS on the same port, with the source's current certificate. Default: plaintext only. */
  readonly tls?: TlsSource | undefined;
  /**
   * With `tls`: which requests may use plaintext; others are redirected to `https`. Default: requests from this
   * machine, and health checks.
   */
  readonly allowsPlaintext?: (request: PlaintextRequest) => boolean;
  readonly log: Log;
}

export interface HttpServing extends AsyncDisposable {
  /**
   * For example `http://127.0.0.1:7101`. Uses the loopback address if the server listens on all interfaces. The scheme
   * is `https` only if the server has TLS and is not reachable over loopback.
   */
  readonly url: string;
  /** host:port where it listens. */
  readonly address: string;
  readonly port: number;
  /** Stops accepting requests, gives those in progress a short grace period, then cuts them off. Idempotent. */
  close(): Promise<void>;
}

/** With `next`: how many ports to try, enough for all instances of a service on one machine. */
const nextPortsMax = 100;
const closeGraceMs = 500;
/** How often to check for requests that have timed out. */
const timeoutsCheckedEveryMs = 1_000;

/**
 * Serves HTTP/1.1 with limits. Rejects requests with a foreign Origin and, when listening on loopback, a foreign Host.
 * Responses disable caching and content sniffing.
 *
 * @throws QuorumError `unavailable` if the port is in use or this machine does not currently have the address;
 *   `invalid_argument` if this user may not use the port
 */
export async function serveHttp(options: ServeHttpOptions): Promise<HttpServing> {
  const { host, log } = options;
  const limits = { ...httpLimitsDefault, ...options.limits };
  const server = createServer(
    {
      maxHeaderSize: limits.headerBytesMax,
      headersTimeout: limits.headersTimeoutMs,
      requestTimeout: limits.requestTimeoutMs,
      keepAliveTimeout: limits.keepAliveMs,
      connectionsCheckingInterval: timeoutsCheckedEveryMs,
    },
    (request, response) => void handleRequest(request, response, options, limits),
  );
  server.timeout = limits.idleTimeoutMs;
  const port = await listenOnFreePort(server, options);
  // This runs in the same event loop turn in which listening began, so no connection has arrived yet.
  const tlsDispatch = options.tls && sortConnections(server, options.tls, log);
  shareConnections(server, limits.connectionsMax);
  // From here on, errors come from accepting a connection (too many open files, say), and the next may succeed.
  server.on("error", (error) => log.warn("http.not-accepted", { error: QuorumError.from(error) }));
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= closeServer(server, tlsDispatch, closeGraceMs));
  const address = `${bracketIpv6(host)}:${port}`;
  const reachableHost = connectableHost(host);
  const url = `${tlsDispatch && !isLoopback(reachableHost) ? "https" : "http"}://${reachableHost}:${port}`;
  return { url, address, port, close, [Symbol.asyncDispose]: close };
}

async function handleRequest(
  request: IncomingMessage,
  response: ServerResponse,
  options: ServeHttpOptions,
  { urlBytesMax }: HttpLimits,
): Promise<void> {
  const { routes = {}, handler, host, names = [], tls, allowsPlaintext = allowsPlaintextDefault, log } = options;
  const { url: target = "", method = "", headers } = request;
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("Cache-Control", "no-store");
  // The client may disconnect at any time.
  response.on("error", () => undefined);
  try {
    if (target.length > urlBytesMax) return refuse(response, 414, "the URL is too long");
    const rejectionReason = foreignRequestReason(
      { host: headers.host, origin: headers.origin, fetchSite: headers["sec-fetch-site"] },
      { listensOn: host, names, allowsRewrittenHost: options.allowsRewrittenHost },
    );
    if (rejectionReason !== undefined) return refuse(response, 403, rejectionReason);
    if (!target.startsWith("/") || !URL.canParse(`http://localhost${target}`)) {
      return refuse(response, 400, "the URL is not valid");
    }
    const url = new URL(`http://localhost${target}`);
    const peer = request.socket.remoteAddress ?? "";
    if (tls && !isEncrypted(request) && !allowsPlaintext({ peer, path: url.pathname })) {
      const { status, message, location } = refusePlaintext({ method, host: headers.host ?? "", target });
      if (location !== undefined) response.setHeader("Location", location);
      return refuse(response, status, message);
    }
    const route = Object.hasOwn(routes, url.pathname) ? routes[url.pathname] : undefined;
    if (route !== undefined && method !== "GET" && method !== "HEAD") {
      response.setHeader("Allow", "GET, HEAD");
      return refuse(response, 405, `${url.pathname} accepts only GET and HEAD`);
    }
    const handle = route ?? handler;
    if (handle === undefined) return refuse(response, 404, "no such page");
    await handle(request, response, url);
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.code === "internal") log.error("http.handler-failed", { method, error });
    sendError(response, error);
  }
}

function refuse(response: ServerResponse, status: 308 | 400 | 403 | 404 | 405 | 414, message: string): void {
  const code =
    status === 403 || status === 308 ? "permission_denied" : status === 404 ? "not_found" : "invalid_argument";
  // Do not wait for the rest of the request body.
  response.setHeader("Connection", "close");
  sendError(response, new QuorumError({ code, message }), status);
}

async function listenOnFreePort(server: Server, options: ServeHttpOptions): Promise<number> {
  const { port, host, whenTaken = "fail", log } = options;
  for (const candidate of portsToTry(port, whenTaken)) {
    const boundPort = await listen(server, { host, port: candidate });
    if (boundPort === undefined) continue;
    if (port !== 0 && boundPort !== port) log.warn("http.port-taken", { wanted: port, port: boundPort });
    return boundPort;
  }
  throw new QuorumError({ code: "unavailable", message: `port ${port} on ${host} is in use; choose another one` });
}

function portsToTry(port: number, whenTaken: "fail" | "any" | "next"): readonly number[] {
  switch (whenTaken) {
    case "fail":
      return [port];
    case "any":
      return [port, 0];
    case "next":
      return Array.from({ length: nextPortsMax }, (_, above) => port + above).filter((next) => next <= 65_535);
  }
}

/** @returns the port; undefined if it is taken */
function listen(server: Server, where: { readonly host: string; readonly port: number }): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const onError = (error: NodeJS.ErrnoException): void => {
      if (error.code === "EADDRINUSE") return resolve(undefined);
      reject(listenError(error, where));
    };
    server.once("error", onError);
    server.listen(where, () => {
      server.off("error", onError);
      const bound = server.address();
      resolve(typeof bound === "object" && bound !== null ? bound.port : where.port);
    });
  });
}

export function closeServer(
  server: Server,
  tlsDispatch: SortedConnections | undefined,
  graceMs: number,
): Promise<void> {
  return new Promise((resolve) => {
    const grace = setTimeout(() => {
      server.closeAllConnections();
      tlsDispatch?.destroyAll();
    }, graceMs);
    server.close(() => {
      clearTimeout(grace);
      tlsDispatch?.close();
      resolve();
    });
    server.closeIdleConnections();
  });
}

function bracketIpv6(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

function connectableHost(host: string): string {
  if (host === "0.0.0.0") return "127.0.0.1";
  return host === "::" ? "[::1]" : bracketIpv6(host);
}

/**
 * The error for a failure to listen, other than a port in use. A condition that may clear up, such as a network that is
 * not up yet, is `unavailable`, so that the service gets restarted.
 */
export function listenError(
  cause: NodeJS.ErrnoException,
  { host, port }: { readonly host: string; readonly port: number },
): QuorumError {
  return new QuorumError({
    code: cause.code === "EACCES" ? "invalid_argument" : "unavailable",
    message: `cannot listen on ${addressOf(host, port)}: ${cause.message}`,
    cause,
  });
}
