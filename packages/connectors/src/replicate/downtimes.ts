/**
 * A state file that was restored with the source cannot show the restore, and its feed would replay old changes over
 * newer copies. The target gives that away: it has copies from a time when, by the state file, no replication ran.
 * Clocks only ever protect a copy here.
 */
import type { Clock } from "@quorumfs/core";
import type { TargetFile } from "./target.js";

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface StoredDowntimes {
  readonly periods: readonly Period[];
  /** When the state was saved, or the time of the newest copy if the target's clock is ahead. */
  readonly ranUntilMs: number;
}

// Covers the copies that a killed process has made since its last save, or still had on their way.
const marginMs = 15_000;
// A day of runs with --once every ten minutes. By then, a comparison has reported the copies as kept.
const periodsMax = 150;

export class Downtimes {
  readonly #clock: Clock;
  #periods: readonly Period[];
  #newestCopyMs: number;

  constructor(clock: Clock, stored: StoredDowntimes | undefined) {
    this.#clock = clock;
    this.#newestCopyMs = stored?.ranUntilMs ?? 0;
    const latest = { fromMs: this.#newestCopyMs + marginMs, toMs: clock.wallMs() - marginMs };
    this.#periods = stored
      ? [...stored.periods, latest].filter(({ fromMs, toMs }) => fromMs < toMs).slice(-periodsMax)
      : [];
  }

  get stored(): StoredDowntimes {
    return { periods: this.#periods, ranUntilMs: Math.max(this.#newestCopyMs, this.#clock.wallMs()) };
  }

  /** Whether the copy was written while the replication was down. */
  cover(copy: TargetFile): boolean {
    return this.#periods.some((period) => contains(period, timeOf(copy)));
  }

  /** Keeps a copy that was just made out of all periods, however wrong the target's clock is. */
  noteOwn(copy: TargetFile): void {
    const atMs = timeOf(copy);
    if (atMs > this.#newestCopyMs) this.#newestCopyMs = atMs;
    this.#periods = this.#periods.map((period) => (contains(period, atMs) ? { ...period, toMs: atMs } : period));
  }
}

/** NaN if the target does not tell. */
function timeOf({ modifiedAt }: TargetFile): number {
  return Number(modifiedAt);
}

function contains({ fromMs, toMs }: Period, atMs: number): boolean {
  return fromMs < atMs && atMs < toMs;
}
