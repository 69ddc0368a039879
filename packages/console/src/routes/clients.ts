/** What S3 clients need: the address of a gateway, and the certificate to trust. */
import { authorityFileName, clientCommands } from "@quorumfs/diagnostics";
import type { ClientsView } from "../api/index.js";
import type { Routes } from "./route.js";

export function clientRoutes({ hasAuthority }: { readonly hasAuthority: boolean }): Routes {
  const authorityFile = hasAuthority ? authorityFileName : undefined;
  const placeholder = `${hasAuthority ? "https" : "http"}://GATEWAY:9000`;
  return {
    "GET /api/clients": async ({ client, signal }): Promise<ClientsView> => {
      const gateways = await (await client()).gateways.list({ signal });
      const running = new Set(gateways.filter(({ state }) => state === "up").map(({ url }) => url));
      const urls = running.size > 0 ? [...running] : [placeholder];
      return {
        authorityFile: authorityFile ?? null,
        endpoints: urls.map((url) => ({ url, commands: clientCommands({ url, authorityFile }) })),
      };
    },
  };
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
