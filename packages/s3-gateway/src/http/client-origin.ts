import type { RequestHead } from "./request-head.js";

/**
 * The scheme and address that the client used, such as `https://s3.example.com`, also behind a proxy. Anyone can forge
 * proxy headers, so the result must only be sent back to the same client.
 */
export function clientOriginOf({ headers }: RequestHead, isEncrypted: boolean): string {
  // Each proxy appends an entry. The first is from the proxy closest to the client.
  const first = (name: string): string | undefined => headers[name]?.split(",")[0]?.trim() || undefined;
  const forwarded = (name: string): string | undefined =>
    first(`x-forwarded-${name}`) ??
    new RegExp(`(?:^|;)\\s*${name}="?([^";]+)`, "i").exec(first("forwarded") ?? "")?.[1];
  const protocol = forwarded("proto")?.toLowerCase();
  const scheme = protocol === "http" || protocol === "https" ? protocol : isEncrypted ? "https" : "http";
  const received = headers["host"] ?? "";
  const host = forwarded("host");
  // If the Host header is the forwarded name plus a port, it is the more complete of the two.
  if (host === undefined || received.startsWith(`${host}:`)) return `${scheme}://${received}`;
  const port = first("x-forwarded-port");
  const needsPort = port !== undefined && port !== (scheme === "https" ? "443" : "80") && !/:\d+$/.test(host);
  return `${scheme}://${host}${needsPort ? `:${port}` : ""}`;
}
