/**
 * Recently read files stay open: a chunk is read in several pieces, and opening costs as much as reading. A file
 * that is removed meanwhile is closed when its last reader has finished.
 */
import type { OpenFile } from "./file-system.js";
import { isMissing } from "./system-error.js";

interface Entry {
  /** Resolves to undefined if there is no such file. */
  readonly file: Promise<OpenFile | undefined>;
  readers: number;
  isEvicted: boolean;
}

export class OpenFiles {
  readonly #openFile: (path: string) => Promise<OpenFile>;
  readonly #max: number;
  /** Keyed by path, least recently used first. */
  readonly #entries = new Map<string, Entry>();

  /** @param options.max how many files stay open; a file that is being read is never closed to meet this limit */
  constructor(options: { readonly open: (path: string) => Promise<OpenFile>; readonly max: number }) {
    this.#openFile = options.open;
    this.#max = options.max;
  }

  /** Runs an action on the open file. Returns undefined if there is no such file. */
  async use<T>(path: string, action: (file: OpenFile) => Promise<T>): Promise<T | undefined> {
    const entry = this.#entries.get(path) ?? this.#open(path);
    this.#entries.delete(path);
    this.#entries.set(path, entry);
    entry.readers += 1;
    try {
      const file = await entry.file;
      return file && (await action(file));
    } finally {
      entry.readers -= 1;
      if (entry.isEvicted) await this.#closeUnused(entry);
      else await this.#trim();
    }
  }

  /** Call when the file at this path is gone. Its descriptor is closed once the last reader finishes. */
  async forget(path: string): Promise<void> {
    const entry = this.#entries.get(path);
    if (!entry) return;
    this.#entries.delete(path);
    entry.isEvicted = true;
    await this.#closeUnused(entry);
  }

  /** Call only when no readers remain. */
  async close(): Promise<void> {
    await Promise.all([...this.#entries.keys()].map((path) => this.forget(path)));
  }

  #open(path: string): Entry {
    const openOrUndefined = async (): Promise<OpenFile | undefined> => {
      try {
        return await this.#openFile(path);
      } catch (error) {
        // Missing files and failures are not cached.
        if (this.#entries.get(path) === entry) this.#entries.delete(path);
        if (isMissing(error)) return undefined;
        throw error;
      }
    };
    const entry: Entry = { file: openOrUndefined(), readers: 0, isEvicted: false };
    return entry;
  }

  async #trim(): Promise<void> {
    if (this.#entries.size <= this.#max) return;
    for (const [path, { readers }] of this.#entries) {
      if (readers > 0) continue;
      await this.forget(path);
      if (this.#entries.size <= this.#max) return;
    }
  }

  async #closeUnused(entry: Entry): Promise<void> {
    if (entry.readers > 0) return;
    const file = await entry.file.catch(() => undefined);
    await file?.close().catch(() => undefined);
  }
}
