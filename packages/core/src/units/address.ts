import { invalidArgument } from "../errors/invalid-argument.js";

/** Formats an address: `127.0.0.1:7000`, `[::1]:7000`. */
export function addressOf(host: string, port: number): string {
  return `${host.includes(":") && !host.startsWith("[") ? `[${host}]` : host}:${port}`;
}

/** What gRPC allows before `HOST:PORT`: `dns:`, `dns:///`, `dns://SERVER/`, `ipv4:` or `ipv6:`. */
const grpcScheme = /^(?:dns|ipv4|ipv6):(?:\/\/[^/]*\/)?(?=.+:\d+$)/;

/** The reverse of {@link addressOf}, which also takes gRPC's forms. The host has no brackets. */
export function splitAddress(text: string): { readonly host: string; readonly port: number } {
  const address = text.replace(grpcScheme, "");
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
}

/** An IPv6 address without brackets, whose last group cannot be told from a port. */
const bareIpv6 = /^[0-9a-f]*:[0-9a-f:.]*:\d+$/i;

/**
 * Parses a SuperNode's address as a user typed it. Also accepts `http://HOST:PORT`, since the port does speak HTTP.
 *
 * @returns HOST:PORT
 * @throws QuorumError `invalid_argument`, with an example
 */
export function parseEndpoint(text: string): string {
  const address = text.replace(/^http:\/\/([^/]*)\/?$/i, "$1");
  const port = Number(/^.+:(\d{1,5})$/.exec(address)?.[1]);
  // Only web URLs are refused, since gRPC also understands names such as `dns:///HOST:PORT`.
  const isWeb = /^https?:/i.test(address);
  if (port >= 1 && port <= 65_535 && !isWeb && !bareIpv6.test(address)) return address;
  throw invalidArgument(`endpoint ${JSON.stringify(text)} is not HOST:PORT, for example 127.0.0.1:7000 or [::1]:7000`);
}

/** Whether the host name or address is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  const name = host.toLowerCase().replace(/^\[(.*)\]$/, "$1");
  return name === "localhost" || name === "::1" || /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(name);
}

/** Whether a server that listens on this host gets connections to every address of its machine. */
export function isWildcard(host: string): boolean {
  return host === "" || host === "0.0.0.0" || host === "::" || host === "[::]";
}
