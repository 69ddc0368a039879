import { type CancelSignal, type Clock, pause } from "@quorumfs/core";

/** Shorter stretches of work are not worth checking the client load. */
const pieceMsMin = 10;
const lookEveryMs = 10;

/** Clients take priority, but background work still gets a fifth of the time on a node that is never idle. */
const slowdownMax = 4;

/** Slows background work while the node is busy with clients, without starving it. */
export class BackgroundThrottle {
  readonly #clock: Clock;
  readonly #isBusy: () => boolean;
  #workedSinceMs: number;
  #statedMs = 0;

  constructor(options: { readonly clock: Clock; readonly isBusy: () => boolean }) {
    this.#clock = options.clock;
    this.#isBusy = options.isBusy;
    this.#workedSinceMs = options.clock.nowMs();
  }

  /** Call this regularly during work. Waits while the node is busy, up to four times as long as the work took. */
  async yieldToClients(signal: CancelSignal): Promise<void> {
    const workedMs = this.#clock.nowMs() - this.#workedSinceMs;
    if (workedMs < pieceMsMin) return;
    await this.#waitWhileBusy(workedMs, signal);
    this.#workedSinceMs = this.#clock.nowMs();
  }

  /** Like {@link yieldToClients}, but the caller states how long its work took. */
  async yieldAfter(workedMs: number, signal: CancelSignal): Promise<void> {
    this.#statedMs += workedMs;
    if (this.#statedMs < pieceMsMin) return;
    await this.#waitWhileBusy(this.#statedMs, signal);
    this.#statedMs = 0;
  }

  async #waitWhileBusy(workedMs: number, signal: CancelSignal): Promise<void> {
    const untilMs = this.#clock.nowMs() + workedMs * slowdownMax;
    while (this.#isBusy() && this.#clock.nowMs() < untilMs && !signal.aborted) {
      await pause(this.#clock, lookEveryMs, signal);
    }
  }
}
