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
const measurementAgeMaxMs = 10_000;
// A node is slow if it exceeds a multiple of the usual latency by this margin, which is too small for users to notice.
const slackMs = 10;
const slowFactor = 4;
const ejectionFirstMs = 1_000;
const ejectionLongestMs = 30_000;
// A node that is slow again within this time after its readmission has relapsed.
const relapseMs = 10_000;

interface SampleWindow {
  answers: number;
  fastestMs: number;
  endsAtMs: number;
  /** The previous window's fastest answer. */
  usualMs: number | undefined;
  closedAtMs: number;
}

/** Whether `elapsedMs` is far above the usual latency of other nodes. */
export function isSlow(elapsedMs: number, usualMs: number): boolean {
  return elapsedMs > usualMs * slowFactor + slackMs;
}

export class OutlierDetector {
  readonly #windows: Readonly<Record<TimedKind, SampleWindow>> = { read: emptyWindow(), write: emptyWindow() };
  #ejectionMs = 0;
  #isEjected = false;
  #readmittedAtMs = -Infinity;

  /** @returns whether this answer completed a window, so that the node can be compared with the others */
  recordAnswer(kind: TimedKind, elapsedMs: number, nowMs: number): boolean {
    const window = this.#windows[kind];
    if (window.answers === 0) window.endsAtMs = nowMs + windowMs;
    window.answers += 1;
    window.fastestMs = Math.min(window.fastestMs, elapsedMs);
    if (nowMs < window.endsAtMs || window.answers < answersMin) return false;
    window.usualMs = window.fastestMs;
    window.closedAtMs = nowMs;
    window.answers = 0;
    window.fastestMs = Infinity;
    return true;
  }

  /** The fastest recent answer; undefined if there are too few samples. */
  usualMs(kind: TimedKind, nowMs: number): number | undefined {
    const { usualMs, closedAtMs } = this.#windows[kind];
    return nowMs - closedAtMs <= measurementAgeMaxMs ? usualMs : undefined;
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
      this.#ejectionMs = isRelapse ? Math.min(ejectionLongestMs, this.#ejectionMs * 2) : ejectionFirstMs;
    }
    this.#isEjected = true;
    return this.#ejectionMs;
  }

  /** Ends the ejection, because the node is fast again. */
  readmit(nowMs: number): void {
    this.#isEjected = false;
    this.#readmittedAtMs = nowMs;
  }
}

function emptyWindow(): SampleWindow {
  return { answers: 0, fastestMs: Infinity, endsAtMs: 0, usualMs: undefined, closedAtMs: -Infinity };
}
