/**
 * Adds the gateway's refusals to the audit log. Refused requests never reach a DataNode, so their entries are sent to
 * one in the background. While no DataNode responds they queue in memory, bounded by the rate limit on refusals.
 */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, type Log, pause, QuorumError, type Right } from "@quorumfs/core";
import { RefusalLimit } from "@quorumfs/security";
import type { BucketNames } from "../buckets/bucket-names.js";
import type { Address } from "../http/address.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";

type Refusals = Parameters<QuorumFs["audit"]["recordRefusals"]>[0];
export type RefusedRequest = Refusals["refused"][number];

/** The queue's limit, which is enough for hours of refusals at the rate limit. */
const waitingMax = 10_000;
/** Keeps a message below 4 MiB. */
const perCallMax = 500;
const timeoutMs = 2000;
const retryMs = 1000;

/** The audit log's operation name for each right. */
export const operationByRight: Readonly<Record<Right, string>> = {
  read: "get",
  write: "put",
  delete: "delete",
  list: "list",
  admin: "admin",
  purge: "delete",
  bypass: "delete",
};

/**
 * A request as the audit log describes it. The object's key is in `path`. `key` is the name of the caller's access key,
 * and is empty until the caller is authenticated.
 */
export type Attempt = Pick<RefusedRequest, "operation" | "bucket" | "path" | "key">;

const operationByMethod: Readonly<Record<string, string>> = { GET: "get", HEAD: "stat", DELETE: "delete" };

export function attemptOf(head: RequestHead, { bucket = "", key: path }: Address): Attempt {
  const operation = operationByMethod[head.method] ?? "put";
  if (path !== undefined) return { operation, bucket, path, key: "" };
  if (operation === "get") return { operation: "list", bucket, path: parameterOf(head, "prefix") ?? "", key: "" };
  return { operation, bucket, path: "", key: "" };
}

export interface RefusalAuditOptions {
  readonly fs: Pick<QuorumFs, "audit">;
  readonly buckets: Pick<BucketNames, "isAudited">;
  readonly clock: Clock;
  readonly log: Log;
}

export class RefusalAudit {
  readonly #options: RefusalAuditOptions;
  readonly #limit: RefusalLimit;
  /** `refused` has single requests. `omitted` only counts those beyond the rate limit, by bucket and access key. */
  readonly #waiting: Refusals = { refused: [], omitted: [] };
  readonly #closing = new AbortController();
  #sending: Promise<void> | undefined;

  constructor(options: RefusalAuditOptions) {
    this.#options = options;
    this.#limit = new RefusalLimit(options.clock, (omitted) => this.#enqueue(this.#waiting.omitted, omitted));
  }

  /** Does nothing unless the bucket is audited. */
  record(refused: RefusedRequest): void {
    if (!this.#options.buckets.isAudited(refused.bucket)) return;
    // The path to log, which may be shortened; undefined if the refusal is beyond the rate limit.
    const path = this.#limit.admit(refused);
    if (path !== undefined) this.#enqueue(this.#waiting.refused, { ...refused, path });
  }

  /** Makes a last attempt to send the queued entries. Idempotent. */
  async close(): Promise<void> {
    this.#limit.endWindow();
    this.#closing.abort();
    await this.#sending;
  }

  #enqueue<Item>(queue: Item[], item: Item): void {
    if (queue.length < waitingMax) queue.push(item);
    else this.#options.log.error("audit.refusal-dropped", { reason: "too many entries are waiting for a DataNode" });
    this.#sending ??= this.#send();
  }

  async #send(): Promise<void> {
    const { fs, clock, log } = this.#options;
    const { refused, omitted } = this.#waiting;
    const { signal } = this.#closing;
    for (let failures = 0; refused.length + omitted.length > 0;) {
      const batch = { refused: refused.slice(0, perCallMax), omitted: omitted.slice(0, perCallMax) };
      try {
        await fs.audit.recordRefusals(batch, { timeoutMs });
        refused.splice(0, batch.refused.length);
        omitted.splice(0, batch.omitted.length);
        failures = 0;
      } catch (thrown) {
        failures += 1;
        const fields = { waiting: refused.length, reason: QuorumError.from(thrown).message };
        if (failures === 1 || signal.aborted) log.warn("audit.refusals-not-recorded", fields);
        if (signal.aborted) break;
        await pause(clock, retryMs, signal);
      }
    }
    this.#sending = undefined;
  }
}
