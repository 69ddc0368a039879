/**
 * Keeps a flood of events from pushing all others out of the log: a token bucket for each kind and DataNode. After a
 * burst, only an occasional event is written, which says how many were dropped before it. Pure: the caller supplies the
 * time.
 */
import { LRUCache } from "lru-cache";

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

export interface DroppedEvents extends Subject {
  readonly count: number;
}

interface TokenBucket extends Subject {
  /** At most `burstMax`. */
  tokens: number;
  /** When `tokens` was last refilled. */
  atMs: number;
  /** How many events were dropped and have not been reported yet. */
  leftOut: number;
}

export class EventRates {
  readonly #buckets = new LRUCache<string, TokenBucket>({ max: subjectsMax });

  /**
   * @param hasRoom whether an event could be written at all
   * @returns whether the event may be written, and how many like it were dropped before
   */
  admit(
    { kind, node }: Subject,
    nowMs: number,
    hasRoom = true,
  ): { readonly admitted: boolean; readonly leftOut: number } {
    const bucket = this.#bucketOf({ kind, node }, nowMs);
    if (bucket.tokens < 1 || !hasRoom) {
      bucket.leftOut += 1;
      return { admitted: false, leftOut: 0 };
    }
    bucket.tokens -= 1;
    const { leftOut } = bucket;
    bucket.leftOut = 0;
    return { admitted: true, leftOut };
  }

  /**
   * The counts of dropped events that no later event has reported, and that the rate limit now allows to be written.
   */
  due(nowMs: number): readonly DroppedEvents[] {
    return [...this.#buckets.values()].reverse().flatMap(({ kind, node, leftOut }) => {
      if (leftOut === 0 || !this.admit({ kind, node }, nowMs).admitted) {
        // Undo the drop that `admit` has just counted.
        const bucket = this.#buckets.peek(keyOf({ kind, node }));
        if (bucket) bucket.leftOut = leftOut;
        return [];
      }
      return [{ kind, node, count: leftOut }];
    });
  }

  /** When `due` will next return something; undefined if nothing was dropped. */
  nextDueMs(): number | undefined {
    const dueTimesMs = [...this.#buckets.values()]
      .filter(({ leftOut }) => leftOut > 0)
      .map(({ tokens, atMs }) => atMs + Math.max(0, 1 - tokens) * refillMs);
    return dueTimesMs.length === 0 ? undefined : Math.min(...dueTimesMs);
  }

  #bucketOf(subject: Subject, nowMs: number): TokenBucket {
    const key = keyOf(subject);
    const bucket = this.#buckets.get(key) ?? { ...subject, tokens: burstMax, atMs: nowMs, leftOut: 0 };
    this.#buckets.set(key, bucket);
    bucket.tokens = Math.min(burstMax, bucket.tokens + (nowMs - bucket.atMs) / refillMs);
    bucket.atMs = nowMs;
    return bucket;
  }
}

function keyOf({ kind, node }: Subject): string {
  return `${node} ${kind}`;
}
