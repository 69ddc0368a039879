/**
 * The canonical request that both sides compute for SigV4. Clients escape paths and queries differently, so both are
 * decoded and escaped again. Header values are the raw bytes, as Latin-1.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
 */
import { decodePercent, type RequestHead } from "../http/request-head.js";

export interface CanonicalOptions {
  /** In lower case, in the order of the signature. */
  readonly signedHeaders: readonly string[];
  /** The payload's SHA-256 in hex, or a keyword such as `UNSIGNED-PAYLOAD`. */
  readonly payload: string;
  /** Headers as the client sent them, if a proxy has rewritten or dropped them. */
  readonly originals?: ReadonlyMap<string, string> | undefined;
  readonly urlForm?: UrlForm | undefined;
}

/** MinIO's clients do not sort the values of a repeated parameter, and curl before 8.3 signs the URL as it is typed. */
export const urlForms = ["canonical", "values unsorted", "as sent"] as const;
export type UrlForm = (typeof urlForms)[number];

export function canonicalRequest(head: RequestHead, options: CanonicalOptions): string {
  const { signedHeaders, payload, originals, urlForm = "canonical" } = options;
  let headers = "";
  for (const name of signedHeaders) {
    headers += `${name}:${originals?.get(name) ?? withSingleSpaces(headerValue(head, name))}\n`;
  }
  const url =
    urlForm === "as sent"
      ? `${head.path}\n${head.rawQuery}`
      : `${canonicalPath(head.path)}\n${canonicalQuery(head.query, urlForm === "values unsorted")}`;
  return `${head.method}\n${url}\n${headers}\n${signedHeaders.join(";")}\n${payload}`;
}

/** Joins repeated headers with a bare comma. */
export function headerValue(
  { headers, rawHeaders }: Pick<RequestHead, "headers" | "rawHeaders">,
  name: string,
): string {
  // Names come from the client, so inherited properties such as `constructor` must not match.
  const joined = Object.hasOwn(headers, name) ? (headers[name] ?? "") : "";
  // Node.js joins repeated headers with ", ", which could also occur within a single value.
  return joined.includes(", ") ? (joinedValues(rawHeaders, name) ?? joined) : joined;
}

function withSingleSpaces(value: string): string {
  return value.includes("  ") || value.includes("\t") ? value.replace(/[ \t]+/g, " ") : value;
}

/** @returns undefined unless the header is repeated */
function joinedValues(rawHeaders: readonly string[], name: string): string | undefined {
  const values = rawHeaders.filter((_, index) => index % 2 === 1 && rawHeaders[index - 1]?.toLowerCase() === name);
  return values.length > 1 ? values.join(",") : undefined;
}

const plainPath = /^[A-Za-z0-9\-._~/]*$/;
const plainText = /^[A-Za-z0-9\-._~]*$/;

function canonicalPath(path: string): string {
  return plainPath.test(path) ? path : escapeText(decodePercent(path)).replaceAll("%2F", "/");
}

function canonicalQuery(query: RequestHead["query"], keepsValueOrder: boolean): string {
  const pairs = query
    .filter(([name]) => name !== "X-Amz-Signature")
    .map(([name, value]) => [escapeText(name), escapeText(value)] as const);
  // Sort by name first, so that `a=1` comes before `a-b=1` although `-` is less than `=`.
  if (pairs.length > 1) pairs.sort(([a, x], [b, y]) => compare(a, b) || (keepsValueOrder ? 0 : compare(x, y)));
  return pairs.map(([name, value]) => `${name}=${value}`).join("&");
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Escapes all but letters, digits and `-._~`, per RFC 3986. encodeURIComponent skips five more characters. */
function escapeText(text: string): string {
  if (plainText.test(text)) return text;
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
