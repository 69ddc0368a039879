/**
 * Keeps a slow process from blaming its peers. A process that is paused, throttled or overloaded sends late and reads
 * late, and its timers fire before it has read the answers that have arrived. So it watches how late its own timers are,
 * and gives its peers that much more time (as Lifeguard does for SWIM). A process that keeps up adds nothing.
 */
import type { CancelTimer, Clock } from "../ports/clock.js";

/** A busy process is this late all the time, and every timeout has room for that. */
const ordinaryMs = 50;
/** A longer stall counts as this long, so that a dead peer is soon noticed after a long pause. */
const stallMsMax = 1500;
/** A round trip waits for this process to send, for a peer that is just as slow, and for this process to read. */
const stallsPerRoundTrip = 3;
export const graceMsMax = stallsPerRoundTrip * stallMsMax;
/** Overload comes in waves, so a stall is remembered for a while. */
const halfLifeMs = 10_000;
/** Only waits of many minutes reach back to earlier ones. */
const pausesMax = 32;
/** A stall shows only if a timer falls due in it, and a command may have no other timers. */
const stepMs = 1000;
const skippedRoundsMax = 2;
/** A process that is throttled or overloaded stalls many times a second. After this long without, it keeps up again. */
const recoveredAfterMs = 1000;

/** The recent stalls of one thread. Its clock reports each timer. */
export class Stalls {
  readonly #coresOf: () => number;
  #halfLifeMs: number | undefined;
  #worst = { lengthMs: 0, endedAtMs: 0 };
  #lastEndedAtMs = -Infinity;
  /** The parts of long stalls that do not count at all, oldest first. */
  readonly #pauses: { readonly fromMs: number; toMs: number }[] = [];

  /** @param coresOf the process's quota of the processor; called at the first stall */
  constructor(coresOf: () => number = () => 1) {
    this.#coresOf = coresOf;
  }

  noteTimer(dueMs: number, nowMs: number): void {
    const lengthMs = Math.min(nowMs - dueMs - ordinaryMs, stallMsMax);
    if (lengthMs <= 0 || Number.isNaN(lengthMs)) return;
    this.#lastEndedAtMs = nowMs;
    // With a tenth of a core, the collections that cause the longest stalls are ten times as far apart.
    this.#halfLifeMs ??= halfLifeMs / Math.min(1, this.#coresOf());
    if (lengthMs > this.#worstMs(nowMs)) this.#worst = { lengthMs, endedAtMs: nowMs };
    if (lengthMs < stallMsMax) return;
    const [fromMs, last] = [dueMs + stallMsMax, this.#pauses.at(-1)];
    if (last && fromMs <= last.toMs) last.toMs = nowMs;
    else if (this.#pauses.push({ fromMs, toMs: nowMs }) > pausesMax) this.#pauses.shift();
  }

  /** How much of the time from `sinceMs` to `nowMs` is left out, including the extra time for the next answer. */
  excusedMs(sinceMs: number, nowMs: number): number {
    let excusedMs = Math.floor(stallsPerRoundTrip * this.#worstMs(nowMs));
    for (const { fromMs, toMs } of this.#pauses) excusedMs += Math.max(0, toMs - Math.max(fromMs, sinceMs));
    return excusedMs;
  }

  isStalling(nowMs: number): boolean {
    return nowMs - this.#lastEndedAtMs < recoveredAfterMs;
  }

  #worstMs(nowMs: number): number {
    const { lengthMs, endedAtMs } = this.#worst;
    return lengthMs * 2 ** ((endedAtMs - nowMs) / (this.#halfLifeMs ?? halfLifeMs));
  }
}

type StallClock = Pick<Clock, "nowMs" | "stalls">;

/** How much of the time since `sinceMs` counts against a silent peer. It can be negative. */
export function listenedMs(clock: StallClock, sinceMs: number): number {
  const nowMs = clock.nowMs();
  return nowMs - sinceMs - (clock.stalls?.excusedMs(sinceMs, nowMs) ?? 0);
}

/** What this process now adds to a timeout for a peer. */
export function graceMs(clock: StallClock): number {
  const nowMs = clock.nowMs();
  return clock.stalls?.excusedMs(nowMs, nowMs) ?? 0;
}

/**
 * The grace while the process keeps stalling, and 0 once it keeps up. This is for decisions that cost little if they are
 * wrong, such as to ask another node, so that a single pause does not slow them down for long.
 */
export function ongoingGraceMs(clock: StallClock): number {
  return clock.stalls?.isStalling(clock.nowMs()) ? graceMs(clock) : 0;
}

/**
 * The interval of a poll or heartbeat. A process that is short of CPU would spend most of it on those, so it skips
 * as many rounds as its recent stalls take, and at most two of three. That uses up no more than a third of its grace.
 */
export function spacedMs(clock: StallClock, intervalMs: number): number {
  const stalledRounds = Math.floor(ongoingGraceMs(clock) / stallsPerRoundTrip / intervalMs);
  return intervalMs * (1 + Math.min(stalledRounds, skippedRoundsMax));
}

/** What a peer's request for time adds to this process's own grace. Each covers both ends, so the larger one counts. */
export function extraGraceMs(clock: StallClock, askedMs = 0): number {
  return Math.max(0, Math.min(askedMs, graceMsMax) - graceMs(clock));
}

/** Like `clock.after`, for a timeout that blames a peer. */
export function afterListening(
  clock: StallClock & Pick<Clock, "after">,
  delayMs: number,
  action: () => void,
): CancelTimer {
  const dueMs = clock.nowMs() + delayMs;
  const check = (): void => {
    const leftMs = -listenedMs(clock, dueMs);
    // A timer may fire up to a millisecond early.
    if (leftMs > 1) cancel = clock.after(Math.min(leftMs, stepMs), check);
    else action();
  };
  let cancel = clock.after(Math.min(delayMs, stepMs), check);
  return () => cancel();
}
