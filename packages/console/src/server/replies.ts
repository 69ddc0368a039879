import type { IncomingMessage, ServerResponse } from "node:http";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { abridged } from "@quorumfs/core";

const compress = promisify(gzip);

/** A smaller response fits in a packet or two anyway. */
const compressedFromBytes = 2048;

/**
 * The content security policy: the page may load only its own resources, and may not be framed.
 * @see https://www.w3.org/TR/CSP3/
 */
export const pagePolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "media-src 'self'",
  "frame-src 'self'",
  "font-src 'self'",
  "connect-src 'self'",
  "manifest-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

/** Applied to every response. */
export function setSecurityHeaders(response: ServerResponse): void {
  response.setHeader("Content-Security-Policy", pagePolicy);
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("X-Frame-Options", "DENY");
  response.setHeader("Referrer-Policy", "no-referrer");
  response.setHeader("Cross-Origin-Opener-Policy", "same-origin");
  response.setHeader("Cross-Origin-Resource-Policy", "same-origin");
}

/** Sends JSON, compressed if it is large enough and the client accepts gzip. */
export async function sendCompressed(
  request: IncomingMessage,
  response: ServerResponse,
  value: unknown,
): Promise<void> {
  const text = JSON.stringify(value);
  response.setHeader("Content-Type", "application/json; charset=utf-8");
  response.setHeader("Vary", "Accept-Encoding");
  if (text.length < compressedFromBytes || !accepts(request, "gzip")) {
    response.end(request.method === "HEAD" ? undefined : text);
    return;
  }
  const body = await compress(text);
  response.setHeader("Content-Encoding", "gzip");
  response.setHeader("Content-Length", body.length);
  response.end(request.method === "HEAD" ? undefined : body);
}

/** Sends an error as plain text, for a person to read. */
export function sendSentence(response: ServerResponse, { message }: Error, status: number): void {
  response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8" });
  response.end(`${abridged(message).replace(/^./, (first) => first.toUpperCase())}.\n`);
}

/** Whether Accept-Encoding lists an encoding with a weight above zero. */
export function accepts({ headers }: IncomingMessage, encoding: "gzip" | "br"): boolean {
  const encodings = String(headers["accept-encoding"] ?? "").split(",");
  return encodings.some((part) => {
    const [name = "", weight = ""] = part.trim().split(/\s*;\s*/, 2);
    return name.toLowerCase() === encoding && !/^q=0(\.0*)?$/.test(weight);
  });
}
