/**
 * How many records a query's next window scans. It starts small, so that a small query is quick, and grows until the
 * round trip is negligible compared with the scan.
 */
const initialRecords = 256;
const recordsMin = 64;
const growth = 4;

/** With paths of ordinary length, this many rows fill a quarter of a message. */
const recordsMax = 8192;

/** Totals need less memory than rows, and larger windows save comparisons of all partitions. */
const recordsMaxOfTotals = 16_384;

export class WindowSize {
  readonly #max: number;
  #records = initialRecords;

  constructor(query: { readonly totalsOnly: boolean }) {
    this.#max = query.totalsOnly ? recordsMaxOfTotals : recordsMax;
  }

  /** @param filesLeft how many files are still wanted */
  next(filesLeft: number): number {
    const records = this.#records;
    this.#records = Math.min(this.#max, records * growth);
    // Scan more records than files are wanted, because some are tombstones. If that is not enough, another window
    // follows.
    return records === initialRecords ? Math.min(records, Math.max(recordsMin, filesLeft * 2)) : records;
  }
}
