/** A file that is being written. It is listed only once it is published. */
export interface ContentDraft {
  /** Appends; resolves when the bytes may be reused by the caller. One write at a time. */
  write(bytes: Uint8Array): Promise<void>;
  /** Appends several pieces as one write. If it is absent, the caller joins them first. */
  writev?(pieces: readonly Uint8Array[]): Promise<void>;
  /**
   * Makes the file durable: fsync of the file, then of its directory; drafts that are published at
   * the same time share fsyncs where possible. Nothing is ever replaced or truncated.
   *
   * @returns its place, for {@link ContentFiles.read} and {@link ContentFiles.remove}
   * @throws QuorumError `internal` if an fsync failed: the state of the disk is then unknown, and the process must exit
   */
  publish(): Promise<string>;
  /** Drops what was written. Does nothing after `publish`. Never throws. */
  discard(): Promise<void>;
}

/** Numbered groups of a few thousand files. A place is `shelf/name`, and new files go into the highest shelf. */
export interface ContentShelves {
  /** In ascending order, both as numbers and as text. */
  names(): Promise<readonly string[]>;
  /** The places of a shelf's files, in no order. */
  list(shelf: string): Promise<readonly string[]>;
}

/** Lets files share bytes. Each file is still read and removed by itself, and the bytes go with the last one. */
export interface ContentLinks {
  /**
   * Like {@link ContentFiles.create}, for a file that begins with the first bytes of another, and has at most 8 KiB of
   * its own.
   *
   * @throws QuorumError `precondition_failed` from `write` or `publish`: the file system has no links, or the other file
   * is gone, has too many, or has yet to be re-encrypted
   */
  create(name: string, head: { readonly place: string; readonly bytes: number }): ContentDraft;
  /** Whether the bytes of a file have another name too. False if the file is gone. */
  isShared(place: string): Promise<boolean>;
}

/**
 * Immutable files on one disk, for content that does not fit into records. The caller names each file (by a hash), and
 * later refers to it by the place that `publish` returned.
 */
export interface ContentFiles {
  /**
   * @param name lower-case hexadecimal, 1 to 64 digits; unique per published file
   * @param options.cached the file may be read soon, so it should stay in the page cache
   * @throws QuorumError `resource_exhausted` from `write` or `publish` when the disk is full
   */
  create(name: string, options?: { readonly cached?: boolean }): ContentDraft;
  /**
   * Reads from `offset` into `target`, until that is full or the file ends.
   *
   * @param options.bypassCache reads the disk itself and leaves the page cache alone, where that is possible
   * @param options.enoughBytes a read that has got this many need not look for more
   * @returns the number of bytes read; undefined if there is no such file
   */
  read(
    place: string,
    offset: number,
    target: Uint8Array,
    options?: { readonly bypassCache?: boolean; readonly enoughBytes?: number },
  ): Promise<number | undefined>;
  /** Allocates memory that a read with `bypassCache` can fill without a copy. Absent if any memory will do. */
  readonly allocate?: (bytes: number) => Uint8Array;
  /** The file's size in bytes; undefined if there is no such file. */
  size(place: string): Promise<number | undefined>;
  /**
   * Makes a listed file durable, if it still exists: what a killed process has left of a draft may be complete, and yet
   * only in the page cache. Absent if all listed files are durable.
   *
   * @throws QuorumError `internal` as {@link ContentDraft.publish}
   */
  sync?(place: string): Promise<void>;
  /** Removes files; missing ones are ignored. Not durable at once: they may reappear after a crash. */
  remove(places: readonly string[]): Promise<void>;
  /**
   * Moves a damaged file to `quarantine/` for inspection. That folder is bounded: its oldest files are deleted first.
   */
  quarantine(place: string): Promise<void>;
  /** Every published file, in no order; also what a crash has left of a draft, which may be incomplete. */
  list(): AsyncIterable<string>;
  /** Absent if the files can only be listed all at once; a DataNode then does that at each start. */
  readonly shelves?: ContentShelves | undefined;
  /** Absent if files cannot share bytes. */
  readonly links?: ContentLinks | undefined;
  /** How many files have been published since the start, which shows that a slow disk is still working. */
  readonly published?: number;
  /** Free and total bytes of the volume, and its inodes if their number is limited. */
  space(): {
    readonly freeBytes: number;
    readonly totalBytes: number;
    readonly inodes?: { readonly free: number; readonly total: number };
  };
  /** Waits for running operations. Idempotent. */
  close(): Promise<void>;
}
