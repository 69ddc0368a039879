/** Connections to other people's servers, through the proxy that the environment names. Never for the cluster's own. */
import type { Agent, AgentOptions, ClientRequest } from "node:http";
import { BlockList, isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { invalidArgument, isLoopback } from "@quorumfs/core";
import type { HttpsProxyAgent } from "https-proxy-agent";

type Environment = Readonly<Record<string, string | undefined>>;

export interface ProxyAgentOptions {
  readonly pool: Pick<AgentOptions, "keepAlive" | "maxSockets" | "timeout">;
  /** For the server, not for the proxy. */
  readonly tls?: Pick<ConnectionOptions, "ca" | "rejectUnauthorized">;
  /** How long the proxy may take to open a tunnel. A request's own deadline cannot end that wait. */
  readonly tunnelTimeoutMs: number;
}

/**
 * Reads `HTTPS_PROXY` or `HTTP_PROXY`, and `NO_PROXY`, as MinIO's tools do: this machine is always reached directly, a
 * domain covers its subdomains, and an address range may be given in CIDR notation.
 *
 * @returns undefined for a direct connection @throws QuorumError `invalid_argument`
 */
export function proxyFor(url: URL, environment: Environment): URL | undefined {
  const variable = (name: string) => environment[name.toLowerCase()] || environment[name] || "";
  const name = url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const value = variable(name);
  const exceptions = variable("NO_PROXY").toLowerCase();
  if (value === "" || isLoopback(url.hostname) || exceptions.split(/[\s,]+/).some((entry) => covers(entry, url)))
    return undefined;
  const address = value.includes("://") ? value : `http://${value}`;
  if (/^https?:/i.test(address) && URL.canParse(address)) return new URL(address);
  // The value may hold a password.
  throw invalidArgument(`${name} must be like http://HOST:PORT; or add ${url.hostname} to NO_PROXY`);
}

function covers(entry: string, url: URL): boolean {
  const bare = (host: string) => host.replace(/^\[|\]$/g, "");
  const host = bare(url.hostname);
  const [, name = entry, port] = /^([^:]+|\[.+\]):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && port !== (url.port || (url.protocol === "https:" ? "443" : "80"))) return false;
  if (!isIP(host)) return name === "*" || `.${host}`.endsWith(`.${name.replace(/^\*?\./, "")}`);
  const [family, bitsMax] = isIP(host) === 6 ? (["ipv6", 128] as const) : (["ipv4", 32] as const);
  const [, network = "", bits = bitsMax] = /^([^/]+)(?:\/(\d+))?$/.exec(bare(name)) ?? [];
  if (isIP(network) !== isIP(host) || Number(bits) > bitsMax) return name === "*";
  const range = new BlockList();
  range.addSubnet(network, Number(bits), family);
  return range.check(host, family);
}

/** An agent for requests with the protocol of `url`. HTTPS goes through a tunnel, so the proxy sees no content. */
export async function proxyAgent(url: URL, proxy: URL, options: ProxyAgentOptions): Promise<Agent> {
  const { pool, tls, tunnelTimeoutMs } = options;
  if (url.protocol === "http:") return new (await import("http-proxy-agent")).HttpProxyAgent(proxy, pool);
  class TunnelAgent extends (await import("https-proxy-agent")).HttpsProxyAgent<string> {
    override async connect(request: ClientRequest, target: Parameters<HttpsProxyAgent<string>["connect"]>[1]) {
      const attempt = new AbortController();
      const timer = setTimeout(() => attempt.abort(new Error("it does not answer")), tunnelTimeoutMs);
      // The library would pass off the proxy's refusal as the server's answer.
      request.once("proxyConnect", ({ statusCode }: { statusCode: number }) => {
        if (statusCode !== 200) attempt.abort(new Error(`it answers with status ${statusCode}`));
      });
      this.connectOpts = { ...this.connectOpts, signal: attempt.signal };
      try {
        const socket = await super.connect(request, { ...target, ...tls });
        attempt.signal.throwIfAborted();
        return socket;
      } catch (thrown) {
        const cause: unknown = attempt.signal.reason ?? thrown;
        const reason = cause instanceof Error ? cause.message : String(cause);
        throw new Error(`the proxy ${proxy.host} opens no tunnel: ${reason}`, { cause: thrown });
      } finally {
        clearTimeout(timer);
      }
    }
  }
  return new TunnelAgent(proxy, pool);
}
