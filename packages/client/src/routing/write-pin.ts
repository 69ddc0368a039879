/**
 * Decides when a busy client *pins* its small writes: sends them all to one DataNode, instead of each to the first
 * replica of its file.
 *
 * The overhead of frames and fsyncs is about as large as the cost of the writes themselves, and a single coordinator
 * needs only a third as many of them as three coordinators do. Even single writes get cheaper, since that node's code
 * stays compiled and in the CPU's caches. On the other hand, a node has only one thread. Which effect is larger depends
 * on the machines, so the client measures its writes without the pin, and keeps the pin only while they are no slower
 * with it.
 */
import { BackOff, type Random } from "@quorumfs/core";

/**
 * The range of writes in flight in which pinning can help. Below it, the client is mostly waiting for something else;
 * above it, frames are full anyway.
 */
const inFlightMin = 0.5;
export const pinnedOperationsMax = 128;

const periodMs = 500;
/** With fewer writes than this in a period, pinning is not worthwhile and the mean latency is unreliable. */
const writesMin = 100;

/** A pin saves CPU time, so it may raise latency by this factor, averaged over at least `trialPeriods`. */
const slowdownMax = 1.1;
const trialPeriods = 4;
/** A single period that is this much slower ends the pin. */
const periodSlowdownMax = 2;
/**
 * The load counts as changed if the writes in flight and the write rate both rise, or both fall, by these factors. A
 * pin that is merely slow raises only the former.
 */
const loadChange = { inFlight: 2, rate: 1.2 };
/** After a minute, the measurement without the pin is repeated. */
const pinnedPeriodsMax = 120;
/** Where pinning does not help, trials back off until they take 1 % of the time. */
const backoffBounds = { firstMs: 2000, longestMs: 300_000 };

export interface WritePinOptions {
  /** Picks a DataNode that has spare capacity. */
  readonly pick: (nowMs: number) => number | undefined;
  readonly isHealthy: (node: number, nowMs: number) => boolean;
  readonly random: Random;
}

/** The averages over one period. */
interface Load {
  readonly inFlight: number;
  readonly writesPerMs: number;
}

interface Pin {
  readonly node: number;
  readonly unpinnedLatencyMs: number;
  /** The load at which `unpinnedLatencyMs` was measured. */
  readonly load: Load;
  /** Measured periods, and the sum of their mean latencies. */
  periods: number;
  sumMs: number;
}

export class WritePin {
  readonly #options: WritePinOptions;
  readonly #backoff: BackOff;
  #period = newPeriod(-Infinity);
  /** The first period after a change is not measured: files need a PREPARE at their new coordinator. */
  #isSettling = true;
  /** Running mean of the latency without a pin. */
  #unpinnedLatencyMs: number | undefined;
  #pin: Pin | undefined;
  /**
   * The node of a pin that has ended only because the load changed or paused. It gets the next pin too, because it is
   * warm and has kept promises for the files that it wrote.
   */
  #warmNode: number | undefined;
  #backoffUntilMs = -Infinity;

  constructor(options: WritePinOptions) {
    this.#options = options;
    this.#backoff = new BackOff(backoffBounds, options.random);
  }

  /** The pinned DataNode. A pin lapses when the writes stop. */
  nodeAt(nowMs: number): number | undefined {
    return nowMs - this.#period.startMs < 2 * periodMs ? this.#pin?.node : undefined;
  }

  /** Counts an answered write. */
  recordAnswer(write: { readonly sentAtMs: number }, nowMs: number): void {
    if (nowMs - this.#period.startMs >= periodMs) this.#endPeriod(nowMs);
    this.#period.writes += 1;
    this.#period.sumMs += nowMs - write.sentAtMs;
  }

  /** Ends a pin that hurts performance. The pause before the next one grows each time. */
  reject(nowMs: number): void {
    if (!this.#pin) return;
    this.#backoffUntilMs = nowMs + this.#backoff.nextMs();
    this.#setPin(undefined);
  }

  #endPeriod(nowMs: number): void {
    const { startMs, writes, sumMs } = this.#period;
    this.#period = newPeriod(nowMs);
    const inFlight = sumMs / (nowMs - startMs);
    const load = { inFlight, writesPerMs: writes / (nowMs - startMs) };
    const isSteady = nowMs - startMs < 2 * periodMs && writes >= writesMin;
    if (!isSteady || inFlight < inFlightMin || inFlight > pinnedOperationsMax) this.#suspend();
    else if (this.#isSettling) this.#isSettling = false;
    else if (this.#pin) this.#evaluatePin(this.#pin, load, nowMs);
    else this.#considerPinning(load, nowMs);
  }

  #considerPinning(load: Load, nowMs: number): void {
    const latencyMs = latencyOf(load);
    const unpinnedLatencyMs = ((this.#unpinnedLatencyMs ?? latencyMs) + latencyMs) / 2;
    this.#unpinnedLatencyMs = unpinnedLatencyMs;
    const node = nowMs >= this.#backoffUntilMs ? this.#nextNode(nowMs) : undefined;
    if (node !== undefined) this.#setPin({ node, unpinnedLatencyMs, load, periods: 0, sumMs: 0 });
  }

  #nextNode(nowMs: number): number | undefined {
    const warmNode = this.#warmNode;
    this.#warmNode = undefined;
    return warmNode !== undefined && this.#options.isHealthy(warmNode, nowMs) ? warmNode : this.#options.pick(nowMs);
  }

  #evaluatePin(pin: Pin, load: Load, nowMs: number): void {
    if (isHeavier(load, pin.load) || isHeavier(pin.load, load)) {
      // Latencies under different loads cannot be compared. A trial that ends this way counts as failed, so that trials
      // become rare if the load keeps changing.
      if (pin.periods < trialPeriods) return this.reject(nowMs);
      return this.#suspend();
    }
    const latencyMs = latencyOf(load);
    pin.periods += 1;
    pin.sumMs += latencyMs;
    const isTrialOver = pin.periods >= trialPeriods;
    const isSlower =
      latencyMs > periodSlowdownMax * pin.unpinnedLatencyMs ||
      (isTrialOver && pin.sumMs / pin.periods > slowdownMax * pin.unpinnedLatencyMs);
    if (isSlower || !this.#options.isHealthy(pin.node, nowMs)) return this.reject(nowMs);
    if (isTrialOver) this.#backoff.reset();
    if (pin.periods >= pinnedPeriodsMax) this.#setPin(undefined);
  }

  #suspend(): void {
    if (this.#pin) this.#warmNode = this.#pin.node;
    this.#setPin(undefined);
  }

  #setPin(pin: Pin | undefined): void {
    this.#pin = pin;
    this.#isSettling = true;
    this.#unpinnedLatencyMs = undefined;
  }
}

/** Derives the mean latency by Little's law. */
function latencyOf({ inFlight, writesPerMs }: Load): number {
  return inFlight / writesPerMs;
}

function isHeavier(load: Load, other: Load): boolean {
  return load.inFlight > loadChange.inFlight * other.inFlight && load.writesPerMs > loadChange.rate * other.writesPerMs;
}

function newPeriod(startMs: number) {
  return { startMs, writes: 0, sumMs: 0 };
}
