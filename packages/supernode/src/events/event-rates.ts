/**
 * Keeps a flood of events from pushing all others out of the log: a token bucket for each kind and DataNode. After a
 * burst, only an occasional event is written, which says how many were dropped before it. Pure: the caller supplies the
 * time.
 */

/** Enough to show a whole series of restarts of one node. */
const burstMax = 30;

/** After the burst, one event per interval: 288 a day for each kind and node. */
const refillMs = 300_000;

/** The most token buckets that are tracked; beyond that, the least recently used is forgotten. */
const subjectsMax = 10_000;

export interface Subject {
  readonly kind: string;
  /** The DataNode that the event is about; 0 if none. */
  readonly node: number;
}

export interface LeftOut extends Subject {
  readonly count: number;
}

interface Allowance extends Subject {
  /** At most `burstMax`. */
  tokens: number;
  atMs: number;
  leftOut: number;
}

export class EventRates {
  readonly #allowances = new Map<string, Allowance>();

  /**
   * @param hasRoom whether an event could be written at all
   * @returns whether the event may be written, and how many like it were dropped before
   */
  admit(
    { kind, node }: Subject,
    nowMs: number,
    hasRoom = true,
  ): { readonly admitted: boolean; readonly leftOut: number } {
    const allowance = this.#allowanceOf({ kind, node }, nowMs);
    if (allowance.tokens < 1 || !hasRoom) {
      allowance.leftOut += 1;
      return { admitted: false, leftOut: 0 };
    }
    allowance.tokens -= 1;
    const { leftOut } = allowance;
    allowance.leftOut = 0;
    return { admitted: true, leftOut };
  }

  /**
   * The counts of dropped events that no later event has reported, and that the rate limit now allows to be written.
   */
  due(nowMs: number): readonly LeftOut[] {
    return [...this.#allowances.values()].flatMap(({ kind, node, leftOut }) => {
      if (leftOut === 0 || !this.admit({ kind, node }, nowMs).admitted) {
        // Undo the drop that `admit` has just counted.
        const allowance = this.#allowances.get(keyOf({ kind, node }));
        if (allowance) allowance.leftOut = leftOut;
        return [];
      }
      return [{ kind, node, count: leftOut }];
    });
  }

  /** When `due` will next return something; undefined if nothing was dropped. */
  nextDueMs(): number | undefined {
    const waits = [...this.#allowances.values()]
      .filter(({ leftOut }) => leftOut > 0)
      .map(({ tokens, atMs }) => atMs + Math.max(0, 1 - tokens) * refillMs);
    return waits.length === 0 ? undefined : Math.min(...waits);
  }

  #allowanceOf(subject: Subject, nowMs: number): Allowance {
    const key = keyOf(subject);
    const known = this.#allowances.get(key);
    const allowance = known ?? { ...subject, tokens: burstMax, atMs: nowMs, leftOut: 0 };
    // Re-insert, to keep the map in least-recently-used order.
    this.#allowances.delete(key);
    this.#allowances.set(key, allowance);
    allowance.tokens = Math.min(burstMax, allowance.tokens + (nowMs - allowance.atMs) / refillMs);
    allowance.atMs = nowMs;
    if (!known && this.#allowances.size > subjectsMax) this.#forgetOldest();
    return allowance;
  }

  #forgetOldest(): void {
    const [oldest] = this.#allowances.keys();
    if (oldest !== undefined) this.#allowances.delete(oldest);
  }
}

function keyOf({ kind, node }: Subject): string {
  return `${node} ${kind}`;
}
