/** Which proxy the environment names for a server, and tunnels through it. Requests are sent by `HttpClient`. */
import type { Agent, AgentOptions } from "node:https";
import { BlockList, isIP } from "node:net";
import type { Duplex } from "node:stream";
import { invalidArgument, isLoopback, succeeds } from "@quorumfs/core";

type Environment = Readonly<Record<string, string | undefined>>;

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
  const proxy = URL.parse(value.includes("://") ? value : `http://${value}`);
  // The messages leave out the value, which may hold a password.
  if (!proxy || !/^https?:$/.test(proxy.protocol))
    throw invalidArgument(`${name} must be like http://HOST:PORT; or add ${url.hostname} to NO_PROXY`);
  if (!hasReadableLogin(proxy)) throw invalidArgument(`the user and password in ${name} must be percent-encoded`);
  return proxy;
}

function hasReadableLogin({ username, password, pathname, search, hash }: URL): boolean {
  if (!succeeds(() => decodeURIComponent(`${username}:${password}`))) return false;
  // After a raw `/`, `?` or `#`, the start of the password would be taken for a port, and shown.
  return !`${pathname}${search}${hash}`.includes("@");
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

/**
 * An agent for HTTPS through tunnels, so that the proxy sees no content. By itself, Node.js waits for ever for the
 * handshake in a tunnel, and closes neither a refused tunnel nor, when the agent is destroyed, one that is opening.
 */
export function tunnelAgent(proxy: URL, options: AgentOptions, timeoutMs: number): Agent {
  const opening = new Set<(reason: string) => void>();
  class TunnelAgent extends process.getBuiltinModule("node:https").Agent {
    override createConnection(...[target, done]: Parameters<Agent["createConnection"]>) {
      const timer = setTimeout(() => fail("it does not answer"), timeoutMs);
      const end: NonNullable<typeof done> = (error, tunnel) => {
        if (!opening.delete(fail)) return;
        clearTimeout(timer);
        if (error) socket?.destroy();
        done?.(error, tunnel);
      };
      const fail = (reason: string, cause?: Error) =>
        end(new Error(`the proxy ${proxy.host} opens no tunnel: ${reason}`, { cause }), socket as Duplex);
      // The pool's `timeout` is meant for idle connections.
      const socket = super.createConnection({ ...target, timeout: 0 }, (error, tunnel) => {
        const isProxyAtFault = error !== null && tunnel === socket;
        if (isProxyAtFault) fail(reasonOf(error), error);
        else end(error, tunnel);
      });
      opening.add(fail);
      return socket;
    }

    override destroy(): void {
      for (const fail of opening) fail("the request was cancelled");
      super.destroy();
    }
  }
  // Node.js would keep the TLS session of an HTTPS proxy as if it were the server's.
  return new TunnelAgent({ ...options, proxyEnv: { HTTPS_PROXY: proxy.href }, maxCachedSessions: 0 });
}

function reasonOf(error: Error): string {
  return "statusCode" in error ? `it answers with status ${String(error.statusCode)}` : error.message;
}
