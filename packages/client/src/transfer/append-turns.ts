import { KeyedQueue } from "@quorumfs/core";
import type { QueueLimit } from "../operation/queue-limit.js";
import type { Lifetime } from "./lifetime.js";

/** Serializes a client's appends to each file in call order; concurrent ones would only fail each other's condition. */
export class AppendTurns {
  readonly #queueLimit: QueueLimit;
  readonly #queue = new KeyedQueue();

  constructor(queueLimit: QueueLimit) {
    this.#queueLimit = queueLimit;
  }

  /**
   * Runs `action` when it is this append's turn.
   *
   * @throws QuorumError `resource_exhausted` if too many are waiting, the error that ended the lifetime, or what
   * `action` throws
   */
  async run<Result>(name: string, lifetime: Lifetime, action: () => Promise<Result>): Promise<Result> {
    const mustWait = this.#queue.isTaken(name);
    if (mustWait) this.#queueLimit.enter();
    let hasTurn = false;
    const turn = new Promise<void>((resolve) => {
      this.#queue.enter(name, () => {
        // An append that was cancelled while it waited returns false, which passes the turn on.
        hasTurn = !mustWait || !lifetime.ended;
        resolve();
        return hasTurn;
      });
    });
    try {
      if (mustWait) await lifetime.race(turn).finally(() => this.#queueLimit.leave());
      return await action();
    } finally {
      if (hasTurn) this.#queue.leave(name);
    }
  }
}
