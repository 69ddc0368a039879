/**
 * Lets web pages call the gateway. This is safe because a browser attaches no credentials that the gateway accepts, so
 * a page can only do what its own signatures or anonymous access allow. A proxy may accept cookies, however, so as in
 * S3, the origin `*` does not let a page send credentials. A name or a pattern does.
 */
import type { CorsRule } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";
import type { Answer, AnswerHeaders } from "./answer.js";
import type { RequestHead } from "./request-head.js";

const preflightSeconds = 3600;
const exposeHeader = "Access-Control-Expose-Headers";

/** @returns undefined if the request has no origin, or its origin is not allowed */
export function corsHeaders({ method, headers }: RequestHead, origins: readonly string[]): AnswerHeaders | undefined {
  const { origin } = headers;
  if (origin === undefined) return undefined;
  const isNamed = origins.some((pattern) => pattern !== "*" && isMatch(pattern, origin));
  if (!isNamed && !origins.includes("*")) return undefined;
  return {
    "Access-Control-Allow-Origin": isNamed ? origin : "*",
    "Access-Control-Allow-Credentials": isNamed ? "true" : undefined,
    // By default, scripts can read almost no response headers.
    [exposeHeader]: "*, ETag, Location, x-amz-request-id, x-amz-version-id",
    ...(method === "OPTIONS" && {
      "Access-Control-Allow-Methods": "GET, HEAD, PUT, POST, DELETE",
      "Access-Control-Allow-Headers": headers["access-control-request-headers"] ?? "*",
      "Access-Control-Max-Age": preflightSeconds,
    }),
  };
}

/** @returns undefined if none of the bucket's rules allows the request */
export function bucketCorsHeaders(head: RequestHead, rules: readonly CorsRule[]): AnswerHeaders | undefined {
  const { origin = "", "access-control-request-method": method = head.method } = head.headers;
  const requestedHeaders = head.headers["access-control-request-headers"];
  const names = requestedHeaders?.split(/[\s,]+/).filter((name) => name !== "") ?? [];
  const rule = rules.find(
    ({ origins, methods, headers = [] }) =>
      matches(origins, origin) && methods.includes(method) && names.every((name) => matches(headers, name)),
  );
  if (!rule) return undefined;
  const allowsAnyOrigin = rule.origins.includes("*");
  return {
    "Access-Control-Allow-Origin": allowsAnyOrigin ? "*" : origin,
    "Access-Control-Allow-Credentials": allowsAnyOrigin ? undefined : "true",
    "Access-Control-Allow-Methods": rule.methods.join(", "),
    "Access-Control-Allow-Headers": requestedHeaders,
    [exposeHeader]: rule.exposeHeaders?.join(", "),
    "Access-Control-Max-Age": rule.maxAgeSeconds,
    Vary: "Origin, Access-Control-Request-Headers, Access-Control-Request-Method",
  };
}

/** @param isAllowed whether the request has got CORS headers. @throws S3Error */
export function answerPreflight({ headers }: RequestHead, isAllowed: boolean): Answer {
  if (headers["origin"] === undefined || headers["access-control-request-method"] === undefined) {
    throw new S3Error("InvalidRequest", "Insufficient information. Origin and Access-Control-Request-Method needed.");
  }
  if (isAllowed) return { status: 200 };
  throw new S3Error("AccessDenied", "CORSResponse: This CORS request is not allowed.");
}

/** In a request with credentials, a browser takes `*` for the name of a header. So this adds the names to `cors`. */
export function exposeByName(cors: AnswerHeaders, headers: AnswerHeaders | undefined): void {
  const exposed = cors[exposeHeader];
  if (typeof exposed !== "string" || cors["Access-Control-Allow-Credentials"] === undefined) return;
  const names = exposed.split(", ");
  if (names.includes("*"))
    cors[exposeHeader] = [...new Set([...names, "Date", ...Object.keys(headers ?? {})])].join(", ");
}

function matches(patterns: readonly string[], given: string): boolean {
  return patterns.some((pattern) => isMatch(pattern, given));
}

/** Case-insensitive. A `*` in the pattern stands for any text. */
function isMatch(pattern: string, given: string): boolean {
  const text = given.toLowerCase();
  const [start = "", ...middles] = pattern.toLowerCase().split("*");
  const end = middles.pop();
  if (end === undefined) return text === start;
  if (!text.startsWith(start)) return false;
  let rest = text.slice(start.length);
  for (const middle of middles) {
    const at = rest.indexOf(middle);
    if (at < 0) return false;
    rest = rest.slice(at + middle.length);
  }
  return rest.endsWith(end);
}
