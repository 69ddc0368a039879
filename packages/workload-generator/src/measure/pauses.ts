/** An interval in which no operation succeeded, relative to the start of the run. */
export interface Pause {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Shorter pauses are ignored. */
const shortestMs = 5;
/** The most pauses that are kept. Beyond that, the shorter half is dropped. */
const pausesMax = 1_000;

/** Records intervals in which no operation succeeded. */
export class Pauses {
  #lastSuccessMs = 0;
  #pauses: Pause[] = [];

  /** @param atMs must not decrease between calls */
  recordSuccess(atMs: number): void {
    if (atMs - this.#lastSuccessMs >= shortestMs) this.#addPause({ fromMs: this.#lastSuccessMs, toMs: atMs });
    this.#lastSuccessMs = atMs;
  }

  #addPause(pause: Pause): void {
    this.#pauses.push(pause);
    if (this.#pauses.length > pausesMax) {
      this.#pauses = this.#pauses.sort(longestFirst).slice(0, pausesMax / 2);
    }
  }

  /** All pauses until the end of the run, sorted by time. */
  until(endMs: number): readonly Pause[] {
    const last = endMs - this.#lastSuccessMs >= shortestMs ? [{ fromMs: this.#lastSuccessMs, toMs: endMs }] : [];
    return [...this.#pauses, ...last].sort((a, b) => a.fromMs - b.fromMs);
  }
}

/** The intervals in which all processes paused. Each list must be sorted and free of overlaps. */
export function commonPauses(lists: readonly (readonly Pause[])[]): readonly Pause[] {
  const [first = [], ...rest] = lists;
  return rest.reduce<readonly Pause[]>(intersection, first);
}

function intersection(a: readonly Pause[], b: readonly Pause[]): readonly Pause[] {
  const common: Pause[] = [];
  for (let i = 0, j = 0; ;) {
    const [x, y] = [a[i], b[j]];
    if (!x || !y) return common;
    const pause = { fromMs: Math.max(x.fromMs, y.fromMs), toMs: Math.min(x.toMs, y.toMs) };
    if (pause.fromMs < pause.toMs) common.push(pause);
    if (x.toMs < y.toMs) i += 1;
    else j += 1;
  }
}

export function longestPause(pauses: readonly Pause[]): Pause | undefined {
  return pauses.toSorted(longestFirst)[0];
}

function longestFirst(a: Pause, b: Pause): number {
  return b.toMs - b.fromMs - (a.toMs - a.fromMs);
}
