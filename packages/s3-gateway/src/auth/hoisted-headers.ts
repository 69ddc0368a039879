/** SDKs that sign a URL move headers into its query, so that the user of the URL need not send them. */
import type { RequestHead } from "../http/request-head.js";

// Query parameters that are part of the signature, and so are not headers.
const signatureParameters = new Set([
  "x-amz-algorithm",
  "x-amz-content-sha256",
  "x-amz-credential",
  "x-amz-date",
  "x-amz-expires",
  "x-amz-security-token",
  "x-amz-signature",
  "x-amz-signedheaders",
]);

/** Returns the hoisted headers in the form of request headers: lower-case names and Latin-1 values. */
export function hoistedHeaders({ query }: Pick<RequestHead, "query">): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [parameter, value] of query) {
    const name = parameter.toLowerCase();
    const isHeader = name === "content-type" || name === "content-md5" || name.startsWith("x-amz-");
    if (isHeader && !signatureParameters.has(name)) headers[name] = latin1OfUtf8(value);
  }
  return headers;
}

/** Returns the text's UTF-8 bytes as a Latin-1 string. */
export function latin1OfUtf8(text: string): string {
  return Buffer.from(text).toString("latin1");
}
