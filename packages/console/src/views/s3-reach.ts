/**
 * Whether a browser can use the URL of a gateway. One that somebody has set (`--public-url`, `MINIO_SERVER_URL`) is
 * believed. One that a gateway has made from its own address is wrong outside its container, behind a published port or
 * a proxy. It counts only if the browser has reached the console by the same host, and by the console's real port.
 */
import { isLoopback } from "@quorumfs/core";

export interface Arrival {
  /** The console's origin, as the browser has it. */
  readonly origin: string;
  /** The socket's own port, and the address of its peer. */
  readonly localPort: number | undefined;
  readonly remoteAddress: string | undefined;
}

/** @param nodes `host:port` of the cluster's DataNodes, whose hosts a machine's gateway uses by default */
export function isReachable(
  gateway: { readonly url: string; readonly address: string },
  nodes: readonly string[],
  { origin, localPort, remoteAddress = "" }: Arrival,
): boolean {
  const [url, page] = [new URL(gateway.url), new URL(origin)];
  const hosts = [gateway.address, ...nodes].map((address) => address.replace(/:\d+$/, "").toLowerCase());
  const isOwnAddress = gateway.address.endsWith(`:${portOf(url)}`) && hosts.includes(url.hostname);
  if (!isOwnAddress) return true;
  if (portOf(page) !== localPort) return false;
  if (!isLoopback(url.hostname)) return url.hostname === page.hostname;
  return isLoopback(page.hostname) && isLoopback(remoteAddress.replace(/^::ffff:/, ""));
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === "https:" ? 443 : 80));
}
