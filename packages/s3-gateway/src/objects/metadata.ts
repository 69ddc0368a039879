/**
 * An object's headers are stored as the file's attributes: `x-amz-meta-owner` is the attribute `owner`, and
 * `Content-Type` is `content-type`. So what one client sets is seen by all others.
 *
 * Attributes are text. Clients may send it as UTF-8 or as RFC 2047 encoded words. As in S3, `x-amz-meta-…` comes back
 * as an encoded word unless it is ASCII; the standard headers come back as UTF-8, because browsers read them.
 */
import type { FileInfo } from "@quorumfs/client";
import { decodeWords, encodeWord } from "@quorumfs/platform";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { reservedPrefix } from "./content-facts.js";

const metaPrefix = "x-amz-meta-";
const standardHeaders = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-type",
  "expires",
] as const;
const standardHeaderSet: ReadonlySet<string> = new Set(standardHeaders);

/** S3's limit on the total size of names and values. */
const metadataBytesMax = 2048;
const headerName = /^[a-z0-9!#$%&'*+.^_`|~-]+$/;
const unfitForHeader = /[\u0000-\u0008\u000a-\u001f\u007f]/;
export const contentTypeDefault = "binary/octet-stream";

/** @throws S3Error `MetadataTooLarge` */
export function attributesOfHeaders(headers: RequestHead["headers"]): Record<string, string> {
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
  if (bytes > metadataBytesMax) {
    throw new S3Error("MetadataTooLarge", "Your metadata headers exceed the maximum allowed metadata size.", {
      elements: { Size: String(bytes), MaxSizeAllowed: String(metadataBytesMax) },
    });
  }
  return Object.fromEntries(attributes);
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

export function headersOfAttributes({ attributes }: Pick<FileInfo, "attributes">): AnswerHeaders {
  const headers: AnswerHeaders = { "Content-Type": contentTypeDefault };
  // The number of attributes that cannot be sent as a header.
  let missing = 0;
  for (const attribute in attributes) {
    if (attribute.startsWith(reservedPrefix)) continue;
    const name = attribute.toLowerCase();
    const value = attributes[attribute] ?? "";
    if (standardHeaderSet.has(name)) {
      if (unfitForHeader.test(value)) missing += 1;
      else headers[name === "content-type" ? "Content-Type" : name] = bytesOf(value);
    } else if (headerName.test(name)) {
      headers[name.startsWith(metaPrefix) ? name : metaPrefix + name] = encodeWord(value);
    } else missing += 1;
  }
  if (missing > 0) headers["x-amz-missing-meta"] = missing;
  return headers;
}

/** Clients send UTF-8, and Node.js provides one character for each byte. */
function textOf(value: string): string {
  if (!/[\u0080-\u00ff]/.test(value)) return value;
  const bytes = Buffer.from(value, "latin1");
  const decoded = bytes.toString("utf8");
  // A value that is not valid UTF-8 is taken as Latin-1.
  return decoded.includes("\u{fffd}") ? value : decoded;
}

/** The reverse of {@link textOf}: one character for each byte of the UTF-8. */
function bytesOf(text: string): string {
  return /^[\u0000-\u007f]*$/.test(text) ? text : Buffer.from(text).toString("latin1");
}
