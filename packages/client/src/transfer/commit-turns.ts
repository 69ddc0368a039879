/**
 * Queues the votes that end a client's uploads. A thousand at once would time out or be refused as overload, and each
 * such failure wastes a whole upload. A vote's timeout starts with its turn.
 */
import { type Clock, noop, Semaphore } from "@quorumfs/core";
import type { Lifetime } from "./lifetime.js";

/** Well below the queue length at which the client starts refusing operations, so that reads still get in. */
const turnsMax = 64;
/** A vote that is stuck, or is repairing chunks, passes its turn on after this time. */
const turnMsMax = 5_000;

interface Scope {
  readonly lifetime: Lifetime;
  readonly timeoutMs: number;
}

export class CommitTurns {
  readonly #clock: Clock;
  readonly #turns = new Semaphore({ unitsMax: turnsMax });
  #succeededAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QuorumError what `vote` throws, or the error that ended the lifetime before it began */
  async run<Result>(scope: Scope, vote: () => Promise<Result>): Promise<Result> {
    const mustWait = this.#turns.taken === turnsMax;
    const turn = this.#turns.acquire();
    const passOn = (): void => void turn.then((release) => release());
    let cancelTimer = noop;
    try {
      if (mustWait) await this.#wait(turn, scope);
      scope.lifetime.check();
      cancelTimer = this.#clock.after(turnMsMax, passOn);
      const result = await vote();
      this.#succeededAtMs = this.#clock.nowMs();
      return result;
    } finally {
      cancelTimer();
      passOn();
    }
  }

  /** Also ends once no vote has succeeded for `timeoutMs`, so that in an outage each upload soon gets its error. */
  async #wait(turn: Promise<unknown>, { lifetime, timeoutMs }: Scope): Promise<void> {
    let cancelTimer = noop;
    const stalled = new Promise<void>((resolve) => {
      const check = (): void => {
        const remainingMs = this.#succeededAtMs + timeoutMs - this.#clock.nowMs();
        if (remainingMs <= 0) resolve();
        else cancelTimer = this.#clock.after(Math.ceil(remainingMs), check);
      };
      cancelTimer = this.#clock.after(timeoutMs, check);
    });
    await lifetime.race(Promise.race([turn, stalled])).finally(() => cancelTimer());
  }
}
