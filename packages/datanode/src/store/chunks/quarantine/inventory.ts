/**
 * Compares the files on the disk with the rows of the index (PROTOCOL.md, "Setting aside").
 *
 * Files go into the newest subdirectory. So a missing, foreign or restored `chunks/` or `records/` shows in the newest
 * subdirectories, or as a missing subdirectory, and a start looks only there. If it finds more than a crash explains,
 * it compares everything. Otherwise the other subdirectories follow one by one while the node serves.
 */
import { Buffer } from "node:buffer";
import type { ContentFiles, ContentShelves } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { originOf, type StorePosition } from "../chunk-name.js";
import { placeKey } from "../chunk-rows.js";
import { lastSubdirectoryKey } from "../chunk-summary.js";
import type { ChunkReader } from "../chunk-reader.js";
import { type KeyRange, prefixRange, wholeTable } from "../row-range.js";
import { difference, HashList, PlaceSet } from "./place-set.js";
import { allFiles, placeOfQuarantineKey, quarantineKey } from "./quarantine-row.js";

/** A start compares subdirectories until it has seen this many files: about 20 ms. */
const newestFilesMinDefault = 4096;

/** Files that no row of a chunk points to. */
export interface Unindexed {
  readonly set: PlaceSet;
  /** Lists them, perhaps among others. */
  readonly list: () => AsyncIterable<string> | Iterable<string>;
}

export interface InventoryOptions {
  readonly index: ChunkIndex;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  /** The store as this process found it. */
  readonly opened: StorePosition;
  readonly newestFilesMin?: number | undefined;
}

interface SubdirectoryDifference {
  readonly files: number;
  /** Files that neither the index nor the quarantine lists. */
  readonly stray: readonly string[];
  /** Places that a row points to, but that have no file. */
  readonly lost: readonly string[];
}

export class Inventory {
  readonly #options: InventoryOptions;
  /** The subdirectories that this run has yet to compare; the last one is next. */
  #subdirectoriesLeft: string[] = [];

  constructor(options: InventoryOptions) {
    this.#options = options;
  }

  get subdirectoriesLeft(): number {
    return this.#subdirectoriesLeft.length;
  }

  /** Also gives the index its totals and digests. Nothing may be written meanwhile. */
  async take(): Promise<{ readonly unindexed: Unindexed; readonly lost: PlaceSet }> {
    const { index, files } = this.#options;
    const places = files.shelves && index.hasSummary ? await this.#compareNewest(files.shelves) : undefined;
    if (places && index.loadSummary()) {
      const set = new PlaceSet();
      set.add(places);
      return { unindexed: { set, list: () => places }, lost: new PlaceSet() };
    }
    this.#subdirectoriesLeft = [];
    const [indexed, listed] = [new HashList(), new HashList()];
    const list = async () => {
      for await (const place of files.list()) listed.add(place);
    };
    await Promise.all([list(), index.count((place) => indexed.add(place))]);
    const [inIndex, onDisk] = [indexed.sorted(), listed.sorted()];
    return {
      unindexed: { set: difference(onDisk, inIndex), list: () => files.list() },
      lost: difference(inIndex, onDisk),
    };
  }

