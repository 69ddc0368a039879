/** MinIO's health endpoints, used by Compose files, load balancers and `mc ready`. They need no access key. */
import type { Fault, Health } from "../health.js";
import { addressOf } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";

export const healthPrefix = "/minio/health/";

/** @returns undefined if this is not a health check. Signed requests never are, since a bucket may be called `minio`. */
export function answerHealth(
  head: RequestHead,
  { health, domains }: { readonly health: Pick<Health, "check" | "readiness">; readonly domains: readonly string[] },
): Promise<Answer> | undefined {
  const { method, path, headers, query } = head;
  if (!path.startsWith(healthPrefix) || (method !== "GET" && method !== "HEAD")) return undefined;
  // In a virtual-hosted request, the key is the whole path, so it matches none of the health endpoints below.
  const { key } = addressOf(head, domains);
  if (headers["authorization"] !== undefined || query.some(([name]) => name.endsWith("Signature"))) return undefined;
  if (key === "health/live") return Promise.resolve({ status: 200 });
  if (key === "health/ready") return health.readiness().then(answerOf);
  if (key === "health/cluster/read") return health.check().then(({ reads }) => answerOf(reads));
  if (key === "health/cluster") return health.check().then(({ writes }) => answerOf(writes));
  return undefined;
}

function answerOf(fault: Fault | undefined): Answer {
  if (!fault) return { status: 200 };
  const body = Buffer.from(JSON.stringify({ status: "failing", code: fault.code, reason: fault.reason }));
  return { status: 503, headers: { "Content-Type": "application/json" }, body };
}
