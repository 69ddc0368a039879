/**
 * Reports the head of the audit log (its entry count and latest hash) to the SuperNode every 10 seconds, which makes
 * any change to earlier entries detectable. Expired entries are deleted only after the SuperNode knows that they
 * expired, so that a deletion cannot be disguised as expiry.
 *
 * The same goes for the inherited logs of nodes that have left, which tells the SuperNode who has them now.
 */
import { type CancelTimer, type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { RecordAuditHeadRequest } from "@quorumfs/proto";
import type { AuditLog } from "./audit-log.js";
import type { InheritedLogs } from "./inherited-logs.js";
import { headAt, type StoredLog } from "./stored-log.js";

const reportEveryMs = 10_000;

export interface AuditHeadsOptions {
  readonly audit: AuditLog;
  readonly inherited: Pick<InheritedLogs, "all" | "removeObsolete">;
  readonly hasLeft: (node: number) => boolean;
  readonly node: () => number;
  /** Sends a head to the SuperNode. `isLast` is set at shutdown, when the usual connection is already closed. */
  readonly record: (request: RecordAuditHeadRequest, isLast: boolean) => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
}

export class AuditHeads {
  readonly #options: AuditHeadsOptions;
  #cancelTimer: CancelTimer | undefined;
  /** A summary of each log's last successful report, so that an unchanged head is not sent again. */
  readonly #lastReported = new WeakMap<StoredLog, string>();

  constructor(options: AuditHeadsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#cancelTimer = this.#options.clock.after(reportEveryMs, () => {
      this.#options.audit.rotateIfIdle();
      void this.report().then(() => this.#cancelTimer && this.start());
    });
  }

  /** Never rejects, because the next report supersedes a failed one. @returns whether the SuperNode has all heads */
  async report(isLast = false): Promise<boolean> {
    const { audit, inherited, hasLeft, log } = this.#options;
    try {
      await this.#reportOn(audit, isLast);
      for (const copy of inherited.all) {
        // The writer of a copy is still a member if its removal was called off. It then reports on its log itself.
        await (hasLeft(copy.node) ? this.#reportOn(copy, isLast) : copy.removeExpired(copy.expired));
      }
      await inherited.removeObsolete();
      return true;
    } catch (thrown) {
      log.warn("audit.head-not-recorded", { reason: QuorumError.from(thrown).message });
      return false;
    }
  }

  async #reportOn(audit: StoredLog, isLast: boolean): Promise<void> {
    const { node, record } = this.#options;
    const { position, expired } = audit;
    const summary = `${position?.hash} ${expired}`;
    if (!position || summary === this.#lastReported.get(audit)) return;
    await record({ head: headAt(node(), position), expiredEntries: expired }, isLast);
    this.#lastReported.set(audit, summary);
    await audit.removeExpired(expired);
  }

  /** Reports the final head, unless the node never started serving. Idempotent. */
  async close(): Promise<void> {
    const isStarted = this.#cancelTimer !== undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (isStarted) await this.report(true);
  }
}
