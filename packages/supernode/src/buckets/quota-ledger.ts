/**
 * What counts against each quota now: the last measurement, the writes that have ended since it began, and the writes
 * that are under way. A write may be in two of them for a moment, and deletes are in none, so the sum errs only upwards.
 * Pure, and only in memory: a new leader measures again.
 */

/** A DataNode that dies cannot report the end of its writes. By this time, a measurement has what became of them. */
const runningMsMax = 30_000;

/** The allowances of all DataNodes add up to at most this part of a quota, which is therefore the most excess. */
const allowanceFraction = 0.01;

/** See `BucketTotals`. */
export interface Measured {
  readonly usedBytes: number;
  readonly sharedBytes: number;
}

export class QuotaAccount {
  #measured: (Measured & { readonly writtenBytes: number; readonly turn: number }) | undefined;
  #turns = 0;
  /** All that DataNodes have ever reported. */
  #writtenBytes = 0;
  /** By node id. */
  readonly #running = new Map<number, { readonly bytes: number; readonly untilMs: number }>();

  get measured(): Measured | undefined {
    return this.#measured;
  }

  /** Whether the measurement began after the last report, so that a further one would find the same or only deletes. */
  get isSettled(): boolean {
    return this.#measured?.writtenBytes === this.#writtenBytes;
  }

  /** Call before the DataNodes are asked. @returns takes the result, unless a later measurement has ended first */
  beginMeasurement(): (measured: Measured) => void {
    const began = { writtenBytes: this.#writtenBytes, turn: ++this.#turns };
    return (measured) => {
      if (!this.#measured || this.#measured.turn < began.turn) this.#measured = { ...measured, ...began };
    };
  }

  addWritten(bytes: number): void {
    this.#writtenBytes += bytes;
  }

  setRunning(node: number, { bytes, nowMs }: { readonly bytes: number; readonly nowMs: number }): void {
    if (bytes === 0) this.#running.delete(node);
    else this.#running.set(node, { bytes, untilMs: nowMs + runningMsMax });
  }

  /** Undefined until the bucket has been measured. */
  usedBytes(nowMs: number): number | undefined {
    if (!this.#measured) return undefined;
    const runningBytes = this.#running.values().reduce((sum, one) => sum + (one.untilMs > nowMs ? one.bytes : 0), 0);
    return this.#measured.usedBytes + (this.#writtenBytes - this.#measured.writtenBytes) + runningBytes;
  }
}

/** By bucket id. */
export class QuotaLedger extends Map<number, QuotaAccount> {
  of(bucket: number): QuotaAccount {
    return this.getOrInsertComputed(bucket, () => new QuotaAccount());
  }
}

/** How much one of `nodes` DataNodes may write without asking. It shrinks as the bucket fills. */
export function allowanceOf(quota: {
  readonly quotaBytes: number;
  readonly usedBytes: number;
  readonly nodes: number;
}): number {
  const { quotaBytes, usedBytes, nodes } = quota;
  return Math.max(0, Math.floor(Math.min(quotaBytes * allowanceFraction, (quotaBytes - usedBytes) / 2) / nodes));
}
