import type { About } from "../api/index.js";
import type { Authentication } from "../server/authentication.js";
import { noCookie } from "../server/cookie.js";
import { Fields, readJson } from "@quorumfs/service/http";
import type { Routes } from "./route.js";

/** Routes that need no login. */
export const openRoutes: ReadonlySet<string> = new Set(["GET /api/about", "POST /api/login", "POST /api/logout"]);

/** Routes about the server, the logged-in user, and that user's rights. */
export function sessionRoutes(options: {
  readonly authentication: Authentication;
  /** The SuperNode's version. */
  readonly version: string;
}): Routes {
  const { authentication, version } = options;
  const { needs } = authentication;
  const needed = { tokenNeeded: needs === "token", ...(needs === "key" && { keyNeeded: true }) };
  const fieldsKnown = needs === "key" ? ["accessKey", "secretKey"] : ["token"];
  return {
    "GET /api/about": async ({ request, client }): Promise<About> => {
      const session = authentication.sessionOf(request);
      if (!session) return { version: null, clusterId: null, ...needed, authorised: false };
      const clusterId = await client()
        .then((connected) => connected.status())
        .then(
          (status) => status.clusterId,
          () => null,
        );
      // The page calls this when its stream has ended, which may be because the access key was revoked.
      if (clusterId === null && !(await session.recheck())) {
        return { version: null, clusterId: null, ...needed, authorised: false };
      }
      return { version, clusterId, ...needed, authorised: true };
    },
    "POST /api/login": async ({ request, response, clock }) => {
      const fields = new Fields(await readJson(request, clock), fieldsKnown);
      const cookie = await authentication.logIn(request, fields);
      if (cookie !== undefined) response.setHeader("Set-Cookie", cookie);
      response.statusCode = 204;
    },
    "POST /api/logout": async ({ request, response }) => {
      authentication.logOut(request);
      response.setHeader("Set-Cookie", noCookie(request));
      response.statusCode = 204;
    },
  };
}
