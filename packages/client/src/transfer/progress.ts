import { type Clock, QuorumError } from "@quorumfs/core";
import type { TransferProgress } from "../options.js";
import type { Lifetime } from "./lifetime.js";

// Ten updates a second are enough for a progress display.
const reportEveryMs = 100;

export interface ProgressOptions {
  readonly onProgress?: ((progress: TransferProgress) => void) | undefined;
  readonly totalBytes: number | undefined;
  /** The transfer's lifetime. It ends if `onProgress` throws, and nothing is reported after its end. */
  readonly lifetime: Lifetime;
}

/** Reports the progress of one transfer to its caller. */
export class Progress {
  readonly #clock: Clock;
  readonly #options: ProgressOptions;
  totalBytes: number | undefined;
  #bytes = 0;
  #resumedBytes = 0;
  #reportedAtMs = -Infinity;
  #reportedBytes = -1;
  /** Cancels the scheduled report; set while there is one. */
  #cancelScheduledReport: (() => void) | undefined;

  constructor(clock: Clock, options: ProgressOptions) {
    this.#clock = clock;
    this.#options = options;
    this.totalBytes = options.totalBytes;
    options.lifetime.finally(() => this.#stop());
  }

  add(bytes: number, options: { readonly resumed: boolean } = { resumed: false }): void {
    this.#bytes += bytes;
    if (options.resumed) this.#resumedBytes += bytes;
    if (!this.#options.onProgress || this.#cancelScheduledReport) return;
    const waitMs = this.#reportedAtMs + reportEveryMs - this.#clock.nowMs();
    if (waitMs <= 0) this.#report();
    // The last progress before a pause must be reported too.
    else this.#cancelScheduledReport = this.#clock.after(waitMs, () => this.#report());
  }

  #stop(): void {
    this.#cancelScheduledReport?.();
    this.#cancelScheduledReport = undefined;
  }

  /** Sends the final report, unless it would repeat the last one. */
  finish(): void {
    this.#stop();
    if (this.#bytes !== this.#reportedBytes) this.#report();
  }

  #report(): void {
    this.#cancelScheduledReport = undefined;
    this.#reportedAtMs = this.#clock.nowMs();
    this.#reportedBytes = this.#bytes;
    // The pages of a very large manifest are sent too, but do not count as content.
    const bytes = Math.min(this.#bytes, this.totalBytes ?? Infinity);
    try {
      this.#options.onProgress?.({ bytes, totalBytes: this.totalBytes, resumedBytes: this.#resumedBytes });
    } catch (cause) {
      const message = "the transfer was stopped because onProgress threw an error";
      this.#options.lifetime.end(new QuorumError({ code: "cancelled", message, cause }));
    }
  }
}
