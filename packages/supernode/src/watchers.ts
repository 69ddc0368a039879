import { type Principal, QuorumError, sharerOf, Shares } from "@quorumfs/core";

/** Each watcher costs at least one message a second; a console uses one for all its tabs. */
const watchersMax = 1000;

/** Bounds the streams of activity and events. */
export class Watchers {
  readonly #shares = new Shares(watchersMax);
  #count = 0;

  /** The number of open streams. */
  get count(): number {
    return this.#count;
  }

  /**
   * Passes a stream through, if the limit allows. @throws QuorumError `resource_exhausted`, when the first message is
   * requested
   */
  async *track<T>(stream: AsyncGenerator<T>, principal: Principal | undefined): AsyncGenerator<T> {
    const release = this.#shares.tryTake(sharerOf(principal));
    if (!release) {
      const message = `${watchersMax} clients are already watching; try again later`;
      throw new QuorumError({ code: "resource_exhausted", message, details: { retryAfterMs: 1000 } });
    }
    this.#count += 1;
    try {
      yield* stream;
    } finally {
      this.#count -= 1;
      release();
    }
  }
}
