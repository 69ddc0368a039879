import { comparePaths } from "@quorumfs/core";
import type { Entry } from "./format.js";

type Pages = AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>;

/** Looks up ascending paths in the pages of a bucket. It holds one page, and has to wait only for the next one. */
export class EarlierIndex {
  readonly #pages: AsyncIterator<readonly Entry[]> | Iterator<readonly Entry[]>;
  #versionsByPath = new Map<string, Entry[]>();
  /** The last path of the page; undefined after the last page. */
  #last: string | undefined = "";

  constructor(pages: Pages) {
    this.#pages = Symbol.asyncIterator in pages ? pages[Symbol.asyncIterator]() : pages[Symbol.iterator]();
  }

  /** Whether {@link advanceTo} must be called before this path is looked up. */
  endsBefore(path: string): boolean {
    return this.#last !== undefined && comparePaths(this.#last, path) < 0;
  }

  async advanceTo(path: string): Promise<void> {
    while (this.endsBefore(path)) {
      const step = await this.#pages.next();
      const entries = step.done ? [] : step.value;
      this.#last = step.done ? undefined : (entries.at(-1)?.path ?? "");
      this.#versionsByPath = Map.groupBy(entries, (entry) => entry.path);
    }
  }

  /** Oldest first. */
  versionsOf(path: string): readonly Entry[] {
    return this.#versionsByPath.get(path) ?? [];
  }
}
