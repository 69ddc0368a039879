/**
 * Reports the head of the audit log (its entry count and latest hash) to the SuperNode every 10 seconds, which makes
 * any change to earlier entries detectable. Expired entries are deleted only after the SuperNode knows that they
 * expired, so that a deletion cannot be disguised as expiry.
 */
import { type CancelTimer, type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { RecordAuditHeadRequest } from "@quorumfs/proto";
import type { AuditLog } from "./audit-log.js";

const reportEveryMs = 10_000;

export interface AuditHeadsOptions {
  readonly audit: AuditLog;
  readonly node: () => number;
  /** Sends a head to the SuperNode. `isLast` is set at shutdown, when the usual connection is already closed. */
  readonly record: (request: RecordAuditHeadRequest, isLast: boolean) => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
}

export class AuditHeads {
  readonly #options: AuditHeadsOptions;
  #cancelTimer: CancelTimer | undefined;
  /** A summary of the last successful report, so that an unchanged head is not sent again. */
  #lastReported = "";

  constructor(options: AuditHeadsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#cancelTimer = this.#options.clock.after(reportEveryMs, () => {
      this.#options.audit.rotateIfIdle();
      void this.report().then(() => this.#cancelTimer && this.start());
    });
  }

  /** Never rejects, because the next report supersedes a failed one. */
  async report(isLast = false): Promise<void> {
    const { audit, node, record, log } = this.#options;
    const { position, expired } = audit;
    if (!position) return;
    const summary = `${position.hash} ${expired}`;
    if (summary === this.#lastReported) return;
    const { entries } = position;
    // The SuperNode fills in `atMs` by its own clock.
    const head = {
      node: node(),
      log: Buffer.from(position.log, "hex"),
      entries,
      hash: Buffer.from(position.hash, "hex"),
      atMs: 0,
    };
    try {
      await record({ head, expiredEntries: expired }, isLast);
      this.#lastReported = summary;
      await audit.removeExpired(expired);
    } catch (thrown) {
      log.warn("audit.head-not-recorded", { reason: QuorumError.from(thrown).message });
    }
  }

  /** Reports the final head, unless the node never started serving. Idempotent. */
  async close(): Promise<void> {
    const isStarted = this.#cancelTimer !== undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (isStarted) await this.report(true);
  }
}
