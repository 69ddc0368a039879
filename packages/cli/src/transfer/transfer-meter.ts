import type { Clock } from "@quorumfs/core";

// Long enough for a steady rate, and short enough to track changes in network speed.
const windowMs = 5_000;
const samplesMax = 64;

export interface MeterReading {
  readonly files: number;
  readonly filesTotal: number;
  readonly bytes: number;
  readonly bytesTotal: number;
  /** Whether the total may still grow: more files may be found, or a size is not known yet. */
  readonly isTotalOpen: boolean;
  /** Averaged over the last few seconds. */
  readonly bytesPerSecond: number;
  /** Undefined until it can be estimated. */
  readonly secondsLeft: number | undefined;
}

/** Counts what several transfers have done together, and how fast. */
export class TransferMeter {
  readonly #clock: Clock;
  readonly #samples: { readonly atMs: number; readonly bytes: number }[] = [];
  #files = 0;
  #filesTotal = 0;
  #bytes = 0;
  #bytesTotal = 0;
  /** Bytes from an earlier, resumed transfer; they do not count toward the rate. */
  #resumedBytes = 0;
  /** The files of unknown size, plus one until `closeTotal` is called. */
  #unknownSizes = 1;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#samples.push({ atMs: clock.nowMs(), bytes: 0 });
  }

  /** Adds a file to the total. */
  expect(bytes: number | undefined): void {
    this.#filesTotal += 1;
    this.#adjustTotal(0, bytes);
    if (bytes === undefined) this.#unknownSizes += 1;
  }

  /** Signals that no more files will be added. */
  closeTotal(): void {
    this.#unknownSizes -= 1;
  }

  /** Starts metering one file. @param expected the size that was passed to `expect` */
  begin(expected: number | undefined): FileMeter {
    let countedBytes = 0;
    let countedResumedBytes = 0;
    let total = expected;
    const setSize = (bytes: number): void => {
      if (total === undefined) this.#unknownSizes -= 1;
      this.#adjustTotal(total, bytes);
      total = bytes;
    };
    return {
      progress: ({ bytes, totalBytes, resumedBytes = 0 }) => {
        if (totalBytes !== undefined && totalBytes !== total) setSize(totalBytes);
        this.#bytes += bytes - countedBytes;
        this.#resumedBytes += resumedBytes - countedResumedBytes;
        countedBytes = bytes;
        countedResumedBytes = resumedBytes;
      },
      end: () => {
        // Remove the untransferred bytes of a failed file from the total.
        setSize(countedBytes);
        this.#files += 1;
      },
    };
  }

  #adjustTotal(from: number | undefined, to: number | undefined): void {
    this.#bytesTotal += (to ?? 0) - (from ?? 0);
  }

  read(): MeterReading {
    const bytesPerSecond = this.#rate();
    const isTotalOpen = this.#unknownSizes > 0;
    const bytesLeft = this.#bytesTotal - this.#bytes;
    return {
      files: this.#files,
      filesTotal: this.#filesTotal,
      bytes: this.#bytes,
      bytesTotal: Math.max(this.#bytes, this.#bytesTotal),
      isTotalOpen,
      bytesPerSecond,
      secondsLeft: isTotalOpen || bytesPerSecond === 0 ? undefined : Math.max(0, bytesLeft) / bytesPerSecond,
    };
  }

  #rate(): number {
    const atMs = this.#clock.nowMs();
    const bytes = this.#bytes - this.#resumedBytes;
    this.#samples.push({ atMs, bytes });
    for (;;) {
      const [, second] = this.#samples;
      const isOld = second !== undefined && atMs - second.atMs >= windowMs;
      if (!isOld && this.#samples.length <= samplesMax) break;
      this.#samples.shift();
    }
    const first = this.#samples[0];
    if (!first || atMs <= first.atMs) return 0;
    return ((bytes - first.bytes) * 1000) / (atMs - first.atMs);
  }
}

export interface FileMeter {
  /** Takes cumulative figures, as the SDK reports them. */
  progress(done: {
    readonly bytes: number;
    readonly totalBytes?: number | undefined;
    readonly resumedBytes?: number;
  }): void;
  end(): void;
}
