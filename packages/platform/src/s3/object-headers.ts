/**
 * An object's headers are stored as the file's attributes: `x-amz-meta-owner` is the attribute `owner`, and
 * `Content-Type` is `content-type`. So what one client sets is seen by all others.
 *
 * Attributes are text. Clients may send it as UTF-8 or as RFC 2047 encoded words. As in S3, `x-amz-meta-…` comes back
 * as an encoded word unless it is ASCII; the standard headers come back as UTF-8, because browsers read them.
 */
import { decodeWords } from "../encoded-words.js";
import { reservedPrefix } from "./content-facts.js";

export const metaPrefix = "x-amz-meta-";
const standardHeaders = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-type",
  "expires",
] as const;
export const standardHeaderSet: ReadonlySet<string> = new Set(standardHeaders);
/** The names, in lower case, that a header can have. */
export const headerName = /^[a-z0-9!#$%&'*+.^_`|~-]+$/;
export const unfitForHeader = /[\u0000-\u0008\u000a-\u001f\u007f]/;

/** @param headers as Node.js provides them @returns also the size of the user's metadata, which S3 limits */
export function parseObjectHeaders(headers: Readonly<Record<string, string | undefined>>): {
  readonly attributes: Record<string, string>;
  readonly metadataBytes: number;
} {
  const attributes: [string, string][] = [];
  let bytes = 0;
  for (const name in headers) {
    const value = headers[name];
    if (value === undefined) continue;
    if (name.startsWith(metaPrefix)) {
      const meta = name.slice(metaPrefix.length);
      const text = decodeWords(textOf(value));
      bytes += meta.length + Buffer.byteLength(text);
      // Metadata must not take the place of a standard header, or of an attribute of the gateway.
      attributes.push([
        standardHeaderSet.has(meta) || meta.startsWith(reservedPrefix) ? metaPrefix + meta : meta,
        text,
      ]);
    } else if (standardHeaderSet.has(name)) {
      const rawText = textOf(name === "content-encoding" ? withoutChunked(value) : value);
      const text = decodeWords(rawText);
      if (rawText !== "") attributes.push([name, unfitForHeader.test(text) ? rawText : text]);
    }
  }
  return { attributes: Object.fromEntries(attributes), metadataBytes: bytes };
}

/** `aws-chunked` describes the transfer, not the object. */
function withoutChunked(encoding: string): string {
  if (!/aws-chunked/i.test(encoding)) return encoding;
  return encoding
    .split(",")
    .map((token) => token.trim())
    .filter((token) => token.toLowerCase() !== "aws-chunked")
    .join(", ");
}

/** Clients send UTF-8, and Node.js provides one character for each byte. */
function textOf(value: string): string {
  if (!/[\u0080-\u00ff]/.test(value)) return value;
  const bytes = Buffer.from(value, "latin1");
  const decoded = bytes.toString("utf8");
  // A value that is not valid UTF-8 is taken as Latin-1.
  return decoded.includes("\u{fffd}") ? value : decoded;
}
