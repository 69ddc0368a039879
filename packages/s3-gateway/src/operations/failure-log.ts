/** Logs failed requests. In an outage all requests fail, so the log is limited to a few lines per second. */
import type { Clock, Log, LogFields } from "@quorumfs/core";

const linesPerSecondMax = 20;

export class FailureLog {
  readonly #clock: Clock;
  readonly #log: Log;
  #second = -1;
  #lines = 0;
  #suppressedLines = 0;

  constructor(options: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /** The first line after a gap reports the number of suppressed lines as `leftOut`. */
  warn(event: string, fields: LogFields): void {
    const second = Math.floor(this.#clock.nowMs() / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#lines = 0;
    }
    if (this.#lines >= linesPerSecondMax) {
      this.#suppressedLines += 1;
      return;
    }
    this.#lines += 1;
    const leftOut = this.#suppressedLines;
    this.#suppressedLines = 0;
    this.#log.warn(event, leftOut === 0 ? fields : { ...fields, leftOut });
  }
}
