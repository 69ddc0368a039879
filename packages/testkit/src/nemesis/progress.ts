/**
 * Tracks which phase a run is in and what it waits for. Each wait has its own timeout, but with a cluster that stays
 * broken they expire one after another, which takes a quarter of an hour. So long waits are reported as they happen,
 * and the whole run can be aborted.
 */
import { type Clock, noop, QuorumError } from "@quorumfs/core";

/** How often long waits are reported. Shorter ones are normal. */
const reportEveryMs = 20_000;

interface Wait {
  readonly describe: () => string;
  readonly sinceMs: number;
}

export class Progress {
  readonly #clock: Clock;
  readonly #printLine: (line: string) => void;
  readonly #waits = new Set<Wait>();
  readonly #givingUp = Promise.withResolvers<never>();
  #cancelReport: () => void = noop;
  #phase = "starting";
  #isGivenUp = false;

  constructor(options: { readonly clock: Clock; readonly printLine: (line: string) => void }) {
    this.#clock = options.clock;
    this.#printLine = options.printLine;
    this.#givingUp.promise.catch(noop);
    this.#scheduleReport();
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
    return Promise.race([this.#givingUp.promise, work()]);
  }

  /** @param condition the text that follows "waiting until ..."; a function is called anew for each report */
  async waitUntil<Result>(condition: string | (() => string), work: () => Promise<Result>): Promise<Result> {
    const wait = {
      describe: typeof condition === "string" ? () => condition : condition,
      sinceMs: this.#clock.nowMs(),
    };
    this.#waits.add(wait);
    try {
      return await work();
    } finally {
      this.#waits.delete(wait);
    }
  }

  /** Fails the current phase with a message that lists all waits. */
  giveUp(reason: string): void {
    this.#isGivenUp = true;
    const message = [`gave up while ${this.#phase}: ${reason}`, ...this.#describeWaits(0)].join("\n  ");
    this.#givingUp.reject(new QuorumError({ code: "unavailable", message }));
  }

  close(): void {
    this.#cancelReport();
  }

  #scheduleReport(): void {
    this.#cancelReport = this.#clock.after(reportEveryMs, () => {
      for (const line of this.#describeWaits(reportEveryMs)) this.#printLine(line);
      this.#scheduleReport();
    });
  }

  /** Describes the waits that have lasted at least `durationMsMin`, oldest first and without duplicates. */
  #describeWaits(durationMsMin: number): readonly string[] {
    const lines = new Map<string, string>();
    for (const { describe, sinceMs } of this.#waits) {
      const [text, ms] = [describe(), this.#clock.nowMs() - sinceMs];
      if (ms >= durationMsMin && !lines.has(text))
        lines.set(text, `waiting for ${Math.round(ms / 1_000)} s until ${text}`);
    }
    return [...lines.values()];
  }
}
