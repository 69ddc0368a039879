import { QuorumError } from "@quorumfs/core";

// Each waiting operation costs memory. A caller that starts more than this at once should await some of them.
export const waitingMax = 65_536;

/** Limits the number of waiting operations, across all windows and queues that share it. */
export class QueueLimit {
  #count = 0;

  /** @throws QuorumError `resource_exhausted` */
  enter(): void {
    if (this.#count >= waitingMax) {
      throw new QuorumError({
        code: "resource_exhausted",
        message: `${waitingMax} operations of this client are already waiting; await some of them before starting more`,
        details: { mayHaveRun: false },
      });
    }
    this.#count += 1;
  }

  leave(): void {
    this.#count -= 1;
  }
}
