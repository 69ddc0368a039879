/**
 * The cookies. Browsers share cookies between all ports of a host, and do not let a plain HTTP page replace a
 * cookie that was set over TLS, so the two kinds have different names. The `__Host-` prefix makes browsers reject the
 * cookie if another host sets it.
 */
import type { IncomingMessage } from "node:http";
import { isEncrypted } from "@quorumfs/service/http";

const cookies = {
  session: { name: "quorumfs-console", sameSite: "Strict" },
  /** A single sign-on that has begun. The provider's redirect comes from another site. */
  signOn: { name: "quorumfs-sign-on", sameSite: "Lax" },
  /** Why a single sign-on has failed. In the URL, any link could put its own words on the login page. */
  failure: { name: "quorumfs-failure", sameSite: "Strict" },
} as const;
type CookieKind = keyof typeof cookies;

/** The Set-Cookie value for a login. */
export function newCookie(
  request: IncomingMessage,
  value: string,
  seconds: number,
  kind: CookieKind = "session",
): string {
  const attributes = `HttpOnly; SameSite=${cookies[kind].sameSite}; Path=/${isEncrypted(request) ? "; Secure" : ""}`;
  return `${nameFor(request, kind)}=${value}; ${attributes}; Max-Age=${seconds}`;
}

/** The Set-Cookie value for a logout. */
export function expiredCookie(request: IncomingMessage, kind: CookieKind = "session"): string {
  return newCookie(request, "", 0, kind);
}

export function readCookie(request: IncomingMessage, kind: CookieKind = "session"): string | undefined {
  const name = nameFor(request, kind);
  for (const part of (request.headers.cookie ?? "").split(";")) {
    const [key, value] = part.trim().split("=", 2);
    if (key === name) return value;
  }
  return undefined;
}

function nameFor(request: IncomingMessage, kind: CookieKind): string {
  return `${isEncrypted(request) ? "__Host-" : ""}${cookies[kind].name}`;
}
