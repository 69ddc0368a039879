import { QuorumError } from "../errors.js";
import { TransientMap } from "./transient-map.js";

/**
 * Starts a queued task. The task has exclusive use of its key (its "turn") until it leaves the queue.
 *
 * @returns false if it was abandoned while it waited; the next one then starts at once
 */
export type Turn = () => boolean;

/**
 * Runs one turn at a time per key, in order of arrival; keys do not block each other. It uses callbacks because every
 * write passes through here, and a promise would cost as much as the queue itself.
 */
export class KeyedQueue {
  readonly #waitingMax: number;
  /** The waiting turns of each key. An empty list means that one turn is running and none is waiting. */
  readonly #queues = new TransientMap<string, Turn[]>();

  /** @param waitingMax how many turns may wait per key; unlimited by default, for callers that are bounded elsewhere */
  constructor(waitingMax = Infinity) {
    this.#waitingMax = waitingMax;
  }

  /** Whether a turn is running for this key, so that the next one would have to wait. */
  isTaken(key: string): boolean {
    return this.#queues.has(key);
  }

  /**
   * Starts `turn` now, or queues it. A turn that has started must call {@link leave} once.
   *
   * @returns false, without queueing, if the key's queue is full
   */
  enter(key: string, turn: Turn): boolean {
    const queue = this.#queues.get(key);
    if (queue) {
      if (queue.length >= this.#waitingMax) return false;
      queue.push(turn);
      return true;
    }
    this.#queues.set(key, []);
    if (!turn()) this.leave(key);
    return true;
  }

  leave(key: string): void {
    const queue = this.#queues.get(key);
    for (let next = queue?.shift(); next; next = queue?.shift()) if (next()) return;
    this.#queues.delete(key);
  }

  /**
   * Runs a task in its turn.
   *
   * @throws QuorumError `resource_exhausted` if the key's queue is full; whatever the task throws
   */
  async run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((resolve, reject) => {
      const begin = (): boolean => {
        resolve();
        return true;
      };
      if (!this.enter(key, begin)) reject(this.#queueFullError());
    });
    try {
      return await task();
    } finally {
      this.leave(key);
    }
  }

  #queueFullError(): QuorumError {
    const message = `${this.#waitingMax} requests for the same file are already waiting; try again later`;
    return new QuorumError({ code: "resource_exhausted", message });
  }
}
