/** Requests for MinIO's pages of metrics, and the token that `mc admin prometheus generate` makes for them. */
import { createHmac } from "node:crypto";
import { decide, isRecord, noPolicy, tryParseJson } from "@quorumfs/core";
import { type Credentials, type Identity, identityOf, requireReach } from "../auth/identity.js";
import { RequestOrigin } from "../auth/origin.js";
import { isSameText } from "../auth/same-text.js";
import type { Address } from "../http/address.js";
import type { RequestHead } from "../http/request-head.js";
import type { Incoming, Responder, ResponderOptions } from "../operations/responder.js";
import { S3Error } from "../s3-error.js";

/** `node` has only the figures of this gateway. */
export type MetricsScope = "cluster" | "node";

const scopes = new Map<string | undefined, MetricsScope>([
  ["v2/metrics/cluster", "cluster"],
  ["v2/metrics/node", "node"],
]);

const hashes = new Map<unknown, string>(["256", "384", "512"].map((bits) => [`HS${bits}`, `sha${bits}`]));

/** @returns undefined for other requests. Signed ones always are, since a bucket may be called `minio`. */
export function metricsScopeOf({ method, headers, query }: RequestHead, address: Address): MetricsScope | undefined {
  if (address.bucket !== "minio" || address.isBucketInHost || (method !== "GET" && method !== "HEAD")) return undefined;
  const isSigned = headers["authorization"]?.startsWith("AWS") || query.some(([name]) => name.endsWith("Signature"));
  return isSigned ? undefined : scopes.get(address.key);
}

export function metricsResponder(
  incoming: Incoming,
  options: ResponderOptions,
  page: () => Promise<string>,
): Responder {
  const { exchange, head } = incoming;
  const { context, credentials, config, reports, refusals, proxies } = options;
  return {
    operation: "Metrics",
    async answer() {
      if (config.minioMetrics !== "public") {
        const origin = new RequestOrigin(exchange.request, proxies);
        const scraper = admitScraper(head, { credentials, origin, wallMs: context.clock.wallMs() });
        requireReach(scraper, exchange.request);
        reports.keyUsed(scraper.name);
      }
      const headers = { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" };
      return { status: 200, headers, body: await page() };
    },
    failed({ status, code }) {
      if (status === 403) refusals.logAdminCall(incoming, { call: head.path, code });
    },
  };
}

/**
 * The token is a JWT whose subject is an access key, signed with that key's secret.
 *
 * @throws S3Error `AccessDenied`
 */
function admitScraper(
  { headers }: RequestHead,
  { credentials, origin, wallMs }: { credentials: Credentials; origin: RequestOrigin; wallMs: number },
): Identity {
  const [, head = "", body = "", signature = ""] =
    /^Bearer ([\w-]+)\.([\w-]+)\.([\w-]+)$/i.exec(headers["authorization"] ?? "") ?? [];
  const hash = hashes.get(fieldsOf(head)["alg"]);
  const { iss, sub, exp } = fieldsOf(body);
  const credential = typeof sub === "string" ? credentials.find(sub, wallMs) : undefined;
  const isGenuine =
    hash !== undefined &&
    credential !== undefined &&
    isSameText(signature, createHmac(hash, credential.secretKey).update(`${head}.${body}`).digest("base64url"));
  const isCurrent = exp === undefined || (typeof exp === "number" && wallMs < exp * 1000);
  if (!isGenuine || !isCurrent || iss !== "prometheus") {
    throw new S3Error("AccessDenied", "These metrics need a valid bearer token from `mc admin prometheus generate`.");
  }
  const identity = identityOf(credential, credentials);
  const { outcome } = decide({ identity, request: { action: "admin:Prometheus" }, origin, wallMs }, noPolicy);
  if (outcome === "allowed") return identity;
  throw new S3Error("AccessDenied", "The token's access key needs the right observe, or the action admin:Prometheus.");
}

function fieldsOf(part: string): Readonly<Record<string, unknown>> {
  const parsed = tryParseJson(Buffer.from(part, "base64url").toString());
  return isRecord(parsed) ? parsed : {};
}
