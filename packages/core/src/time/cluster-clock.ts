import type { Pace } from "../flow/pace.js";
import type { CancelTimer, Clock } from "../ports/clock.js";
import type { Stalls } from "./stalls.js";

export interface ClockSetting {
  /** The cluster's time minus `nowMs()`. */
  readonly originMs: number;
  /** How long the time counts as agreed, unless it is set again; 0 if it is only a guess. */
  readonly agreedForMs: number;
}

/**
 * A clock whose `wallMs` is the cluster's time. Once set, it runs on the monotonic clock, so a leap of the machine's
 * wall clock does not move it.
 */
export class ClusterClock implements Clock {
  readonly machine: Clock;
  readonly #precisionMs: number;
  #originMs: number | undefined;
  #agreedUntilMs = -Infinity;

  /** @param precisionMs the machine's wall clock is used while it is this close, since it does not jitter */
  constructor(machine: Clock, precisionMs: number) {
    this.machine = machine;
    this.#precisionMs = precisionMs;
  }

  get pace(): Pace | undefined {
    return this.machine.pace;
  }

  get stalls(): Stalls | undefined {
    return this.machine.stalls;
  }

  get alignsTimers(): boolean | undefined {
    return this.machine.alignsTimers;
  }

  get isInDoubt(): boolean {
    return this.nowMs() >= this.#agreedUntilMs;
  }

  /** How far the machine's wall clock is ahead of the cluster's time. */
  get machineAheadMs(): number {
    const wallMs = Math.floor(this.machine.wallMs());
    return wallMs - this.#corrected(wallMs);
  }

  set({ originMs, agreedForMs }: ClockSetting): void {
    this.#originMs = originMs;
    this.#agreedUntilMs = this.nowMs() + agreedForMs;
  }

  wallMs(): number {
    return this.#corrected(Math.floor(this.machine.wallMs()));
  }

  nowMs(): number {
    return this.machine.nowMs();
  }

  after(delayMs: number, action: () => void): CancelTimer {
    return this.machine.after(delayMs, action);
  }

  endOfTurn(action: () => void): void {
    this.machine.endOfTurn(action);
  }

  #corrected(wallMs: number): number {
    if (this.#originMs === undefined) return wallMs;
    const timeMs = this.#originMs + this.machine.nowMs();
    return Math.abs(wallMs - timeMs) <= this.#precisionMs ? wallMs : Math.floor(timeMs);
  }
}
