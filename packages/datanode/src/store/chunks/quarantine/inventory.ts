/**
 * Compares the files on the disk with the rows of the index (PROTOCOL.md, "Setting aside").
 *
 * Files go into the newest shelf. So a missing, foreign or restored `chunks/` or `records/` shows in the newest shelves,
 * or as a missing shelf, and a start looks only there. If it finds more than a crash explains, it compares everything.
 * Otherwise the other shelves follow one by one while the node serves.
 */
import { Buffer } from "node:buffer";
import type { ContentFiles, ContentShelves } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { originOf, type StoreMoment } from "../chunk-name.js";
import { placeKey } from "../chunk-rows.js";
import { lastShelfKey } from "../chunk-summary.js";
import type { ChunkReader } from "../chunk-reader.js";
import { type KeyRange, prefixRange, wholeTable } from "../row-range.js";
import { difference, HashList, PlaceSet } from "./place-set.js";
import { allFiles, placeOfQuarantineKey, quarantineKey } from "./quarantine-row.js";

/** A start compares shelves until it has seen this many files: about 20 ms. */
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
  readonly opened: StoreMoment;
  readonly newestFilesMin?: number | undefined;
}

interface ShelfDifference {
  readonly files: number;
  /** Files that neither the index nor the quarantine lists. */
  readonly stray: readonly string[];
  /** Places that a row points to, but that have no file. */
  readonly lost: readonly string[];
}

export class Inventory {
  readonly #options: InventoryOptions;
  /** The shelves that this run has yet to compare; the last one is next. */
  #shelvesLeft: string[] = [];

  constructor(options: InventoryOptions) {
    this.#options = options;
  }

  get shelvesLeft(): number {
    return this.#shelvesLeft.length;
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
    this.#shelvesLeft = [];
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
   * Compares one of the shelves that the start has left out.
   *
   * @param settle waits until the deletions that are in progress have ended, since they look like differences
   */
  async compareNext(settle: () => Promise<void>): Promise<Omit<ShelfDifference, "files">> {
    const { shelves } = this.#options.files;
    const shelf = this.#shelvesLeft.at(-1);
    if (!shelves || shelf === undefined) return { stray: [], lost: [] };
    const first = await this.#compare(shelves, shelf);
    if (first.stray.length + first.lost.length === 0) return first;
    await settle();
    const second = await this.#compare(shelves, shelf);
    const before = new Set([...first.stray, ...first.lost]);
    const stray: string[] = [];
    for (const place of second.stray) if (before.has(place) && !(await this.#isIndexed(place))) stray.push(place);
    return { stray, lost: second.lost.filter((place) => before.has(place)) };
  }

  /** Call it when the result of {@link compareNext} has been recorded. The next run then begins with the next shelf. */
  async advance(): Promise<void> {
    const shelf = this.#shelvesLeft.pop();
    if (shelf !== undefined) await this.#options.index.change((change) => change.setLastShelf(shelf));
  }

  /** @returns the files without a row, also those in quarantine; undefined if everything has to be compared */
  async #compareNewest(shelves: ContentShelves): Promise<readonly string[] | undefined> {
    const { index, files, opened, newestFilesMin = newestFilesMinDefault } = this.#options;
    const names = [...(await shelves.names())];
    for (const gap of gapsBetween(names)) for (const _ of this.#lostIn(gap, new Set())) return undefined;
    const unindexed: string[] = [];
    for (let seen = 0, shelf; seen < newestFilesMin && (shelf = names.pop()) !== undefined;) {
      const { files: count, stray, lost } = await this.#compare(shelves, shelf);
      if (lost.length > 0 || stray.some((place) => originOf(place, opened) !== "earlier")) return undefined;
      for (const place of stray) if (!(await this.#isIndexed(place))) unindexed.push(place);
      seen += count;
    }
    for await (const { key } of index.scan(index.tables.quarantine, allFiles)) {
      const place = placeOfQuarantineKey(key);
      if ((await files.size(place)) !== undefined) unindexed.push(place);
    }
    const last = Buffer.from(index.tables.summary.get(lastShelfKey) ?? []).toString("latin1");
    this.#shelvesLeft = [...names.filter((name) => name >= last), ...names.filter((name) => name < last)];
    return unindexed;
  }

  /** Reads only the directory and the adjacent rows of its places, so that a hard disk hardly has to seek. */
  async #compare(shelves: ContentShelves, shelf: string): Promise<ShelfDifference> {
    const { quarantine, places } = this.#options.index.tables;
    const unmatched = new Set(await shelves.list(shelf));
    const files = unmatched.size;
    if (places.prefetcher) await places.prefetcher.range(rangeOf(shelf), files + 1);
    const lost = [...this.#lostIn(rangeOf(shelf), unmatched)];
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

function rangeOf(shelf: string): KeyRange {
  return prefixRange(placeKey(`${shelf}/`));
}

/** The places that are in none of these shelves. */
function* gapsBetween(shelves: readonly string[]): Generator<KeyRange> {
  let { start } = wholeTable;
  for (const [at, shelf] of shelves.entries()) {
    const range = rangeOf(shelf);
    if (Number(shelf) !== Number(shelves[at - 1]) + 1) yield { start, end: range.start };
    start = range.end ?? start;
  }
  yield { start };
}
