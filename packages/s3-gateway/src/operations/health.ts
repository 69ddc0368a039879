/** MinIO's health endpoints, used by Compose files, load balancers and `mc ready`. They need no access key. */
import { addressOf } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { GatewayContext } from "./call.js";

/** The endpoint is public, so the cluster is probed at most this often. */
const probeEveryMs = 1_000;
const probeTimeoutMs = 3_000;

export class Health {
  readonly #context: Pick<GatewayContext, "fs" | "clock">;
  #probe: Promise<boolean> | undefined;
  #staleAtMs = 0;

  constructor(context: Pick<GatewayContext, "fs" | "clock">) {
    this.#context = context;
  }

  /**
   * @returns undefined if this is not a health check. Signed requests never are, since a bucket may be called `minio`.
   */
  answer(head: RequestHead, domains: readonly string[]): Promise<Answer> | undefined {
    const { method, path, headers, query } = head;
    if (!path.startsWith("/minio/health/") || (method !== "GET" && method !== "HEAD")) return undefined;
    // In a virtual-hosted request, the key is the whole path, so it matches none of the health endpoints below.
    const { key } = addressOf(head, domains);
    if (headers["authorization"] !== undefined || query.some(([name]) => name.endsWith("Signature"))) return undefined;
    if (key === "health/live" || key === "health/ready") return Promise.resolve({ status: 200 });
    if (key !== "health/cluster" && key !== "health/cluster/read") return undefined;
    return this.#hasQuorum().then((hasQuorum) => ({ status: hasQuorum ? 200 : 503 }));
  }

  #hasQuorum(): Promise<boolean> {
    const { clock } = this.#context;
    if (this.#probe && clock.nowMs() < this.#staleAtMs) return this.#probe;
    // All requests share this probe for as long as it runs.
    this.#staleAtMs = Infinity;
    return (this.#probe = this.#canList().finally(() => (this.#staleAtMs = clock.nowMs() + probeEveryMs)));
  }

  /** A listing needs a quorum of every partition, and no SuperNode. */
  async #canList(): Promise<boolean> {
    const { fs } = this.#context;
    try {
      const buckets = fs.buckets.known();
      // Prefer a bucket without an audit log, which could record every probe.
      const bucket = buckets.find(({ audit }) => audit === "off") ?? buckets[0];
      if (!bucket) return true;
      const options = { prefix: ".health-check/", pageSize: 1, timeoutMs: probeTimeoutMs };
      for await (const _entry of fs.list(bucket.name, options)) break;
      return true;
    } catch {
      return false;
    }
  }
}
