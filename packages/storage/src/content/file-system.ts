import { noop } from "@quorumfs/core";

/**
 * The file system operations that the content store needs, so that tests can inject faults. Errors are system errors
 * with their `code`, such as `ENOSPC`.
 */
export interface FileSystem {
  /** Creates a file. Fails if it exists. */
  create(path: string, options?: CreateOptions): Promise<OpenFile>;
  /** Opens a file for reading. */
  open(path: string, options?: ReadOptions): Promise<OpenFile>;
  openDirectory(path: string): Promise<OpenDirectory>;
  rename(path: string, newPath: string): Promise<void>;
  /** Makes a hard link. Fails if `newPath` exists. */
  link(path: string, newPath: string): Promise<void>;
  /** The number is the same for all hard links of a file, and `names` counts them. */
  inode(path: string): Promise<{ readonly number: bigint; readonly names: number }>;
  unlink(path: string): Promise<void>;
  makeDirectory(path: string): Promise<void>;
  /** Fails unless the directory is empty. */
  removeDirectory(path: string): Promise<void>;
  /** The names in a directory, in no particular order. */
  list(path: string): Promise<readonly string[]>;
  size(path: string): Promise<number>;
  space(path: string): { readonly freeBytes: number; readonly totalBytes: number };
}

export interface CreateOptions {
  /** Writes through the page cache, even where that could be bypassed. */
  readonly cached?: boolean;
}

export interface ReadOptions {
  /** Bypasses the page cache where possible. */
  readonly bypassCache?: boolean;
}

export interface OpenFile {
  /** Writes all of the fragments, one after the other. */
  write(fragments: readonly Uint8Array[], position: number): Promise<void>;
  /** Returns how many bytes were put into `target`; 0 at the end of the file. */
  read(target: Uint8Array, position: number): Promise<number>;
  /** Flushes buffered data; no writes may follow. Absent on files that do not buffer. */
  finish?(): Promise<void>;
  /** Content and length are durable when it resolves. */
  sync(): Promise<void>;
  /** @param options.hasName the file has not been deleted, so closing it frees no blocks, and waits for no disk */
  close(options?: { readonly hasName: boolean }): Promise<void>;
}

export interface OpenDirectory {
  /** The directory's entries are durable when this resolves. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export function lengthOf(fragments: readonly Uint8Array[]): number {
  return fragments.reduce((sum, { length }) => sum + length, 0);
}

/** The fragments without their first `bytes` bytes. */
export function fragmentsAfter(fragments: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  const rest: Uint8Array[] = [];
  let toSkip = bytes;
  for (const fragment of fragments) {
    if (toSkip < fragment.length) rest.push(fragment.subarray(toSkip));
    toSkip = Math.max(0, toSkip - fragment.length);
  }
  return rest;
}

/** Closes a file whose content is durable or unwanted, so that nobody waits, and an error means nothing. */
export function closeUnwatched(file: OpenFile): void {
  const closing = file.close();
  if (closing !== done) closing.catch(noop);
}

/** For operations that had nothing to wait for. */
export const done = Promise.resolve();
