/**
 * Chunk files that this node cannot account for (PROTOCOL.md, "Setting aside"). A missing row proves nothing: the
 * records may have been removed, restored or set aside, and the file may be a last copy.
 *
 * The quarantine is a table, and its files stay where they are. So entering and leaving it are single commits that need
 * no space, and key rotation covers its files like all others.
 */
import { Buffer } from "node:buffer";
import { type ContentFiles, noop } from "@quorumfs/core";
import type { ChunkContent } from "../chunk.js";
import type { ChunkIndex } from "../chunk-index.js";
import { type ChunkKey, chunkKeyOf } from "../chunk-key.js";
import { keyHashOf, originOf, type StorePosition } from "../chunk-name.js";
import { type ChunkRow, placeKey } from "../chunk-rows.js";
import type { IndexChange } from "../index-change.js";
import type { ChunkReader } from "../chunk-reader.js";
import { pageOf, prefixRange } from "../row-range.js";
import type { Unindexed } from "./inventory.js";
import { PlaceSet } from "./place-set.js";
import {
  allFiles,
  encodeQuarantineRow,
  encodeTimeRow,
  openQuarantineRow,
  openTimeRow,
  type QuarantinedFile,
  quarantineKey,
  timeKey,
} from "./quarantine-row.js";

const filesPerCommit = 1024;
const noFiles: Unindexed = { set: new PlaceSet(), list: () => [] };

export interface ChunkQuarantineOptions {
  readonly index: ChunkIndex;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  /** The store as this process found it. */
  readonly opened: StorePosition;
  readonly onFilesDeleted: () => void;
}

export interface InspectedFile extends QuarantinedFile {
  /** What the footer says; undefined if it cannot be read. */
  readonly piece: { readonly key: ChunkKey; readonly content: ChunkContent } | undefined;
}

export class ChunkQuarantine {
  readonly #options: ChunkQuarantineOptions;
  readonly #totals = { files: 0, bytes: 0, leftovers: 0 };
  /** The files that the inventory found without a row, until they have one here. */
  #unindexed = noFiles;
  #admitting: Promise<void> | undefined;
  #timeMs: number;

  constructor(options: ChunkQuarantineOptions) {
    this.#options = options;
    this.#timeMs = openTimeRow(options.index.tables.quarantine.get(timeKey));
  }

  /** Writes nothing yet: commits would make a restored store look newer before the cluster has checked it. */
  open(unindexed: Unindexed): void {
    this.#unindexed = unindexed;
  }

  /** Leaves out the leftovers of a crash, which need nobody's attention. */
  get usage(): { readonly files: number; readonly bytes: number } {
    const { files, bytes } = this.#totals;
    return { files, bytes };
  }

  get isEmpty(): boolean {
    return this.isReady && this.#totals.files + this.#totals.leftovers === 0;
  }

  /** Whether all files that the inventory found have their row here. */
  get isReady(): boolean {
    return this.#unindexed.set.size === 0;
  }

  /** Moves only by {@link advanceTime}, so that no clock can make a file expire. */
  get timeMs(): number {
    return this.#timeMs;
  }

  async advanceTime(byMs: number): Promise<void> {
    this.#timeMs += byMs;
    await this.#options.index.change((change) => change.setQuarantineRow(timeKey, encodeTimeRow(this.#timeMs)));
  }

