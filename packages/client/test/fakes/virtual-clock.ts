import type { Clock } from "@quorumfs/core";

interface Timer {
  readonly atMs: number;
  /** Undefined once it is cancelled. */
  action: (() => void) | undefined;
}

/** A clock that advances only when a test says so. */
export class VirtualClock implements Clock {
  #nowMs = 0;
  /** In the order in which they fire. */
  readonly #timers: Timer[] = [];
  /** Returns a counter that rises while work is being done that takes no virtual time. */
  activity: () => number = () => 0;

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, action: () => void): () => void {
    const timer: Timer = { atMs: this.#nowMs + Math.max(0, delayMs), action };
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#timers[middle]?.atMs ?? Infinity) <= timer.atMs) low = middle + 1;
      else high = middle;
    }
    this.#timers.splice(low, 0, timer);
    return () => void (timer.action = undefined);
  }

  endOfTurn(action: () => void): void {
    setImmediate(action);
  }

  /** Lets time pass, from timer to timer, until the promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    promise.then(mark, mark);
    for (;;) {
      await this.quiet();
      if (settled) return promise;
      if (!this.#fireNext()) throw new Error("nothing is left to happen, and the promise has not settled");
    }
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.quiet();
    while (this.#fireNext(untilMs)) await this.quiet();
    this.#nowMs = untilMs;
  }

  /** Waits until all work that needs no virtual time has finished. */
  async quiet(): Promise<void> {
    for (let turn = 0, before = this.activity(); turn < 12; turn += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.activity() === before) continue;
      before = this.activity();
      turn = 0;
    }
  }

  #fireNext(untilMs = Infinity): boolean {
    while (this.#timers[0] && !this.#timers[0].action) this.#timers.shift();
    const [next] = this.#timers;
    if (!next?.action || next.atMs > untilMs) return false;
    this.#timers.shift();
    this.#nowMs = Math.max(this.#nowMs, next.atMs);
    next.action();
    return true;
  }
}
