import type { IncomingHttpHeaders } from "node:http";
import { invalidArgument, ipAddressIn, type IpRange, isInRange, parseIpRange } from "@quorumfs/core";

export function isTrustedProxy(address: string | undefined, proxies: readonly IpRange[]): boolean {
  const parsed = proxies.length > 0 ? parseIpRange(address ?? "") : undefined;
  return parsed !== undefined && proxies.some((range) => isInRange(parsed, range));
}

/**
 * The IP address of a request's client. Each proxy appends the address that it sees to `X-Forwarded-For`, so what stands
 * before the last of our own proxies is only the client's claim.
 *
 * @returns undefined if a trusted proxy names something that is no address
 */
export function clientAddressOf(
  { peer, headers }: { readonly peer: string; readonly headers: IncomingHttpHeaders },
  proxies: readonly IpRange[],
): string | undefined {
  const listed = proxies.length > 0 ? headers["x-forwarded-for"] : undefined;
  const hops = [...(typeof listed === "string" ? listed.split(",") : []), peer].map((hop) => ipAddressIn(hop.trim()));
  return hops.findLast((hop, index) => index === 0 || !isTrustedProxy(hop, proxies));
}

/** @throws QuorumError `invalid_argument` */
export function parseTrustedProxies(ranges: readonly string[] = []): readonly IpRange[] {
  return ranges.map((range) => {
    const parsed = parseIpRange(range);
    if (parsed) return parsed;
    throw invalidArgument(`--trusted-proxy ${JSON.stringify(range)} is not valid; write it like 10.0.0.0/8`);
  });
}
