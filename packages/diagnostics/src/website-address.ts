import { isIP } from "node:net";
import type { GatewayInfo } from "@quorumfs/client";
import { isLoopback } from "@quorumfs/core";

/** Where visitors find a bucket's website, or why they cannot. Undefined if a gateway does not tell its settings. */
export function websiteAddressText(bucket: string, gateways: readonly GatewayInfo[]): string | undefined {
  const running = gateways.filter(({ state }) => state === "up");
  const [text] = running.flatMap((gateway) => addressAt(gateway, bucket) ?? []);
  if (text !== undefined || running.some(({ settings }) => !settings)) return text;
  return "not served: no running gateway has --website-port or --website-domain";
}

function addressAt({ address, url, settings = {} }: GatewayInfo, bucket: string): string | undefined {
  const port = settings["website-port"];
  const [domain] = (settings["website-domain"] || (port && settings["domain"]) || "").split(",");
  if (!port) {
    const s3 = new URL(url);
    // Sites always answer plain HTTP. Another port is that of a proxy, which may not.
    const protocol = address.endsWith(`:${s3.port}`) ? "http:" : s3.protocol;
    return domain ? `at ${protocol}//${bucket}.${domain}${s3.port && `:${s3.port}`}/` : undefined;
  }
  if (domain) return `at http://${bucket}.${domain}:${port}/`;
  if (bucket.includes(".")) return `at http://${bucket}:${port}/`;
  const host = address.replaceAll(/^\[|\]?:\d+$/g, "");
  if (isIP(host) !== 0 && !isLoopback(host)) return "without a host name: give the gateways --website-domain";
  return `at http://${bucket}.localhost:${port}/ on the gateway's machine; others need --website-domain`;
}
