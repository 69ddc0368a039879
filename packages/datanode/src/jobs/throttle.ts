/**
 * Shares a node between its clients and all its background work.
 *
 * No fixed rate suits both a hard disk and an SSD, or both day and night. So the limit is found as TCP finds its
 * window: it grows while clients do not queue up, and shrinks while they do, down to a floor at which repair still
 * ends. A rate that the operator has set replaces that limit.
 */
import { type CancelSignal, type Clock, pause, RateLimiter } from "@quorumfs/core";

/** `repair` restores lost redundancy. `upkeep` is everything else, and gives way to it. */
export type Priority = "repair" | "upkeep";

/** What a small item counts as. A record costs about 0.4 ms of CPU time, so the floor is a fifth of a core. */
const itemBytesMin = 32 * 1024;
const floorBytesPerSecond = 16 * 2 ** 20;

/** The time that an item may take at the lowest rate. */
export function msAtFloorRate(bytes: number): number {
  return (1000 * Math.max(bytes, itemBytesMin)) / floorBytesPerSecond;
}

/** On a node that is never idle, background work keeps this share of what it would do alone. */
export const shareWhenBusy = 1 / 5;

/** Upkeep's rate as a fraction of a running repair's. */
const upkeepShare = 1 / 8;

/** The event loop's delay, which tells whether the node is busy, is sampled once a second. */
const windowMs = 1000;
const shrinkFactor = 0.7;
const growthFactor = 1.2;
const pollEveryMs = 10;

export interface ThrottleOptions {
  readonly clock: Clock;
  /** Whether clients are queueing up. Default: never. */
  readonly isBusy?: () => boolean;
  /** Whether they have done so lately, for work that can adapt only every few seconds. Default: `isBusy`. */
  readonly wasBusy?: () => boolean;
  /** The operator's rate in bytes per second; 0, the default, leaves it to the throttle. */
  readonly fixedRate?: () => number;
}

const emptyWindow = { repair: 0, upkeep: 0, repairedBytes: 0, steps: 0, busySteps: 0 };

export class Throttle {
  readonly isBusy: () => boolean;
  readonly wasBusy: () => boolean;
  readonly #clock: Clock;
  readonly #fixedRate: () => number;
  readonly #all: RateLimiter;
  readonly #upkeep: RateLimiter;
  #window = { ...emptyWindow, sinceMs: -Infinity };
  #adaptiveRate = Infinity;
  #upkeepRate = Infinity;
  /** The most that repair has written in a second: what the disk and the network are known to manage. */
  #peakRate = 0;

  constructor({ clock, isBusy = () => false, wasBusy = isBusy, fixedRate = () => 0 }: ThrottleOptions) {
    this.isBusy = isBusy;
    this.wasBusy = wasBusy;
    this.#clock = clock;
    this.#fixedRate = fixedRate;
    this.#all = new RateLimiter(clock, () => this.bytesPerSecond);
    this.#upkeep = new RateLimiter(clock, () => (this.#adapt(), this.#upkeepRate));
  }

  /** Whether the operator has set the limit. */
  get isFixed(): boolean {
    return this.#fixedRate() > 0;
  }

  /** The current limit for all jobs together; Infinity if there is none. */
  get bytesPerSecond(): number {
    this.#adapt();
    return this.#fixedRate() || this.#adaptiveRate;
  }

  /** Resolves when one item of this size may be handled, or when `signal` is aborted. */
  async spend(priority: Priority, bytes: number, signal: CancelSignal): Promise<void> {
    const cost = Math.max(bytes, itemBytesMin);
    if (priority === "upkeep") await this.#upkeep.spend(cost, signal);
    await this.#all.spend(cost, signal);
    const window = this.#window;
    window[priority] += cost;
    if (priority === "repair") window.repairedBytes += bytes;
    window.steps += 1;
    if (this.isBusy()) window.busySteps += 1;
  }

  /** For work that moves no bytes: waits while the node is busy, but no longer than leaves the work its share. */
  async rest(workedMs: number, signal: CancelSignal): Promise<void> {
    const untilMs = this.#clock.nowMs() + workedMs / shareWhenBusy - workedMs;
    while (this.isBusy() && this.#clock.nowMs() < untilMs && !signal.aborted) {
      // A few looks are enough: each is a timer and a turn of the event loop, on a node that has none to spare.
      const pauseMs = Math.min(Math.max(pollEveryMs, workedMs), untilMs - this.#clock.nowMs());
      await pause(this.#clock, Math.ceil(pauseMs), signal);
    }
  }

  #adapt(): void {
    const nowMs = this.#clock.nowMs();
    const { repair, upkeep, repairedBytes, steps, busySteps, sinceMs } = this.#window;
    if (nowMs - sinceMs < windowMs) return;
    const seconds = (nowMs - sinceMs) / 1000;
    this.#window = { ...emptyWindow, sinceMs: nowMs };
    this.#peakRate = Math.max(this.#peakRate, repairedBytes / seconds);

    const usedRate = (repair + upkeep) / seconds;
    if (steps === 0 ? this.isBusy() : busySteps > steps / 4) {
      const floor = Math.max(floorBytesPerSecond, this.#peakRate * shareWhenBusy);
      this.#adaptiveRate = Math.max(floor, Math.min(this.#adaptiveRate, usedRate) * shrinkFactor);
    } else {
      // A limit that is far from being reached says nothing about the node any more.
      this.#adaptiveRate = usedRate < this.#adaptiveRate / 4 ? Infinity : this.#adaptiveRate * growthFactor;
    }

    // The few records that any cluster repairs now and then must not hold up a scrub.
    const isRepairing = repair / seconds >= Math.min(floorBytesPerSecond, this.#fixedRate() || Infinity) / 4;
    this.#upkeepRate = isRepairing ? (repair / seconds) * upkeepShare : Infinity;
  }
}
