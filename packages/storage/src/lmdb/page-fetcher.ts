/**
 * Brings pages into memory without blocking, so that the synchronous reads which follow do not wait for the disk.
 *
 * To learn which pages a read needs, it runs that very read as a _trial_: a page that may not be in memory ends the trial
 * and is fetched, and the trial starts again. An asynchronous copy of the reader was refused, since it would have to
 * repeat every check that reads a neighboring page, and would follow pointers that a commit has outdated meanwhile.
 *
 * The system's page cache keeps what was fetched, and this class only the numbers. So a wrong guess costs a blocking
 * read, and never gives a wrong page.
 */
import type { Buffer } from "node:buffer";
import { noop, type Semaphore } from "@quorumfs/core";
import { CacheMisses } from "./cache-misses.js";
import { PageSet } from "./page-set.js";
import type { PageFile } from "./tree-check.js";

/** A page is taken to be in memory for one to two generations. Two fit the page cache of a small container. */
const generation = { pagesMax: 16_384, msMax: 30_000 };

/** Far more than the levels of a tree. Commits that keep moving the pages must not hold a request up for ever. */
export const trialsMax = 32;

/** The most reads that one caller has in flight, so that a scan or a checkpoint leaves room for requests. */
const readsPerCallerMax = 8;

/** Adjacent pages are fetched with one read, until it has about this many. */
const joinedPagesMax = 32;

/** Made once, because a stack trace would cost more than the trial. */
const endOfTrial = new Error("a page must be fetched first");

/** `blocking`: a read on the main thread that was slow. */
export type DiskRead = "prefetched" | "blocking";

export interface PageFetcherOptions {
  /** Reads consecutive pages in another thread. */
  readonly read: (page: number, count: number) => Promise<Buffer>;
  /** Limits the reads in flight. */
  readonly threads: Semaphore;
  readonly nowMs: () => number;
  /** See `CacheMisses`. */
  readonly waitedForCoreMs?: (() => number) | undefined;
  readonly endOfTurn: (action: () => void) => void;
  readonly onRead?: ((read: DiskRead) => void) | undefined;
}

/** The lengths of runs of pages, by their first page. */
type Runs = Map<number, number>;

export class PageFetcher {
  readonly #options: PageFetcherOptions;
  readonly #misses: CacheMisses;
  readonly #inFlight = new Map<number, Promise<void>>();
  /** What has arrived in this turn of the event loop, by first page. It saves copying the pages a second time. */
  #arrived = new Map<number, Buffer>();
  #young = { pages: new PageSet(), count: 0, sinceMs: -Infinity };
  #old = new PageSet();
  /** Set during a trial. */
  #wanted: Runs | undefined;

  constructor(options: PageFetcherOptions) {
    this.#options = options;
    this.#misses = new CacheMisses(options.nowMs, options.waitedForCoreMs);
  }

  /** Whether recent reads have waited for the disk, so that fetching pays. */
  get isCold(): boolean {
    return this.#misses.isCold;
  }

  /** Returns the file to read a commit through. No bytes that were asked for before this call come from it. */
  watch(file: PageFile): PageFile {
    this.#arrived = new Map();
    return { pageBytes: file.pageBytes, pages: file.pages, read: (page, count) => this.#read(file, page, count) };
  }

  /**
   * Fetches what these reads need. Each runs as often as it takes. Its errors are left for the real read to meet.
   *
   * @returns undefined if all of it is in memory
   */
  fetchFor(reads: readonly (() => unknown)[], trials = trialsMax): Promise<void> | undefined {
    this.#age();
    const wanted: Runs = (this.#wanted = new Map());
    const unfinished = reads.filter(lacksPage);
    this.#wanted = undefined;
    if (wanted.size === 0) return undefined;
    return this.#fetchAll(wanted).then(() => (trials > 1 ? this.fetchFor(unfinished, trials - 1) : undefined));
  }

  /** In a trial: asks for pages, and lets it go on. */
  want(page: number, count: number): void {
    if (!this.#isInMemory(page, count)) this.#wanted?.set(page, count);
  }

  #read(file: PageFile, page: number, count: number): Buffer {
    const { nowMs, onRead } = this.#options;
    const arrived = this.#arrived.get(page);
    if (arrived?.length === count * file.pageBytes) return arrived;
    if (this.#wanted && !this.#isInMemory(page, count)) {
      this.#wanted.set(page, count);
      throw endOfTrial;
    }
    const sinceMs = nowMs();
    const bytes = file.read(page, count);
    if (this.#misses.record(nowMs() - sinceMs, count)) {
      onRead?.("blocking");
      // If the system has dropped a page that counted as being in memory, it will have dropped others.
      if (this.#wanted) this.#startGeneration(new PageSet());
    }
    if (this.#wanted) this.#remember(page, count);
    return bytes;
  }

  async #fetchAll(wanted: Runs): Promise<void> {
    const runs = joinedRuns(wanted).entries();
    const work = async (): Promise<void> => {
      for (const [page, count] of runs) await (this.#inFlight.get(page) ?? this.#fetch(page, count));
    };
    await Promise.all(Array.from({ length: Math.min(wanted.size, readsPerCallerMax) }, work));
  }

  #fetch(page: number, count: number): Promise<void> {
    const { read, threads, endOfTurn, onRead } = this.#options;
    // After a commit this is no longer the map in use, so pages that it may have overwritten are not handed out.
    const arrived = this.#arrived;
    const fetching = threads
      .run(() => read(page, count))
      .catch(noop)
      .then((bytes) => {
        this.#inFlight.delete(page);
        this.#remember(page, count);
        onRead?.("prefetched");
        if (!bytes) return;
        if (arrived.size === 0) endOfTurn(() => arrived.clear());
        arrived.set(page, bytes);
      });
    this.#inFlight.set(page, fetching);
    return fetching;
  }

  #isInMemory(first: number, count: number): boolean {
    for (let page = first; page < first + count; page += 1)
      if (!this.#young.pages.has(page) && !this.#old.has(page)) return false;
    return true;
  }

  #remember(first: number, count: number): void {
    const young = this.#young;
    for (let page = first; page < first + count; page += 1) {
      if (!young.pages.has(page)) young.count += 1;
      young.pages.add(page);
    }
  }

  #age(): void {
    const nowMs = this.#options.nowMs();
    const { pages, count, sinceMs } = this.#young;
    if (count < generation.pagesMax && nowMs - sinceMs < generation.msMax) return;
    this.#startGeneration(nowMs - sinceMs < 2 * generation.msMax ? pages : new PageSet());
  }

  #startGeneration(old: PageSet): void {
    this.#old = old;
    this.#young = { pages: new PageSet(), count: 0, sinceMs: this.#options.nowMs() };
  }
}

function lacksPage(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (thrown) {
    return thrown === endOfTrial;
  }
}

/** In the order of the file, which suits a hard disk, and with adjacent runs as one. */
export function joinedRuns(wanted: Runs): Runs {
  if (wanted.size === 1) return wanted;
  const runs: Runs = new Map();
  let [first, end] = [-1, -1];
  for (const [page, count] of [...wanted].sort(([a], [b]) => a - b)) {
    if (page !== end || end - first >= joinedPagesMax) first = page;
    end = page + count;
    runs.set(first, end - first);
  }
  return runs;
}
