import type { EventQueue } from "./event-queue.js";
import type { HistoryPlan } from "./plan.js";
import type { Coverage } from "./coverage.js";
import { Prng } from "./prng.js";

/** The SuperNode's index in the network: above all DataNodes, below all clients. */
export const superNodeIndex = 39;

/**
 * A network that loses, duplicates and reorders messages. A message's fate depends only on the seed, its two ends and
 * the number of earlier messages on that link, so a shrunk plan keeps most of its random outcomes.
 */
export class Network {
  readonly #plan: HistoryPlan;
  readonly #queue: EventQueue;
  readonly #coverage: Coverage;
  readonly #prngByLink = new Map<number, Prng>();
  readonly #cutUntilMs = new Map<number, number>();
  #healed = false;

  constructor(plan: HistoryPlan, queue: EventQueue, coverage: Coverage) {
    this.#plan = plan;
    this.#queue = queue;
    this.#coverage = coverage;
  }

  /**
   * @param options.onLost called when the sender gives up on the message or its reply. It may never be called, and the
   *   message may still have arrived
   */
  send(options: { from: number; to: number; deliver: () => void; onLost: () => void }): void {
    const { from, to, deliver, onLost } = options;
    // A DataNode reaches its own replica without the network, and a crash takes down both ends.
    if (from === to) {
      this.#queue.after(0.05, deliver);
      return;
    }
    const { network } = this.#plan;
    const prng = this.#linkPrng(from, to);
    const lossDraw = prng.fraction();
    const delayMs = network.delayMs * (0.5 + prng.fraction());
    const lateMs = prng.fraction() < network.reordering ? prng.fraction() * network.lateMs : 0;
    const duplicateMs = prng.fraction() < network.duplication ? prng.fraction() * network.lateMs : undefined;
    const noticeAfterMs = prng.fraction() * 40;
    const senderNotices = prng.fraction() < 0.7;
    if (this.isCut(from, to) || (!this.#healed && lossDraw < network.loss)) {
      this.#coverage.count("message lost");
      if (senderNotices || this.#healed) this.#queue.after(noticeAfterMs, onLost);
      return;
    }
    if (this.#healed) {
      this.#queue.after(delayMs, deliver);
      return;
    }
    if (lateMs > 0) this.#coverage.count("message delayed");
    this.#queue.after(delayMs + lateMs, deliver);
    if (duplicateMs !== undefined) {
      this.#coverage.count("message duplicated");
      this.#queue.after(delayMs + duplicateMs, deliver);
    }
    // Sometimes the sender gives up although the message is only late.
    if (lateMs > noticeAfterMs && senderNotices) this.#queue.after(noticeAfterMs, onLost);
  }

  cut(a: number, b: number, forMs: number): void {
    if (a === b) return;
    this.#coverage.count("partition");
    for (const link of [linkOf(a, b), linkOf(b, a)]) {
      const until = this.#queue.nowMs + forMs;
      this.#cutUntilMs.set(link, Math.max(this.#cutUntilMs.get(link) ?? 0, until));
    }
  }

  isCut(from: number, to: number): boolean {
    return !this.#healed && (this.#cutUntilMs.get(linkOf(from, to)) ?? 0) > this.#queue.nowMs;
  }

  /** Delivers every message from now on. Messages already in flight are not affected. */
  heal(): void {
    this.#healed = true;
  }

  #linkPrng(from: number, to: number): Prng {
    const link = linkOf(from, to);
    return this.#prngByLink.getOrInsertComputed(link, () => new Prng(this.#plan.seed * 4099 + link + 1));
  }
}

function linkOf(from: number, to: number): number {
  return from * 64 + to;
}
