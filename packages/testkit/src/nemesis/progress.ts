/**
 * Tracks which phase a run is in and what it waits for. Each wait has its own timeout, but with a cluster that stays
 * broken they expire one after another, which takes a quarter of an hour. So long waits are reported as they happen,
 * and the whole run can be aborted.
 */
import { type Clock, noop, QuorumError } from "@quorumfs/core";

/** How often long waits are reported. Shorter ones are normal. */
const reportEveryMs = 20_000;

interface Wait {
  readonly what: () => string;
  readonly sinceMs: number;
}

export class Progress {
  readonly #clock: Clock;
  readonly #say: (line: string) => void;
  readonly #waits = new Set<Wait>();
  readonly #givenUp: Promise<never>;
  #reject: (error: QuorumError) => void = noop;
  #cancelReport: () => void = noop;
  #phase = "starting";
  #isGivenUp = false;

  constructor(options: { readonly clock: Clock; readonly say: (line: string) => void }) {
    this.#clock = options.clock;
    this.#say = options.say;
    this.#givenUp = new Promise((_, reject) => (this.#reject = reject));
    this.#givenUp.catch(noop);
    this.#reportLater();
  }

  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  /**
   * @param name such as `injecting faults`
   * @throws QuorumError `unavailable` as soon as the run is given up, even if `work` never ends
   */
  phase(name: string, work: () => Promise<void>): Promise<void> {
    this.#phase = name;
    return Promise.race([this.#givenUp, work()]);
  }

  /** @param what the text that follows "waiting until ..."; a function is called anew for each report */
  async waitUntil<Result>(what: string | (() => string), work: () => Promise<Result>): Promise<Result> {
    const wait = { what: typeof what === "string" ? () => what : what, sinceMs: this.#clock.nowMs() };
    this.#waits.add(wait);
    try {
      return await work();
    } finally {
      this.#waits.delete(wait);
    }
  }

  /** Fails the current phase with a message that lists all waits. */
  giveUp(why: string): void {
    this.#isGivenUp = true;
    const message = [`gave up while ${this.#phase}: ${why}`, ...this.#describe(0)].join("\n  ");
    this.#reject(new QuorumError({ code: "unavailable", message }));
  }

  close(): void {
    this.#cancelReport();
  }

  #reportLater(): void {
    this.#cancelReport = this.#clock.after(reportEveryMs, () => {
      for (const line of this.#describe(reportEveryMs)) this.#say(line);
      this.#reportLater();
    });
  }

  /** Describes the waits that have lasted at least `leastMs`, oldest first and without duplicates. */
  #describe(leastMs: number): readonly string[] {
    const lines = new Map<string, string>();
    for (const { what, sinceMs } of this.#waits) {
      const [text, ms] = [what(), this.#clock.nowMs() - sinceMs];
      if (ms >= leastMs && !lines.has(text)) lines.set(text, `waiting for ${Math.round(ms / 1_000)} s until ${text}`);
    }
    return [...lines.values()];
  }
}
