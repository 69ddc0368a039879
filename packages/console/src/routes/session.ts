import { userNameOf } from "@quorumfs/core";
import type { About } from "../api/index.js";
import type { Authentication } from "../server/authentication.js";
import { expiredCookie } from "../server/cookie.js";
import { Fields, readJson } from "@quorumfs/service/http";
import { ownKeyView } from "../views/key-view.js";
import type { Routes } from "./route.js";
import { takeSignOnFailure } from "./sign-on.js";

/** Routes that need no login. */
export const openRoutes: ReadonlySet<string> = new Set([
  "GET /api/about",
  "POST /api/login",
  "POST /api/logout",
  "GET /api/login/roles",
  "POST /api/login/begin",
]);

/** Routes about the server, the logged-in user, and that user's rights. */
export function sessionRoutes(options: {
  readonly authentication: Authentication;
  /** The SuperNode's version. */
  readonly version: string;
  readonly hasSecret: boolean;
  readonly login: About["login"];
}): Routes {
  const { authentication, version, hasSecret, login } = options;
  const { needs } = authentication;
  const loginRequirements = {
    tokenNeeded: needs === "token",
    ...(needs === "key" && { keyNeeded: true }),
    ...(hasSecret && { hasSecret }),
    ...(login && { login }),
  };
  const loginFields = needs === "key" ? ["accessKey", "secretKey"] : ["token"];
  return {
    "GET /api/about": async ({ request, response, client }): Promise<About> => {
      const signOnFailure = takeSignOnFailure(request, response);
      const loggedOut = {
        version: null,
        clusterId: null,
        ...loginRequirements,
        authorised: false,
        ...(signOnFailure && { signOnFailure }),
      };
      const session = authentication.sessionOf(request);
      if (!session) return loggedOut;
      const status = await client()
        .then((connected) => connected.status())
        .catch(() => undefined);
      // The page calls this when its stream has ended, which may be because the access key was revoked.
      if (!status && !(await session.recheck())) return loggedOut;
      const key = status && ownKeyView(status);
      const accessKey = session.viewer.connection.login?.key?.accessKey;
      return {
        version,
        clusterId: status?.clusterId ?? null,
        ...loginRequirements,
        authorised: true,
        ...(key && { key, userName: key.person ?? userNameOf(key.name, accessKey) }),
      };
    },
    "POST /api/login": async ({ request, response, clock, signal }) => {
      const fields = new Fields(await readJson(request, clock), loginFields);
      const cookie = await authentication.logIn(request, fields, signal);
      if (cookie !== undefined) response.setHeader("Set-Cookie", cookie);
      response.statusCode = 204;
    },
    "POST /api/logout": async ({ request, response }) => {
      await authentication.logOut(request);
      response.setHeader("Set-Cookie", expiredCookie(request));
      response.statusCode = 204;
    },
  };
}
