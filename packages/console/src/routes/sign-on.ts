/**
 * Single sign-on. The SuperNode talks to the provider. What a login needs between its two steps is in a cookie, which
 * also keeps a callback from counting in any browser but the one that began it.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { SignOn } from "@quorumfs/client";
import { denied, QuorumError } from "@quorumfs/core";
import { Fields, readJson } from "@quorumfs/service/http";
import type { SignOnRoles, SignOnStart } from "../api/index.js";
import { expiredCookie, newCookie, readCookie } from "../server/cookie.js";
import type { KeyAuthentication } from "../server/key-authentication.js";
import { originOf } from "./clients.js";
import { required } from "./fields.js";
import type { Routes } from "./route.js";

const callbackPath = "/login/callback";
/** As long as a ticket is valid. */
const signOnSeconds = 10 * 60;
const failureSeconds = 60;
/** These two keep a cookie below the 4 KiB that browsers accept. */
const pagePattern = /^#\/[!-~]{0,500}$/;
const failureLengthMax = 500;

/** @returns routes that need no login, below `/api/` and outside it */
export function signOnRoutes(signOn: () => SignOn, authentication: KeyAuthentication): Routes {
  return {
    "GET /api/login/roles": async (): Promise<SignOnRoles> => ({ roles: await signOn().roles() }),
    "POST /api/login/begin": async ({ request, response, clock }): Promise<SignOnStart> => {
      const fields = new Fields(await readJson(request, clock), ["role", "page"]);
      const origin = originOf(request);
      const { role, ticket, url } = await signOn().begin(required(fields.text("role"), "role"), origin + callbackPath);
      const value = encode([role, ticket, checkedPage(fields.text("page"))].join(" "));
      response.setHeader("Set-Cookie", newCookie(request, value, signOnSeconds, "signOn"));
      return { url };
    },
    [`GET ${callbackPath}`]: async ({ request, response }) => {
      const [role = "", ticket, page] = decode(readCookie(request, "signOn")).split(" ");
      let cookie: string;
      try {
        const { search } = new URL(request.url ?? "", "http://localhost");
        const login = ticket && (await signOn().finish({ role, ticket }, search));
        if (typeof login !== "object") {
          throw denied("this login has taken too long, or has begun in another browser; log in again");
        }
        cookie = authentication.admit(request, login);
      } catch (thrown) {
        const reason = QuorumError.from(thrown).message.slice(0, failureLengthMax);
        cookie = newCookie(request, encode(reason), failureSeconds, "failure");
      }
      // The browser withholds a strict cookie from this redirect. The page needs none, and its own requests have it.
      response.setHeader("Set-Cookie", [cookie, expiredCookie(request, "signOn")]);
      response.writeHead(303, { Location: `/${checkedPage(page)}` }).end();
    },
  };
}

/** Why this browser's last single sign-on has failed. It is told only once. */
export function takeSignOnFailure(request: IncomingMessage, response: ServerResponse): string | undefined {
  const reason = decode(readCookie(request, "failure"));
  if (reason === "") return undefined;
  response.setHeader("Set-Cookie", expiredCookie(request, "failure"));
  return reason;
}

function checkedPage(page = ""): string {
  return pagePattern.test(page) ? page : "";
}

function encode(text: string): string {
  return Buffer.from(text).toString("base64url");
}

function decode(cookie = ""): string {
  return Buffer.from(cookie, "base64url").toString();
}
