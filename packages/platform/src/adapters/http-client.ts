/**
 * The one way to other people's servers, directly or through a proxy. Never for the cluster's own traffic.
 *
 * Node.js speaks to the proxy (`proxyEnv`), but `proxyFor` chooses it, since Node.js knows no CIDR ranges in `NO_PROXY`.
 * `fetch` is of no use here: it takes a proxy only for the whole process, and would turn the S3 key `a/../b` into `b`.
 */
import { addAbortListener } from "node:events";
import type { Agent, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { AgentOptions } from "node:https";
import { lendingReads } from "./node-internals.js";
import { tunnelAgent } from "./proxy.js";

export interface HttpClientOptions {
  /** For the server, not for the proxy. */
  readonly tls?: Pick<AgentOptions, "ca" | "cert" | "key" | "rejectUnauthorized">;
  /** How long a proxy may take to open a tunnel, with the server's TLS handshake. */
  readonly tunnelTimeoutMs: number;
  /** For large answers: direct connections then read into a shared buffer. */
  readonly isBulk?: boolean;
}

export interface HttpRequest {
  /** From `proxyFor`. */
  readonly proxy: URL | undefined;
  readonly method: string;
  /** Sent exactly as it is. Default: the path and query of the URL. */
  readonly path?: string | undefined;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: Uint8Array | undefined;
  /** The longest time without progress, also in the response's body. */
  readonly stallMsMax?: number;
  readonly signal: AbortSignal;
}

/** Less than the idle timeouts of load balancers, so that a request does not meet a connection that is closing. */
const idleMs = 4000;
const proxyAuthenticationRequired = 407;

export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #agents = new Map<string, Agent>();

  constructor(options: HttpClientOptions) {
    this.#options = options;
  }

  /** Follows no redirect. A user and password in the URL are sent as basic authentication. */
  async send(url: URL, what: HttpRequest): Promise<IncomingMessage> {
    const { proxy, method, path = url.pathname + url.search, headers, body, stallMsMax, signal } = what;
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const options = { method, path, headers, agent: this.agentFor(url, proxy), timeout: stallMsMax, signal };
    const request = transportOf(url).request(url, options, resolve).on("error", reject);
    if (stallMsMax) request.on("timeout", () => request.destroy(new Error(`no progress for ${stallMsMax} ms`)));
    // A request that waits for its tunnel does not notice the signal.
    using _ = addAbortListener(signal, () => reject(signal.reason));
    const isForwarded = proxy !== undefined && url.protocol === "http:";
    // Node.js has made a URL of the path, and resolved its `..` on the way.
    if (isForwarded) request.path = url.origin + path;
    // With `end(body)`, Node.js would convert Content-Disposition from UTF-8 to Latin-1.
    if (body) request.setHeader("content-length", body.length).write(body);
    request.end();
    const response = await promise;
    if (!isForwarded || response.statusCode !== proxyAuthenticationRequired) return response;
    response.destroy();
    throw new Error(`the proxy ${proxy.host} refuses the request: it answers with status ${response.statusCode}`);
  }

  /** For a library that sends its requests itself. */
  agentFor(url: URL, proxy: URL | undefined): Agent {
    return this.#agents.getOrInsertComputed(`${url.protocol} ${proxy?.href}`, () => {
      const { tls, tunnelTimeoutMs, isBulk } = this.#options;
      const options = { keepAlive: true, timeout: idleMs, ...tls };
      if (!proxy) return new (transportOf(url).Agent)({ ...options, ...(isBulk && lendingReads()) });
      if (url.protocol === "https:") return tunnelAgent(proxy, options, tunnelTimeoutMs);
      return new (transportOf(url).Agent)({ ...options, proxyEnv: { HTTP_PROXY: proxy.href } });
    });
  }

  /** Ends all connections, and with them the requests that are running. Idempotent. */
  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Loaded on demand, since most commands send no such request. */
function transportOf({ protocol }: URL) {
  return protocol === "https:" ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
}
