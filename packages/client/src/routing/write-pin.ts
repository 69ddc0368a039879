/**
 * Decides when a busy client sends its small puts to one DataNode, instead of each to the first replica of its file.
 *
 * Frames and fsyncs cost about as much as the writes in them, and one coordinator needs a third as many as three do. But it
 * also has only one thread. Which matters more depends on the machines, so a pin is a trial: the client measures its writes
 * without the pin, and keeps it only while they are no slower with it.
 */
import { BackOff, type Random } from "@quorumfs/core";

/** With fewer writes in flight on average, there is little to share. With more, frames are full anyway. */
const inFlightMin = 5;
export const pinnedOperationsMax = 128;

const periodMs = 500;
/** Fewer writes in a period are not worth optimizing, and their mean latency says too little. */
const writesMin = 200;

/** A pin also saves CPU time, so it may cost this much latency. It is judged by its mean over at least so many periods. */
const slowdownMax = 1.1;
const trialPeriods = 4;
/** A single period ends it if it is this much slower. */
const periodSlowdownMax = 2;
/** After a minute, the measurement without the pin is repeated. */
const pinnedPeriodsMax = 120;
/** Where pins do not help, trials become so rare that they take 1 % of the time. */
const restBounds = { firstMs: 2000, longestMs: 300_000 };

export interface WritePinOptions {
  /** A DataNode that could take more work. */
  readonly pick: (nowMs: number) => number | undefined;
  readonly isWell: (node: number, nowMs: number) => boolean;
  readonly random: Random;
}

interface Pin {
  readonly node: number;
  readonly unpinnedMs: number;
  /** Measured periods, and the sum of their mean latencies. */
  periods: number;
  sumMs: number;
}

export class WritePin {
  readonly #options: WritePinOptions;
  readonly #rests: BackOff;
  #period = newPeriod(-Infinity);
  /** The first period after a change is not measured: files need a PREPARE at their new coordinator. */
  #isSettling = true;
  /** Running mean of the latency without a pin. */
  #unpinnedMs: number | undefined;
  #pin: Pin | undefined;
  #restUntilMs = -Infinity;

  constructor(options: WritePinOptions) {
    this.#options = options;
    this.#rests = new BackOff(restBounds, options.random);
  }

  /** The pinned DataNode. A pin lapses when the writes stop. */
  nodeAt(nowMs: number): number | undefined {
    return nowMs - this.#period.startMs < 2 * periodMs ? this.#pin?.node : undefined;
  }

  /** Counts an answered write. */
  answered(write: { readonly askedAtMs: number }, nowMs: number): void {
    if (nowMs - this.#period.startMs >= periodMs) this.#endPeriod(nowMs);
    this.#period.writes += 1;
    this.#period.sumMs += nowMs - write.askedAtMs;
  }

  /** Ends a pin that does harm. The pause before the next one grows each time. */
  reject(nowMs: number): void {
    if (!this.#pin) return;
    this.#restUntilMs = nowMs + this.#rests.nextMs();
    this.#change(undefined);
  }

  #endPeriod(nowMs: number): void {
    const { startMs, writes, sumMs } = this.#period;
    this.#period = newPeriod(nowMs);
    // Little's law.
    const inFlight = sumMs / (nowMs - startMs);
    const isSteady = nowMs - startMs < 2 * periodMs && writes >= writesMin;
    if (!isSteady || inFlight < inFlightMin || inFlight > pinnedOperationsMax) this.#change(undefined);
    else if (this.#isSettling) this.#isSettling = false;
    else if (this.#pin) this.#judge(this.#pin, sumMs / writes, nowMs);
    else this.#consider(sumMs / writes, nowMs);
  }

  #consider(latencyMs: number, nowMs: number): void {
    const unpinnedMs = ((this.#unpinnedMs ?? latencyMs) + latencyMs) / 2;
    this.#unpinnedMs = unpinnedMs;
    const node = nowMs >= this.#restUntilMs ? this.#options.pick(nowMs) : undefined;
    if (node !== undefined) this.#change({ node, unpinnedMs, periods: 0, sumMs: 0 });
  }

  #judge(pin: Pin, latencyMs: number, nowMs: number): void {
    pin.periods += 1;
    pin.sumMs += latencyMs;
    const isTrialOver = pin.periods >= trialPeriods;
    const isSlower =
      latencyMs > periodSlowdownMax * pin.unpinnedMs ||
      (isTrialOver && pin.sumMs / pin.periods > slowdownMax * pin.unpinnedMs);
    if (isSlower || !this.#options.isWell(pin.node, nowMs)) return this.reject(nowMs);
    if (isTrialOver) this.#rests.reset();
    if (pin.periods >= pinnedPeriodsMax) this.#change(undefined);
  }

  #change(pin: Pin | undefined): void {
    this.#pin = pin;
    this.#isSettling = true;
    this.#unpinnedMs = undefined;
  }
}

function newPeriod(startMs: number) {
  return { startMs, writes: 0, sumMs: 0 };
}
