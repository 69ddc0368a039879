/** One change within a commit. `value: undefined` removes the key. */
export interface TableWrite {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The bounds of a scan, in byte order of keys. */
export interface TableRange {
  /** First key, inclusive. */
  readonly start: Uint8Array;
  /** End key, exclusive. Default: the end of the table. */
  readonly end?: Uint8Array;
  /** Walks from the highest key down instead. */
  readonly reverse?: boolean;
  /** Allows the table to put every value into the same buffer, which makes long scans cheaper. */
  readonly reuseBuffer?: boolean;
}

/**
 * Brings rows into memory without blocking, so that the reads which follow do not wait for the disk. It is only a hint:
 * reads give the same results without it. Each method returns undefined if there is nothing to wait for, and never fails.
 */
export interface Prefetcher {
  keys(keys: readonly Uint8Array[]): Promise<void> | undefined;
  /** The first `rowsMax` rows of a scan, or fewer if their values are large. */
  range(range: TableRange, rowsMax: number): Promise<void> | undefined;
}

/**
 * An ordered map of byte keys (1 to 1,978 bytes) to byte values. Reads see a commit once its promise has resolved. They
 * may also see it earlier, even before it is durable.
 */
export interface Table {
  readonly name: string;
  /** A copy of the value that the caller may keep. */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Entries in key order, read lazily: stop iterating to stop reading. The scan may see concurrent writes. A value is
   * only valid until the next step, so copy it to keep it.
   */
  range(range: TableRange): Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>;
  /**
   * Number of keys. It may cost a read for each write of the last seconds.
   *
   * @param options.mayLag lets a large table leave those writes out, so that a gauge does not wait for the disk
   */
  count(options?: { readonly mayLag: boolean }): number;
  /** Present only while reads are likely to wait for the disk. That can change with any read. */
  readonly prefetcher?: Prefetcher | undefined;
}

/**
 * A transactional store on one disk.
 *
 * `commit` is atomic, and its promise resolves when everything in it is **durable** (fsynced): commits that are
 * concurrent share an fsync. It rejects on a disk error. The store is then unusable, because the disk's contents are
 * unknown after a failed fsync (Rebello et al., USENIX ATC 2020), and the process must stop acknowledging.
 */
export interface Disk {
  table(name: string): Table;
  commit(writes: readonly TableWrite[]): Promise<void>;
  /**
   * The number of group commits that have become durable since the store was created. It grows with every commit and
   * never decreases, even across crashes, so a store that reports a lower number than before is an old copy.
   */
  readonly commits: number;
  /**
   * Free and total bytes of the volume that holds the store. `reusableBytes` (default 0) are free inside the store: the
   * volume counts them as used, and only commits can use them.
   */
  space(): { readonly freeBytes: number; readonly totalBytes: number; readonly reusableBytes?: number };
  /**
   * Whether the store has put off all that it can for lack of room. Its owner should then refuse every change that it
   * can do without, even a delete. Default: false.
   */
  readonly isBacklogged?: boolean;
  /** Waits for running commits, then releases the store. Idempotent. */
  close(): Promise<void>;
}
