/**
 * Detects a node that answers but is much slower than the others, because of delayed messages, a stalled thread or a
 * dying disk. Such a node never looks dead, and would slow down every file that prefers it.
 *
 * A node counts as slow if even its fastest answer in a window is far behind the others: queues and busy files make
 * some answers slow, but not all. It is then ejected: it gets no new operations, and is probed periodically until it is
 * fast again. Each relapse doubles the ejection time, so that operations do not follow a flapping node.
 */

export type TimedKind = "read" | "write";

// A window needs this much time and this many answers, so that one hiccup does not decide.
const windowMs = 200;
const answersMin = 3;
// Older measurements are stale.
const freshMs = 10_000;
// A node is slow if it exceeds a multiple of the usual latency by this margin, which is too small for users to notice.
const slackMs = 10;
const factor = 4;
const ejectedFirstMs = 1_000;
const ejectedLongestMs = 30_000;
// A node that is slow again within this time after its readmission has relapsed.
const relapseMs = 10_000;

interface Window {
  answers: number;
  quickestMs: number;
  endsAtMs: number;
  /** The previous window's fastest answer. */
  usualMs: number | undefined;
  closedAtMs: number;
}

/** Whether `elapsedMs` is far above the usual latency of other nodes. */
export function isSlow(elapsedMs: number, usualMs: number): boolean {
  return elapsedMs > usualMs * factor + slackMs;
}

export class OutlierDetector {
  readonly #windows: Readonly<Record<TimedKind, Window>> = { read: emptyWindow(), write: emptyWindow() };
  #ejectedMs = 0;
  #isEjected = false;
  #readmittedAtMs = -Infinity;

  /** @returns whether this answer completed a window, so that the node can be compared with the others */
  answered(kind: TimedKind, elapsedMs: number, nowMs: number): boolean {
    const window = this.#windows[kind];
    if (window.answers === 0) window.endsAtMs = nowMs + windowMs;
    window.answers += 1;
    window.quickestMs = Math.min(window.quickestMs, elapsedMs);
    if (nowMs < window.endsAtMs || window.answers < answersMin) return false;
    window.usualMs = window.quickestMs;
    window.closedAtMs = nowMs;
    window.answers = 0;
    window.quickestMs = Infinity;
    return true;
  }

  /** The fastest recent answer; undefined if there are too few samples. */
  usualMs(kind: TimedKind, nowMs: number): number | undefined {
    const { usualMs, closedAtMs } = this.#windows[kind];
    return nowMs - closedAtMs <= freshMs ? usualMs : undefined;
  }

  get isEjected(): boolean {
    return this.#isEjected;
  }

  /**
   * Marks the node as slow, or still slow.
   * @returns how long to avoid it
   */
  eject(nowMs: number): number {
    if (!this.#isEjected) {
      const isRelapse = nowMs - this.#readmittedAtMs < relapseMs;
      this.#ejectedMs = isRelapse ? Math.min(ejectedLongestMs, this.#ejectedMs * 2) : ejectedFirstMs;
    }
    this.#isEjected = true;
    return this.#ejectedMs;
  }

  /** Ends the ejection, because the node is fast again. */
  readmit(nowMs: number): void {
    this.#isEjected = false;
    this.#readmittedAtMs = nowMs;
  }
}

function emptyWindow(): Window {
  return { answers: 0, quickestMs: Infinity, endsAtMs: 0, usualMs: undefined, closedAtMs: -Infinity };
}
