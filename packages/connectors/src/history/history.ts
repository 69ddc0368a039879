/**
 * Stores list the versions of a key newest first, and a copy must get them oldest first. A key can have any number
 * of versions, so a long history waits in a temporary file.
 */
import { PageFile } from "./adapters/page-file.js";

// Dozens of histories are open at once, and a version takes about 1 KiB.
const versionsInMemoryMax = 200;

interface Listed {
  readonly key: string;
  readonly isLatest: boolean;
}

/** The versions of one key. They must survive a round trip through JSON. */
export class History<Version extends Listed> {
  readonly key: string;
  /** The current version or marker. */
  newest: Version | undefined;
  /** The oldest versions so far, newest first. */
  #page: Version[] = [];
  #file: PageFile<readonly Version[]> | undefined;

  constructor(key: string) {
    this.key = key;
  }

  /** All versions; undefined if there are too many to hold. */
  get inMemory(): readonly Version[] | undefined {
    return this.#file ? undefined : this.#page;
  }

  async addOlder(version: Version): Promise<void> {
    this.newest ??= version;
    if (this.#page.push(version) < versionsInMemoryMax) return;
    this.#file ??= await PageFile.open();
    await this.#file.add(this.#page);
    this.#page = [];
  }

  async *oldestFirst(): AsyncGenerator<Version, undefined> {
    yield* this.#page.toReversed();
    if (this.#file) for await (const page of this.#file.lastToFirst()) yield* page.toReversed();
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Groups a listing by key. The caller closes each history. */
export async function* historiesOf<Version extends Listed>(
  listing: AsyncIterable<Version>,
): AsyncGenerator<History<Version>, undefined> {
  let open: History<Version> | undefined;
  try {
    for await (const version of listing) {
      if (open && open.key !== version.key) {
        const complete = open;
        open = undefined;
        yield complete;
      } else if (open && version.isLatest) {
        // MinIO begins a key again if the version at which a page ended has been purged since.
        await open.close();
        open = undefined;
      }
      open ??= new History(version.key);
      await open.addOlder(version);
    }
    const last = open;
    open = undefined;
    if (last) yield last;
  } finally {
    await open?.close();
  }
}

/** @param listing of the keys that begin with `key` */
export async function historyOf<Version extends Listed>(
  key: string,
  listing: AsyncIterable<Version>,
): Promise<History<Version>> {
  async function* ofKey(): AsyncGenerator<Version> {
    for await (const version of listing) {
      if (version.key !== key) return;
      yield version;
    }
  }
  for await (const history of historiesOf(ofKey())) return history;
  return new History(key);
}
