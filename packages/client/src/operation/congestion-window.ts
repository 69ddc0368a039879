import type { Turn } from "@quorumfs/core";
import type { QueueLimit } from "./queue-limit.js";

// The window never shrinks below this, because two requests detect the end of an overload sooner than one.
const sizeMin = 2;
// The window shrinks to this fraction on a refusal, but only once per burst of refusals.
const shrinkFactor = 0.7;
const shrinkEveryMs = 50;
// The window grows by one, plus this fraction, for each full window of answers.
const growthFraction = 0.02;

/**
 * Limits how many operations run at once; the rest queue in order. Like TCP's congestion window, the limit shrinks when
 * the server refuses requests and grows slowly when it does not.
 */
export class CongestionWindow {
  readonly #sizeMax: number;
  #size: number;
  #shrunkAtMs = -Infinity;
  readonly #queueLimit: QueueLimit;
  #running = 0;
  /** Those of the running operations that wait for a node to come back. */
  #stalled = 0;
  #waiting: Turn[] = [];
  #head = 0;
  #isAdmitting = false;
  #holds = 0;

  constructor(size: number, queueLimit: QueueLimit) {
    this.#sizeMax = size;
    this.#size = size;
    this.#queueLimit = queueLimit;
  }

  /** Operations that wait for their turn. */
  get waiting(): number {
    return this.#waiting.length - this.#head;
  }

  /** Called when the server is overloaded. */
  shrink(nowMs: number): void {
    if (nowMs - this.#shrunkAtMs < shrinkEveryMs) return;
    this.#shrunkAtMs = nowMs;
    const used = Math.min(this.#size, this.#running - this.#stalled);
    this.#size = Math.max(Math.min(sizeMin, this.#sizeMax), used * shrinkFactor);
  }

  /** Called when the server has completed a request. */
  grow(): void {
    if (this.#size < this.#sizeMax) this.#size = Math.min(this.#sizeMax, this.#size + 1 / this.#size + growthFraction);
  }

  /** Whether no operation is running. Unless admissions are on {@link hold}, none is waiting either. */
  get idle(): boolean {
    return this.#running === 0;
  }

  get running(): number {
    return this.#running;
  }

  /**
   * Starts now or when its turn comes. An operation that has started must call {@link leave} once.
   *
   * @returns whether it started immediately
   * @throws QuorumError `resource_exhausted` if too many are waiting
   */
  enter(begin: Turn): boolean {
    if (this.#hasFreeSlot) {
      this.#running += 1;
      // `begin` returns false if the operation does not use its slot, for instance because it was cancelled.
      if (!begin()) this.leave();
      return true;
    }
    this.#queueLimit.enter();
    this.#waiting.push(begin);
    return false;
  }

  /**
   * Counts a running operation only against the largest size from now on. Otherwise, a few that lack a quorum would
   * fill a window that has shrunk, and keep all others waiting.
   */
  stall(): void {
    this.#stalled += 1;
    this.#admit();
  }

  leave(wasStalled = false): void {
    this.#running -= 1;
    if (wasStalled) this.#stalled -= 1;
    this.#admit();
  }

  /** Blocks admissions until the matching {@link release}. */
  hold(): void {
    this.#holds += 1;
  }

  release(): void {
    this.#holds -= 1;
    this.#admit();
  }

  get #hasFreeSlot(): boolean {
    return this.#running < Math.min(this.#size + this.#stalled, this.#sizeMax) && this.#holds === 0;
  }

  #admit(): void {
    // An admitted operation may finish at once and re-enter here; the loop below then continues instead of recursing.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    while (this.#hasFreeSlot) {
      const next = this.#dequeue();
      if (!next) break;
      this.#running += 1;
      if (!next()) this.#running -= 1;
    }
    this.#isAdmitting = false;
  }

  #dequeue(): Turn | undefined {
    const next = this.#waiting[this.#head];
    if (!next) return undefined;
    this.#queueLimit.leave();
    this.#head += 1;
    if (this.#head === this.#waiting.length || this.#head >= 1024) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return next;
  }
}

// The rate is measured per interval. A longer gap is an outage rather than a low rate, and must not cause refusals.
const intervalMs = 250;
const gapMaxMs = 500;
const smoothingFactor = 0.3;

/** Measures the rate at which operations finish, to estimate queueing time. */
export class Throughput {
  #perMs: number | undefined;
  #count = 0;
  #sinceMs: number | undefined;

  recordCompletion(nowMs: number): void {
    this.#sinceMs ??= nowMs;
    this.#count += 1;
    const elapsedMs = nowMs - this.#sinceMs;
    if (elapsedMs < intervalMs) return;
    const perMs = this.#count / Math.min(elapsedMs, gapMaxMs);
    this.#perMs = this.#perMs === undefined ? perMs : this.#perMs + (perMs - this.#perMs) * smoothingFactor;
    this.#count = 0;
    this.#sinceMs = nowMs;
  }

  /** The expected wait behind `waiting` operations; 0 until a rate is known. */
  expectedWaitMs(waiting: number): number {
    return this.#perMs === undefined ? 0 : waiting / this.#perMs;
  }
}
