/**
 * Requests that change many objects. If all their changes started at once, most would spend their timeouts in the SDK's
 * queue, and every other request would wait behind them. So they share a few slots, for which they wait without a
 * deadline. Users take turns, and so do the requests of one user.
 */
import { KeyedQueue, Semaphore, type ShareCounts, type Sharer, Shares } from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import { S3Error } from "../s3-error.js";

/** Enough to fill the DataNodes' commits. Another request waits behind at most this many changes. */
const changesAtOnce = 128;
/** Bounds the memory of the batches that wait: up to 3 KiB for each key of the greatest length. */
const admittedKeysMax = withinMemoryLimit(64_000, { isShared: true });

export class FanOuts {
  readonly #slots = new Semaphore({ unitsMax: changesAtOnce });
  /** Lets only one change of each user wait for a slot. */
  readonly #queueByUser = new KeyedQueue();
  readonly #admittedKeys: Shares;

  /** @param admitted set if other threads share the limit on keys. Each has its own SDK, and so its own slots */
  constructor(admitted?: ShareCounts) {
    this.#admittedKeys = new Shares(admittedKeysMax, undefined, admitted);
  }

  /**
   * For a request that holds all its keys in memory.
   *
   * @returns the function to call when it has ended
   * @throws S3Error `SlowDown`
   */
  admit(sharer: Sharer, keys: number): () => void {
    const end = this.#admittedKeys.tryTake(sharer, keys);
    if (end) return end;
    const message = `This gateway is at its limit of ${admittedKeysMax} keys in batches, and has changed nothing. Please try again.`;
    throw new S3Error("SlowDown", message, { headers: { "Retry-After": 5 } });
  }

  /** Makes each change in its turn. After a failure it starts no more, waits for the others, and throws. */
  async run<Item>(
    { user }: Pick<Sharer, "user">,
    items: AsyncIterable<Item> | Iterable<Item>,
    change: (item: Item) => Promise<unknown>,
  ): Promise<void> {
    const running = new Set<Promise<unknown>>();
    const failures: unknown[] = [];
    try {
      for await (const item of items) {
        const release = await this.#queueByUser.run(user, () => this.#slots.acquire());
        if (failures.length > 0) {
          release();
          break;
        }
        const changing = change(item)
          .catch((thrown: unknown) => failures.push(thrown))
          .finally(() => {
            running.delete(changing);
            release();
          });
        running.add(changing);
      }
    } finally {
      await Promise.all(running);
    }
    if (failures.length > 0) throw failures[0];
  }
}
