/** Where a request to the console comes from, for the audit log. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { IncomingMessage } from "node:http";
import type { ActedFor } from "@quorumfs/client";
import { ipAddressIn, type IpRange } from "@quorumfs/core";
import { clientAddressOf, type HttpHandler } from "@quorumfs/service/http";

/** The browser's address for the audit log, by the rules of the S3 gateway. */
export function auditAddressOf({ socket, headers }: IncomingMessage, proxies: readonly IpRange[] = []): string {
  const peer = socket.remoteAddress ?? "";
  return clientAddressOf({ peer, headers }, proxies) ?? ipAddressIn(peer) ?? peer;
}

const browsers = new AsyncLocalStorage<ActedFor>();

/** Without TLS, all browsers share one connection to the cluster, so each operation names its browser. */
export function namingBrowsers(handler: HttpHandler, proxies: readonly IpRange[]): HttpHandler {
  return (request, response, url) =>
    browsers.run({ address: auditAddressOf(request, proxies) }, handler, request, response, url);
}

export function currentBrowser(): ActedFor | undefined {
  return browsers.getStore();
}
