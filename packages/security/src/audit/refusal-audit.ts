/**
 * Adds the refusals of a gateway or a SuperNode to the audit log. These requests never reach a DataNode, so their
 * entries are sent to one in the background. While no DataNode responds they queue in memory, bounded by the rate limit
 * on refusals.
 */
import { type Clock, type Log, pause, QuorumError } from "@quorumfs/core";
import type { RecordRefusalsRequest, RefusedRequest } from "@quorumfs/proto";
import { RefusalLimit } from "./refusal-limit.js";

/** The queue's limit, which is enough for hours of refusals at the rate limit. */
const waitingMax = 10_000;
/** Keeps a message below 4 MiB. */
const perCallMax = 500;
const timeoutMs = 2000;
const retryMs = 1000;

export interface RefusalAuditOptions {
  /** Passes entries to any DataNode. */
  readonly send: (refusals: RecordRefusalsRequest, options: { readonly timeoutMs: number }) => Promise<void>;
  readonly isAudited: (bucket: string) => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export class RefusalAudit {
  readonly #options: RefusalAuditOptions;
  readonly #limit: RefusalLimit;
  /** `refused` has single requests. `omitted` only counts those beyond the rate limit, by bucket and access key. */
  readonly #waiting: RecordRefusalsRequest = { refused: [], omitted: [] };
  readonly #closing = new AbortController();
  #sending: Promise<void> | undefined;

  constructor(options: RefusalAuditOptions) {
    this.#options = options;
    this.#limit = new RefusalLimit(options.clock, (omitted) => this.#enqueue(this.#waiting.omitted, omitted));
  }

  /** Does nothing unless the bucket is audited. */
  record(refused: RefusedRequest): void {
    if (!this.#options.isAudited(refused.bucket)) return;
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
    const { send, clock, log } = this.#options;
    const { refused, omitted } = this.#waiting;
    const { signal } = this.#closing;
    for (let failures = 0; refused.length + omitted.length > 0;) {
      const batch = { refused: refused.slice(0, perCallMax), omitted: omitted.slice(0, perCallMax) };
      try {
        await send(batch, { timeoutMs });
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
