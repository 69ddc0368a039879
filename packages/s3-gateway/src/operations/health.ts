/** MinIO's health endpoints, used by Compose files, load balancers and `mc ready`. They need no access key. */
import type { IncomingMessage } from "node:http";
import { addressOf } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { ResponderOptions } from "./responder.js";

export const healthPrefix = "/minio/health/";

/** Whether this is HAProxy's default check, or the like. MinIO answers it as it does `live`. */
export function isBareOptions({ method, url, headers }: Pick<IncomingMessage, "method" | "url" | "headers">): boolean {
  return method === "OPTIONS" && (url === "/" || url === "*") && headers.origin === undefined;
}

/** @returns undefined if this is not a health check. Signed requests never are, since a bucket may be called `minio`. */
export function answerHealth(
  head: RequestHead,
  {
    health,
    maintenance,
    domains,
  }: Pick<ResponderOptions, "health" | "maintenance"> & { readonly domains: readonly string[] },
): Promise<Answer> | undefined {
  const { method, path, headers, query } = head;
  if (isBareOptions({ method, url: path, headers })) return Promise.resolve({ status: 200 });
  // HAProxy uses OPTIONS unless it is given a method. With an origin, that is a browser's preflight.
  const isProbe = method === "GET" || method === "HEAD" || (method === "OPTIONS" && headers["origin"] === undefined);
  if (!isProbe || !path.startsWith(healthPrefix)) return undefined;
  // In a virtual-hosted request, the key is the whole path, so it matches none of the health endpoints below.
  const { key } = addressOf(head, domains);
  if (headers["authorization"] !== undefined || query.some(([name]) => name.endsWith("Signature"))) return undefined;
  if (key === "health/live") return Promise.resolve({ status: 200 });
  if (key === "health/ready") return health.readiness().then((fault) => answerOf(fault, 503));
  if (key !== "health/cluster" && key !== "health/cluster/read") return undefined;
  const requests = key === "health/cluster" ? "writes" : "reads";
  if (!query.some(([name, value]) => name === "maintenance" && value === "true"))
    return health.check().then((verdict) => answerOf(verdict[requests], 503));
  return maintenance
    .objections()
    .then(({ [requests]: reason }) => answerOf(reason === undefined ? undefined : { code: "needed", reason }, 412));
}

function answerOf(fault: { readonly code: string; readonly reason: string } | undefined, status: 412 | 503): Answer {
  if (!fault) return { status: 200 };
  const body = Buffer.from(JSON.stringify({ status: "failing", code: fault.code, reason: fault.reason }));
  return { status, headers: { "Content-Type": "application/json" }, body };
}
