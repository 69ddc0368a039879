/**
 * Checks that a request was meant for this server. Any web page can make a browser send requests to a server on the
 * user's machine, and can even read the responses through DNS rebinding. It cannot choose the Host and Origin headers
 * that the browser sends.
 */
import type { IncomingMessage } from "node:http";
import { isLoopback, isLoopbackAddress } from "@quorumfs/core";
import { claimedAddressesIn, isProxied } from "./proxy-headers.js";

export { isLoopback };

export interface HostHeaders {
  /** The headers as received. */
  readonly host: string | undefined;
  readonly origin: string | undefined;
}

/**
 * @param names additional host names of the server; if there are none and it does not listen on loopback, any name is
 *   accepted
 * @returns a human-readable reason to reject the request; undefined if it is acceptable
 */
export function foreignRequestReason(
  { host, origin }: HostHeaders,
  server: { readonly listensOn: string; readonly names: readonly string[] },
): string | undefined {
  if (host === undefined) return "the request has no Host header";
  const name = hostNameOf(host);
  const { listensOn, names } = server;
  const isOwnName = isLoopback(name) || names.includes(name) || (!isLoopback(listensOn) && names.length === 0);
  if (!isOwnName) return "this server does not answer to the name in the Host header";
  if (origin === undefined) return undefined;
  if (!URL.canParse(origin) || new URL(origin).host !== hostOf(host))
    return "the request comes from a page on another site";
  return undefined;
}

/** A proxy on this machine connects from loopback too, but adds headers, or passes on the name that its client used. */
export function isDirectFromLoopback({ socket, headers }: IncomingMessage): boolean {
  const name = hostNameOf(headers.host ?? "");
  const isOwnName = isLoopback(name) || name === "0.0.0.0" || name.endsWith(".localhost");
  return isLoopbackAddress(socket.remoteAddress) && isOwnName && !isProxied(headers);
}

/** Like {@link claimedAddressesIn}, but also counts a proxy on this machine that shows only in the Host header. */
export function claimedClientsOf(request: IncomingMessage): readonly string[] {
  const claims = claimedAddressesIn(request.headers);
  const isUnnamed = isLoopbackAddress(request.socket.remoteAddress) && !isDirectFromLoopback(request);
  return claims.length === 0 && isUnnamed ? [""] : claims;
}

/** Normalizes a host as URLs do: lower case, without the default port of `http`. */
function hostOf(host: string): string {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).host : "";
}

function hostNameOf(host: string): string {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).hostname : "";
}
