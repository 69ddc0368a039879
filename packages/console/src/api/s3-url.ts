import type { GatewayView } from "./cluster.js";

/**
 * A gateway's URL for a browser that has come by this host. A single machine that listens on all its addresses knows
 * only 127.0.0.1, while the browser knows a name that works. The page imports this file, so it imports only types.
 */
export function s3UrlFor(
  { url, listensEverywhere }: Pick<GatewayView, "url" | "listensEverywhere">,
  host: string,
): string {
  return listensEverywhere ? url.replace(/(?<=\/\/)127\.0\.0\.1(?=:|$)/, () => host) : url;
}
