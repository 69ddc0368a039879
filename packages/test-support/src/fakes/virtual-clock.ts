import { bisect, type CancelTimer, type Clock, Stalls } from "@quorumfs/core";

interface Timer {
  readonly atMs: number;
  /** Undefined once it is cancelled. */
  action: (() => void) | undefined;
}

export interface VirtualClockOptions {
  /** The time of day at the start. The default is in November 2023. */
  readonly wallMs?: number;
  /** Turns of the event loop end only when the test ends them. */
  readonly manualTurns?: boolean;
}

/** The clock of all unit tests. It advances only when a test says so. */
export class VirtualClock implements Clock {
  readonly stalls = new Stalls();
  #nowMs = 0;
  #wallOffsetMs: number;
  /** In the order in which they fire. */
  readonly #timers: Timer[] = [];
  readonly #turnEnds: (() => void)[] | undefined;
  /** Returns a counter that rises while work is being done that takes no virtual time. */
  activity: () => number = () => 0;

  constructor({ wallMs = 1_700_000_000_000, manualTurns = false }: VirtualClockOptions = {}) {
    this.#wallOffsetMs = wallMs;
    this.#turnEnds = manualTurns ? [] : undefined;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#wallOffsetMs + this.#nowMs;
  }

  after(delayMs: number, action: () => void): CancelTimer {
    const timer: Timer = { atMs: this.#nowMs + Math.max(0, delayMs), action };
    const index = bisect(this.#timers.length, (at) => (this.#timers[at]?.atMs ?? Infinity) <= timer.atMs);
    this.#timers.splice(index, 0, timer);
    return () => void (timer.action = undefined);
  }

  endOfTurn(action: () => void): void {
    if (this.#turnEnds) this.#turnEnds.push(action);
    else setImmediate(action);
  }

  /** The number of timers that have neither fired nor been cancelled. */
  get timers(): number {
    return this.#timers.filter(({ action }) => action).length;
  }

  /** Sets the time of day, as an operator would. Timers do not notice. */
  setWallMs(wallMs: number): void {
    this.#wallOffsetMs = wallMs - this.#nowMs;
  }

  /** Lets time pass. The effects of each timer run before the next one fires. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.quiet();
    while (this.#fireNext(untilMs)) await this.quiet();
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  /** Like {@link advance}, for code without promises. */
  advanceSync(ms: number): void {
    const untilMs = this.#nowMs + ms;
    do this.endTurns();
    while (this.#fireNext(untilMs));
    this.#nowMs = untilMs;
  }

  /** Simulates a call that blocks the thread: time passes, and timers wait for the next {@link advance}. */
  block(ms: number): void {
    this.#nowMs += ms;
  }

  /** Until it is ended, the clock reports a long stall twice a second, as in a throttled process. No time is lost. */
  keepStalling(): CancelTimer {
    const stall = (): CancelTimer => {
      this.stalls.noteTimer(this.#nowMs - 1550, this.#nowMs);
      return this.after(500, () => (cancel = stall()));
    };
    let cancel = stall();
    return () => cancel();
  }

  /** Simulates a paused process: time passes without timers, and then all overdue ones fire at once. */
  async sleep(ms: number): Promise<void> {
    this.#nowMs += ms;
    await this.advance(0);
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

  /** Lets time pass in small steps until `condition` holds. */
  async waitUntil(what: string, condition: () => boolean, withinMs: number): Promise<void> {
    const endMs = this.#nowMs + withinMs;
    await this.quiet();
    while (!condition()) {
      if (this.#nowMs >= endMs) throw new Error(`waited ${withinMs} ms in vain for: ${what}`);
      await this.advance(50);
    }
  }

  /** Waits until all work that needs no virtual time has finished. */
  quiet(): Promise<void> {
    return settle(this.activity);
  }

  /** With `manualTurns`, ends one turn. */
  endTurn(): void {
    for (const action of this.#turnEnds?.splice(0) ?? []) action();
  }

  /** With `manualTurns`, ends turns until nothing waits for the end of one. */
  endTurns(): void {
    while (this.#turnEnds?.length) this.endTurn();
  }

  #fireNext(untilMs = Infinity): boolean {
    while (this.#timers[0] && !this.#timers[0].action) this.#timers.shift();
    const [next] = this.#timers;
    if (!next?.action || next.atMs > untilMs) return false;
    this.#timers.shift();
    this.#nowMs = Math.max(this.#nowMs, next.atMs);
    this.stalls.noteTimer(next.atMs, this.#nowMs);
    next.action();
    return true;
  }
}

/** Runs everything that waits only for the event loop: until a dozen turns have passed without `activity`. */
export async function settle(activity: () => number = () => 0): Promise<void> {
  for (let turn = 0, before = activity(); turn < 12; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    if (activity() === before) continue;
    before = activity();
    turn = 0;
  }
}

/** Turns the event loop until the condition holds, without a timer. Fails after two real minutes. */
export async function turnUntil(condition: () => unknown): Promise<void> {
  const endMs = performance.now() + 120_000;
  while (!(await condition())) {
    if (performance.now() > endMs) throw new Error(`waited in vain for: ${String(condition)}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}