  /**
   * Compares one of the subdirectories that the start has left out.
   *
   * @param settle waits until the deletions that are in progress have ended, since they look like differences
   */
  async compareNext(settle: () => Promise<void>): Promise<Omit<SubdirectoryDifference, "files">> {
    const subdirectories = this.#options.files.shelves;
    const subdirectory = this.#subdirectoriesLeft.at(-1);
    if (!subdirectories || subdirectory === undefined) return { stray: [], lost: [] };
    const first = await this.#compare(subdirectories, subdirectory);
    if (first.stray.length + first.lost.length === 0) return first;
    await settle();
    const second = await this.#compare(subdirectories, subdirectory);
    const before = new Set([...first.stray, ...first.lost]);
    const stray: string[] = [];
    for (const place of second.stray) if (before.has(place) && !(await this.#isIndexed(place))) stray.push(place);
    return { stray, lost: second.lost.filter((place) => before.has(place)) };
  }

  /** Call it when the result of {@link compareNext} has been recorded. The next run then goes on from there. */
  async advance(): Promise<void> {
    const subdirectory = this.#subdirectoriesLeft.pop();
    if (subdirectory !== undefined)
      await this.#options.index.change((change) => change.setLastSubdirectory(subdirectory));
  }

  /** @returns the files without a row, also those in quarantine; undefined if everything has to be compared */
  async #compareNewest(subdirectories: ContentShelves): Promise<readonly string[] | undefined> {
    const { index, files, opened, newestFilesMin = newestFilesMinDefault } = this.#options;
    const names = [...(await subdirectories.names())];
    for (const gap of gapsBetween(names)) for (const _ of this.#lostIn(gap, new Set())) return undefined;
    const unindexed: string[] = [];
    for (let seen = 0, subdirectory; seen < newestFilesMin && (subdirectory = names.pop()) !== undefined;) {
      const { files: count, stray, lost } = await this.#compare(subdirectories, subdirectory);
      if (lost.length > 0 || stray.some((place) => originOf(place, opened) !== "earlier")) return undefined;
      for (const place of stray) if (!(await this.#isIndexed(place))) unindexed.push(place);
      seen += count;
    }
    for await (const { key } of index.scan(index.tables.quarantine, allFiles)) {
      const place = placeOfQuarantineKey(key);
      if ((await files.size(place)) !== undefined) unindexed.push(place);
    }
    const last = Buffer.from(index.tables.summary.get(lastSubdirectoryKey) ?? []).toString("latin1");
    this.#subdirectoriesLeft = [...names.filter((name) => name >= last), ...names.filter((name) => name < last)];
    return unindexed;
  }

  /** Reads only the directory and the adjacent rows of its places, so that a hard disk hardly has to seek. */
  async #compare(subdirectories: ContentShelves, subdirectory: string): Promise<SubdirectoryDifference> {
    const { quarantine, places } = this.#options.index.tables;
    const unmatched = new Set(await subdirectories.list(subdirectory));
    const files = unmatched.size;
    if (places.prefetcher) await places.prefetcher.range(rangeOf(subdirectory), files + 1);
    const lost = [...this.#lostIn(rangeOf(subdirectory), unmatched)];
    return { files, lost, stray: [...unmatched].filter((place) => !quarantine.get(quarantineKey(place))) };
  }

  /** @param unmatched the files in the range; those that have a row are taken out */
  *#lostIn(range: KeyRange, unmatched: Set<string>): Generator<string> {
    const { index } = this.#options;
    for (const { key, value } of index.tables.places.range(range)) {
      const place = Buffer.from(key).toString("latin1");
      if (!unmatched.delete(place) && this.#pointsTo(Buffer.from(value), place)) yield place;
    }
  }

  /** The rows of places have no checksum, and a file must not be set aside because its own is damaged. */
  async #isIndexed(place: string): Promise<boolean> {
    const footer = await this.#options.reader.identify(place);
    return footer !== undefined && this.#pointsTo(footer.key, place);
  }

  #pointsTo(chunkKey: Uint8Array, place: string): boolean {
    const row = chunkKey.length > 0 ? this.#options.index.chunk(chunkKey) : undefined;
    return typeof row === "object" && row.place === place;
  }
}

function rangeOf(subdirectory: string): KeyRange {
  return prefixRange(placeKey(`${subdirectory}/`));
}

/** The places that are in none of these subdirectories. */
function* gapsBetween(subdirectories: readonly string[]): Generator<KeyRange> {
  let { start } = wholeTable;
  for (const [at, subdirectory] of subdirectories.entries()) {
    const range = rangeOf(subdirectory);
    if (Number(subdirectory) !== Number(subdirectories[at - 1]) + 1) yield { start, end: range.start };
    start = range.end ?? start;
  }
  yield { start };
}
