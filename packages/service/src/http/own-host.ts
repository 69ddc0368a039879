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
  /** `Sec-Fetch-Site` */
  readonly fetchSite?: string | undefined;
}

export interface OwnHost {
  readonly listensOn: string;
  /** Its further host names. If there are none and it does not listen on loopback, any name is accepted. */
  readonly names: readonly string[];
  /** See `ServeHttpOptions`. */
  readonly allowsRewrittenHost?: boolean | undefined;
}

/** @returns a human-readable reason to reject the request; undefined if it is acceptable */
export function foreignRequestReason({ host, origin, fetchSite }: HostHeaders, server: OwnHost): string | undefined {
  if (host === undefined) return "the request has no Host header";
  const name = hostNameOf(host);
  const { listensOn, names } = server;
  const isOwnName = isLoopback(name) || names.includes(name) || (!isLoopback(listensOn) && names.length === 0);
  if (!isOwnName)
    return "this server does not answer to the name in the Host header; for a console, add it with --console-name";
  if (!isOfOtherHost({ host, origin })) return undefined;
  if (server.allowsRewrittenHost && mayBeOwnPage({ origin, fetchSite })) return undefined;
  return "the request comes from a page on another site, or through a proxy that changes the Host header";
}

function isOfOtherHost({ host = "", origin }: Partial<HostHeaders>): boolean {
  return origin !== undefined && URL.parse(origin)?.host !== hostOf(host);
}

/** Browsers say whether the page is the server's own, except over plain HTTP to another machine. */
function mayBeOwnPage({ origin = "", fetchSite }: Omit<HostHeaders, "host">): boolean {
  if (fetchSite !== undefined) return fetchSite === "same-origin";
  const page = URL.parse(origin);
  return page?.protocol === "http:" && !isLoopback(page.hostname);
}

/** A proxy on this machine connects from loopback too, but adds headers, or passes on the name that its client used. */
export function isDirectFromLoopback({ socket, headers }: IncomingMessage): boolean {
  const name = hostNameOf(headers.host ?? "");
  const isOwnName = isLoopback(name) || name === "0.0.0.0" || name.endsWith(".localhost");
  return isLoopbackAddress(socket.remoteAddress) && isOwnName && !isProxied(headers);
}

/** Like {@link claimedAddressesIn}, but also counts a proxy on this machine that shows only in Host or Origin. */
export function claimedClientsOf(request: IncomingMessage): readonly string[] {
  const claims = claimedAddressesIn(request.headers);
  const isDirect = isDirectFromLoopback(request) && !isOfOtherHost(request.headers);
  const isUnnamed = isLoopbackAddress(request.socket.remoteAddress) && !isDirect;
  return claims.length === 0 && isUnnamed ? [""] : claims;
}

/** Normalizes a host as URLs do: lower case, without the default port of `http`. */
function hostOf(host: string): string {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).host : "";
}

function hostNameOf(host: string): string {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).hostname : "";
}