  /** Resolves when the table agrees with the inventory. */
  ready(): Promise<void> {
    return (this.#admitting ??= this.#admit().catch((error: unknown) => {
      this.#admitting = undefined;
      throw error;
    }));
  }

  async settled(): Promise<void> {
    await this.#admitting?.catch(noop);
  }

  /** Sets aside files that were found without a row after the start. */
  async add(places: readonly string[]): Promise<void> {
    await this.ready();
    await this.#enter(places, false);
  }

  /** Moves a chunk here from the index. Await {@link ready} first. */
  take(change: IndexChange, key: Buffer, { place, size, whole }: ChunkRow, nowMs: number): void {
    change.drop(key, nowMs);
    this.#put(change, { place, sinceMs: this.#timeMs, bytes: size, isLeftover: false, whole });
  }

  /** Removes a file's row. @returns false if another change has adopted or deleted the file first */
  release(change: IndexChange, place: string): boolean {
    const key = quarantineKey(place);
    const value = change.quarantineRow(key);
    const file = value && openQuarantineRow({ key, value });
    if (!file) return false;
    change.setQuarantineRow(key, undefined);
    this.#count(file, -1);
    return true;
  }

  /** The files that are named after a copy or shard. Their content has not been checked. */
  async filesOf(chunkKey: Buffer): Promise<readonly QuarantinedFile[]> {
    await this.ready();
    const range = prefixRange(Buffer.from(keyHashOf(chunkKey)));
    return pageOf(this.#options.index.tables.quarantine, range, Infinity).flatMap(
      (row) => openQuarantineRow(row) ?? [],
    );
  }

  /** Yields all files with what their footers say, and records their sizes. */
  async *inspect(filesPerBatch: number, signal: { readonly aborted: boolean }): AsyncGenerator<InspectedFile[]> {
    const { index, reader } = this.#options;
    await this.ready();
    const batch: InspectedFile[] = [];
    for await (const row of index.scan(index.tables.quarantine, allFiles)) {
      if (signal.aborted) return;
      const file = openQuarantineRow(row);
      if (!file) continue;
      const footer = await reader.identify(file.place);
      const key = footer && chunkKeyOf(footer.key);
      batch.push({ ...file, piece: key && { key, content: { ...footer.content, whole: file.whole } } });
      if (batch.length === filesPerBatch) yield await this.#recordSizes(batch.splice(0));
    }
    if (batch.length > 0) yield await this.#recordSizes(batch);
  }

  /** Deletes files for good, except those that have been adopted meanwhile. */
  async destroy(places: readonly string[]): Promise<void> {
    const { index, files, reader, onFilesDeleted } = this.#options;
    const released = await index.change((change) => places.filter((place) => this.release(change, place)));
    for (const place of released) reader.forget(place);
    await files.remove(released);
    onFilesDeleted();
  }

  #recordSizes(batch: InspectedFile[]): Promise<InspectedFile[]> {
    return this.#options.index.change((change) => {
      for (const { piece, ...file } of batch) {
        if (piece && file.bytes === 0 && this.release(change, file.place))
          this.#put(change, { ...file, bytes: piece.content.size });
      }
      return batch;
    });
  }

  async #admit(): Promise<void> {
    const { opened } = this.#options;
    await this.#loadRows();
    // One file from the store's future shows that the records went back. Any row may then have been lost.
    let wentBack = false;
    for await (const places of this.#unindexedPlaces()) {
      wentBack ||= places.some((place) => originOf(place, opened) === "later");
    }
    for await (const places of this.#unindexedPlaces()) await this.#enter(places, wentBack);
    this.#unindexed = noFiles;
  }

  #enter(places: readonly string[], wentBack: boolean): Promise<void> {
    const { index, opened } = this.#options;
    return index.change((change) => {
      for (const place of places) {
        if (change.quarantineRow(quarantineKey(place))) continue;
        // A deletion removes the row of the place too. If that is still there, the chunk's row was damaged.
        const wasRowLost = wentBack || index.tables.places.get(placeKey(place)) !== undefined;
        const isLeftover = !wasRowLost && originOf(place, opened) === "earlier";
        change.dropPlace(place);
        this.#put(change, { place, sinceMs: this.#timeMs, bytes: 0, isLeftover });
      }
    });
  }

  /** Counts the rows of earlier runs, and drops those whose file is gone. */
  async #loadRows(): Promise<void> {
    const { index } = this.#options;
    Object.assign(this.#totals, { files: 0, bytes: 0, leftovers: 0 });
    const staleKeys: Buffer[] = [];
    const dropStale = () =>
      index.change((change) => {
        for (const key of staleKeys.splice(0)) change.setQuarantineRow(key, undefined);
      });
    for await (const row of index.scan(index.tables.quarantine, allFiles)) {
      const file = openQuarantineRow(row);
      if (file && this.#unindexed.set.has(file.place)) this.#count(file, 1);
      else if (staleKeys.push(row.key) === filesPerCommit) await dropStale();
    }
    if (staleKeys.length > 0) await dropStale();
  }

  async *#unindexedPlaces(): AsyncGenerator<readonly string[]> {
    if (this.isReady) return;
    const { index } = this.#options;
    const { set, list } = this.#unindexed;
    const places: string[] = [];
    for await (const place of list()) {
      if (!set.has(place)) continue;
      // The set holds hashes, so rule out that this is a file that has been written since.
      const key = index.tables.places.get(placeKey(place));
      const row = key && index.chunk(key);
      if (typeof row === "object" && row.place === place) continue;
      if (places.push(place) === filesPerCommit) yield places.splice(0);
    }
    yield places;
  }

  #put(change: IndexChange, file: QuarantinedFile): void {
    change.setQuarantineRow(quarantineKey(file.place), encodeQuarantineRow(file));
    this.#count(file, 1);
  }

  #count({ bytes, isLeftover }: QuarantinedFile, sign: 1 | -1): void {
    if (isLeftover) this.#totals.leftovers += sign;
    else {
      this.#totals.files += sign;
      this.#totals.bytes += sign * bytes;
    }
  }
}
