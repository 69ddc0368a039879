/**
 * Lets web pages call the gateway. This is safe because a browser attaches no credentials that the gateway accepts, so
 * a page can only do what its own signatures or anonymous access allow.
 */
import type { CorsRule } from "@quorumfs/core";
import type { AnswerHeaders } from "./answer.js";
import type { RequestHead } from "./request-head.js";

const preflightSeconds = 3600;

/** @returns undefined if the request has no origin, or its origin is not allowed */
export function corsHeaders({ method, headers }: RequestHead, origins: readonly string[]): AnswerHeaders | undefined {
  const { origin } = headers;
  if (origin === undefined) return undefined;
  const allowsAnyOrigin = origins.includes("*");
  if (!allowsAnyOrigin && !origins.includes(origin)) return undefined;
  return {
    "Access-Control-Allow-Origin": allowsAnyOrigin ? "*" : origin,
    // By default, scripts can read almost no response headers.
    "Access-Control-Expose-Headers": "*, ETag, Location, x-amz-request-id, x-amz-version-id",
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
    "Access-Control-Expose-Headers": rule.exposeHeaders?.join(", "),
    "Access-Control-Max-Age": rule.maxAgeSeconds,
    Vary: "Origin, Access-Control-Request-Headers, Access-Control-Request-Method",
  };
}

/** Case-insensitive. A `*` in a pattern stands for any text. */
function matches(patterns: readonly string[], given: string): boolean {
  const text = given.toLowerCase();
  return patterns.some((pattern) => {
    const [start = "", end] = pattern.toLowerCase().split("*");
    return end === undefined ? text === start : text.startsWith(start) && text.slice(start.length).endsWith(end);
  });
}
