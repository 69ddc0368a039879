import { QuorumError } from "../errors.js";
import { TransientMap } from "./transient-map.js";

/** Begins now. @returns whether it did: one that was given up while it waited does not, and the next one follows at once */
export type Turn = () => boolean;

/**
 * One turn at a time for each key, the others in order of arrival; keys do not hold each other up. Callbacks, since every
 * write goes through here: a promise would cost as much as the queue.
 */
export class KeyedQueue {
  readonly #waitingMax: number;
  /** Those that wait; an empty line means that one has its turn and nobody waits. */
  readonly #lines = new TransientMap<string, Turn[]>();

  /** @param waitingMax how many may wait for one key; default: any number, for callers who are bounded elsewhere */
  constructor(waitingMax = Infinity) {
    this.#waitingMax = waitingMax;
  }

  /** Whether somebody has this key's turn, so that the next one has to wait. */
  isTaken(key: string): boolean {
    return this.#lines.has(key);
  }

  /**
   * Begins `turn` now or when its turn comes; what has begun calls {@link leave} once.
   *
   * @returns false, and does nothing, when too many wait already
   */
  enter(key: string, turn: Turn): boolean {
    const line = this.#lines.get(key);
    if (line) {
      if (line.length >= this.#waitingMax) return false;
      line.push(turn);
      return true;
    }
    this.#lines.set(key, []);
    if (!turn()) this.leave(key);
    return true;
  }

  leave(key: string): void {
    const line = this.#lines.get(key);
    for (let next = line?.shift(); next; next = line?.shift()) if (next()) return;
    this.#lines.delete(key);
  }

  /** Runs a task when its turn has come. @throws QuorumError `resource_exhausted` when too many wait; what the task throws */
  async run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((resolve, reject) => {
      const begin = (): boolean => {
        resolve();
        return true;
      };
      if (!this.enter(key, begin)) reject(this.#overfull());
    });
    try {
      return await task();
    } finally {
      this.leave(key);
    }
  }

  #overfull(): QuorumError {
    const message = `${this.#waitingMax} requests for the same file are already waiting; try again later`;
    return new QuorumError({ code: "resource_exhausted", message });
  }
}
