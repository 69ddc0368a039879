import type { CancelTimer, Clock } from "@quorumfs/core";

/** A clock on which the test decides when each event loop turn ends. */
export class ManualClock implements Clock {
  readonly #ends: (() => void)[] = [];

  nowMs(): number {
    return 0;
  }

  wallMs(): number {
    return 0;
  }

  after(): CancelTimer {
    throw new Error("a replica has no timers");
  }

  endOfTurn(action: () => void): void {
    this.#ends.push(action);
  }

  endTurn(): void {
    for (const action of this.#ends.splice(0)) action();
  }

  /** Ends turns until nothing waits for the end of one. */
  endTurns(): void {
    while (this.#ends.length > 0) this.endTurn();
  }

  /** Runs all pending promise callbacks. */
  async settle(): Promise<void> {
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
}
