/**
 * The session cookie. Browsers share cookies between all ports of a host, and do not let a plain HTTP page replace a
 * cookie that was set over TLS, so the two kinds have different names. The `__Host-` prefix makes browsers reject the
 * cookie if another host sets it.
 */
import type { IncomingMessage } from "node:http";
import { isEncrypted } from "@quorumfs/service/http";

export const cookieName = "quorumfs-console";
const attributes = "HttpOnly; SameSite=Strict; Path=/";

/** The Set-Cookie value for a login. */
export function newCookie(request: IncomingMessage, value: string, seconds: number): string {
  return `${nameFor(request)}=${value}; ${attributes}${isEncrypted(request) ? "; Secure" : ""}; Max-Age=${seconds}`;
}

/** The Set-Cookie value for a logout. */
export function expiredCookie(request: IncomingMessage): string {
  return newCookie(request, "", 0);
}

export function readCookie(request: IncomingMessage): string | undefined {
  const name = nameFor(request);
  for (const part of (request.headers.cookie ?? "").split(";")) {
    const [key, value] = part.trim().split("=", 2);
    if (key === name) return value;
  }
  return undefined;
}

function nameFor(request: IncomingMessage): string {
  return isEncrypted(request) ? `__Host-${cookieName}` : cookieName;
}
