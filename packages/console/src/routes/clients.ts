/** What S3 clients need: the address of a gateway, and the certificate to trust. */
import type { IncomingMessage } from "node:http";
import type { KeyPair } from "@quorumfs/core";
import { authorityFileName, clientCommands } from "@quorumfs/diagnostics";
import { isEncrypted } from "@quorumfs/service/http";
import type { ClientsView } from "../api/index.js";
import { s3UrlFor } from "../api/s3-url.js";
import { isReachable } from "../views/s3-reach.js";
import type { RequestContext, Routes } from "./route.js";

export function clientRoutes(options: {
  readonly hasAuthority: boolean;
  readonly linkKey: Uint8Array | undefined;
}): Routes {
  const { hasAuthority, linkKey } = options;
  const authorityFile = hasAuthority ? authorityFileName : undefined;
  const placeholder = `${hasAuthority ? "https" : "http"}://GATEWAY:9000`;
  return {
    "GET /api/clients": async (context): Promise<ClientsView> => {
      const gateways = await runningGateways(context);
      const running = new Set(gateways.map(({ url }) => url));
      const urls = running.size > 0 ? [...running] : [placeholder];
      return {
        authorityFile: authorityFile ?? null,
        endpoints: urls.map((url) => ({ url, commands: clientCommands({ url, authorityFile }) })),
        isReachable: gateways.some((gateway) => gateway.isReachable),
        servesLinks: linkKey !== undefined && linkPairOf(context) !== undefined,
      };
    },
  };
}

export async function runningGateways({ client, request, signal }: RequestContext) {
  const cluster = await client();
  const [gateways, nodes] = await Promise.all([cluster.gateways.list({ signal }), cluster.nodes({ signal })]);
  const { localPort, remoteAddress } = request.socket;
  const arrival = { origin: originOf(request), localPort, remoteAddress };
  const addresses = nodes.map(({ address }) => address);
  return gateways
    .filter(({ state }) => state === "up")
    .map((gateway) => ({
      url: s3UrlFor(gateway, new URL(arrival.origin).hostname),
      isReachable: isReachable(gateway, addresses, arrival),
    }));
}

/** Behind a proxy, only the header Origin has the right scheme, name and port. Other sites' pages get no answer. */
export function originOf(request: IncomingMessage): string {
  return request.headers.origin ?? `${isEncrypted(request) ? "https" : "http"}://${request.headers.host}`;
}

/** The login that a link of the console would hold; undefined for a session, which ends too soon. */
export function linkPairOf({ viewer }: RequestContext): KeyPair | undefined {
  const key = viewer().connection.login?.key;
  return key && !key.sessionToken ? { accessKey: key.accessKey, secretKey: key.secretKey } : undefined;
}

/** The certificate holds nothing secret, so it needs no login. */
export function authorityRoutes(authority: () => string): Routes {
  return {
    [`GET /${authorityFileName}`]: async ({ response }) => {
      response.setHeader("Content-Type", "application/x-pem-file");
      response.setHeader("Content-Disposition", `attachment; filename="${authorityFileName}"`);
      response.end(authority());
    },
  };
}
