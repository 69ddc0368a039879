import { type Clock, within } from "@quorumfs/core";

/** A verdict is reused for this long, and a caller waits this long for a newer one. */
const freshMs = 1000;
/** An older verdict proves nothing, so the caller waits for the probe however long that takes. */
const usableMs = 8000;

/**
 * The verdict behind a health check, which anybody may ask for at any rate. One probe runs at a time, at most one a
 * second, and none while nobody asks. A slow probe does not make every answer slow.
 */
export class SharedCheck<Verdict> {
  readonly #probe: () => Promise<Verdict>;
  readonly #clock: Clock;
  #last: { readonly verdict: Verdict; readonly atMs: number } | undefined;
  #running: Promise<Verdict> | undefined;

  /** @param probe must end in time, and never reject */
  constructor(probe: () => Promise<Verdict>, clock: Clock) {
    this.#probe = probe;
    this.#clock = clock;
  }

  /** Undefined before the first probe has ended. */
  get last(): Verdict | undefined {
    return this.#last?.verdict;
  }

  verdict(): Promise<Verdict> {
    const [clock, last] = [this.#clock, this.#last];
    const ageMs = last ? clock.nowMs() - last.atMs : Infinity;
    if (last && ageMs < freshMs) return Promise.resolve(last.verdict);
    const running = (this.#running ??= this.#run());
    return !last || ageMs >= usableMs ? running : within(clock, freshMs, running, last.verdict);
  }

  async #run(): Promise<Verdict> {
    const verdict = await this.#probe();
    this.#last = { verdict, atMs: this.#clock.nowMs() };
    this.#running = undefined;
    return verdict;
  }
}
