import type { IncomingHttpHeaders } from "node:http";
import { claimsMax, ipAddressIn } from "@quorumfs/core";

const proxyHeaders = ["x-forwarded-for", "x-forwarded-proto", "x-real-ip", "forwarded", "via"];

export function isProxied(headers: IncomingHttpHeaders): boolean {
  return proxyHeaders.some((name) => headers[name] !== undefined);
}

/** The clients that a proxy names, with `""` for any that it does not. Anybody can send these, so they grant nothing. */
export function claimedAddressesIn(headers: IncomingHttpHeaders): readonly string[] {
  if (!isProxied(headers)) return [];
  const { "x-forwarded-for": hops, "x-real-ip": real, forwarded = "" } = headers;
  const standard = Array.from(forwarded.matchAll(/\bfor="?([^";,]*)/gi), ([, hop = ""]) => hop);
  const claims = [...[hops ?? [], real ?? []].flat().flatMap((list) => list.split(",")), ...standard];
  const addresses = claims.slice(1 - claimsMax).map((claim) => ipAddressIn(claim.trim()) ?? "");
  return claims.length === 0 || claims.length >= claimsMax ? [...addresses, ""] : addresses;
}
