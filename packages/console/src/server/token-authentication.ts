/**
 * For clusters without TLS, which authenticate nobody. Without a token, `owner.ts` keeps other users out, and
 * `serveHttp` (Host, Origin) and `request-handler.ts` stop other sites from sending requests through a user's browser.
 *
 * The token is exchanged for a cookie, since a browser's event streams and downloads cannot carry custom headers. The
 * cookie is derived from the token, so it survives a server restart and becomes invalid when the token changes.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { invalidArgument } from "@quorumfs/core";
import { type Fields, Refusal } from "@quorumfs/service/http";
import type { Viewer } from "../viewer.js";
import type { Authentication, BrowserSession } from "./authentication.js";
import { newCookie, readCookie } from "./cookie.js";

/** Guessing 16 random characters is hopeless even at thousands of attempts per second; guessing 6 is not. */
export const tokenLengthMin = 16;
const tokenLengthMax = 1024;
const cookieSeconds = 30 * 24 * 60 * 60;

/** @throws QuorumError `invalid_argument` */
export function checkToken(token: string): string {
  if (token.length >= tokenLengthMin && token.length <= tokenLengthMax && /^[!-~]+$/.test(token)) return token;
  throw invalidArgument(
    `the console token must be ${tokenLengthMin} to ${tokenLengthMax} printable ASCII characters without spaces; generate one with: openssl rand -hex 32`,
  );
}

export class TokenAuthentication implements Authentication {
  readonly #tokenDigest: Buffer | undefined;
  readonly #cookie: string | undefined;
  readonly #session: BrowserSession;

  /**
   * @param token undefined if no login is needed
   * @param viewer shared by all users
   */
  constructor(token: string | undefined, viewer: Viewer) {
    this.#tokenDigest = token === undefined ? undefined : digest(token);
    this.#cookie = token === undefined ? undefined : cookieOf(token);
    const sharer = { user: "token", isOperator: () => true };
    this.#session = { viewer, sharer, recheck: async () => true, onEnd: () => () => undefined };
  }

  get needs(): "nothing" | "token" {
    return this.#tokenDigest === undefined ? "nothing" : "token";
  }

  sessionOf(request: IncomingMessage): BrowserSession | undefined {
    return this.#isAuthorised(request) ? this.#session : undefined;
  }

  async logIn(request: IncomingMessage, fields: Fields): Promise<string | undefined> {
    if (!this.#isToken(fields.text("token") ?? "")) throw new Refusal(403, "permission_denied", "wrong token");
    return this.#cookie === undefined ? undefined : newCookie(request, this.#cookie, cookieSeconds);
  }

  logOut(): void {
    // There is no server-side state; the caller clears the cookie.
  }

  close(): Promise<void> {
    return this.#session.viewer.close();
  }

  #isAuthorised(request: IncomingMessage): boolean {
    if (this.#tokenDigest === undefined) return true;
    const bearer = /^Bearer +(\S+)$/i.exec(request.headers.authorization ?? "")?.[1];
    if (bearer !== undefined) return this.#isToken(bearer);
    const cookie = readCookie(request);
    return cookie !== undefined && cookie === this.#cookie;
  }

  #isToken(candidate: string): boolean {
    return this.#tokenDigest === undefined || timingSafeEqual(digest(candidate), this.#tokenDigest);
  }
}

/** Gives every input the same length, for a constant-time comparison. */
function digest(text: string): Buffer {
  return createHmac("sha256", "quorumfs-console").update(text).digest();
}

function cookieOf(token: string): string {
  return createHmac("sha256", token).update("quorumfs-console cookie").digest("base64url");
}
