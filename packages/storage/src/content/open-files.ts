/**
 * Recently read files stay open: a chunk is read in several fragments, and opening costs as much as reading. A file
 * that is removed meanwhile is closed when its last reader has finished.
 */
import type { OpenFile } from "./file-system.js";

export interface SharedFile {
  readonly path: string;
  /** Rejects with a system error. */
  readonly opening: Promise<OpenFile>;
  /** Set by the first reader for which `opening` has resolved. */
  file: OpenFile | undefined;
  readers: number;
}

export class OpenFiles {
  readonly #openFile: (path: string) => Promise<OpenFile>;
  readonly #max: number;
  /** Keyed by path, least recently used first. */
  readonly #files = new Map<string, SharedFile>();
  readonly #closings = new Set<Promise<void>>();

  /** @param options.max how many files stay open; a file that is being read is never closed to meet this limit */
  constructor(options: { readonly open: (path: string) => Promise<OpenFile>; readonly max: number }) {
    this.#openFile = options.open;
    this.#max = options.max;
  }

  /** The caller waits until the file is open, reads, and gives it back. */
  take(path: string): SharedFile {
    const shared = this.#files.get(path) ?? { path, opening: this.#openFile(path), file: undefined, readers: 0 };
    this.#files.delete(path);
    this.#files.set(path, shared);
    shared.readers += 1;
    return shared;
  }

  giveBack(shared: SharedFile): void {
    shared.readers -= 1;
    if (this.#files.get(shared.path) !== shared) return this.#closeUnused(shared);
    // Missing files and failures are not cached.
    if (!shared.file) this.#files.delete(shared.path);
    for (const { path, readers } of this.#files.values()) {
      if (this.#files.size <= this.#max) return;
      if (readers === 0) this.#drop(path, { hasName: true });
    }
  }

  /** Call when the file at this path is gone. Its descriptor is closed once the last reader finishes. */
  async forget(path: string): Promise<void> {
    this.#drop(path);
    await Promise.all(this.#closings);
  }

  /** Call only when no readers remain. */
  async close(): Promise<void> {
    for (const path of this.#files.keys()) this.#drop(path);
    await Promise.all(this.#closings);
  }

  #drop(path: string, options = { hasName: false }): void {
    const shared = this.#files.get(path);
    this.#files.delete(path);
    if (shared) this.#closeUnused(shared, options);
  }

  #closeUnused({ file, readers }: SharedFile, options = { hasName: false }): void {
    if (readers > 0 || !file) return;
    const onClosed = (): void => void this.#closings.delete(closing);
    const closing = file.close(options).then(onClosed, onClosed);
    this.#closings.add(closing);
  }
}
