/**
 * Knows which chunks share their bytes on the disk (PROTOCOL.md, "A copy shares its bytes"). Such chunks are a _family_,
 * and the names of their files end alike. The table `chunk-links` is part of the storage format:
 *
 *     family (16 hexadecimal digits), place → the chunk's key
 *
 * The total `sharedBytes` is the size of all members but one of each family: what the disk would need if each had its
 * own bytes. It changes in the same commit as the table.
 *
 * The file system frees the bytes with their last name, so no deletion depends on this table. An entry counts only while
 * the row of its chunk agrees.
 */
import { Buffer } from "node:buffer";
import { type ContentLinks, noop } from "@quorumfs/core";
import type { ChunkIndex } from "./chunk-index.js";
import { familyDigits, familyOf } from "./chunk-name.js";
import type { ChunkRow } from "./chunk-rows.js";
import type { IndexChange } from "./index-change.js";
import { pageOf, prefixRange, type RowEntry, wholeTable } from "./row-range.js";

const entriesPerStep = 256;

/** Nearly every entry counts, so the first few of a family answer whether it has a member. A family can have 65,000. */
const entriesPerGlance = 4;

interface Member {
  readonly key: Buffer;
  readonly row: ChunkRow;
}

export class SharedChunks {
  readonly #index: ChunkIndex;
  /** The files that {@link tidy} is looking at, unless they have been linked since. */
  readonly #inspected = new Set<string>();
  #tidying: Promise<void> | undefined;
  #isClosed = false;

  constructor(index: ChunkIndex) {
    this.#index = index;
  }

  /** Enters a chunk into the family of its file, unless the chunk is gone or has another file by now. */
  add(change: IndexChange, key: Buffer, place: string): void {
    const row = change.chunk(key);
    if (typeof row !== "object" || row.place !== place) return;
    this.#inspected.delete(place);
    if (change.linkRow(entryOf(place))?.equals(key)) return;
    if (this.#hasMember(change, place)) change.addSharedBytes(row.size);
    change.setLinkRow(entryOf(place), key);
  }

  /** Call it when a chunk loses its file. */
  remove(change: IndexChange, { place, size }: ChunkRow): void {
    if (!change.linkRow(entryOf(place))) return;
    change.setLinkRow(entryOf(place), undefined);
    if (this.#hasMember(change, place)) change.addSharedBytes(-size);
  }

  /** The other chunks that have the same bytes on the disk as the file at this place. */
  sharersOf(place: string): readonly Member[] {
    const entries = pageOf(this.#index.tables.links, familyRangeOf(place), Infinity);
    return entries.flatMap((entry) => memberOf(entry, this.#index) ?? []).filter(({ row }) => row.place !== place);
  }

  /** Computes `sharedBytes` from the table. Nothing may be written meanwhile. */
  async count(): Promise<number> {
    const { links, chunks } = this.#index.tables;
    let [bytes, lastFamily] = [0, ""];
    for await (const entry of this.#index.scan(links, wholeTable, entriesPerStep)) {
      if (chunks.prefetcher && entry.value.length > 0) await chunks.prefetcher.keys([entry.value]);
      const row = memberOf(entry, this.#index)?.row;
      if (!row) continue;
      if (familyOf(row.place) === lastFamily) bytes += row.size;
      lastFamily = familyOf(row.place);
    }
    return bytes;
  }

  /**
   * Removes the entries of files that share nothing, once in each run. A directory that was copied without its hard
   * links has only such files, and their space would otherwise count twice. Never rejects.
   */
  tidy(links: ContentLinks): Promise<void> {
    // A store that cannot be read or written reports that itself.
    return (this.#tidying ??= this.#tidy(links).catch(noop));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#tidying;
  }

  async #tidy(links: ContentLinks): Promise<void> {
    const unshared: RowEntry[] = [];
    for await (const entry of this.#index.scan(this.#index.tables.links, wholeTable, entriesPerStep)) {
      if (this.#isClosed) return;
      const place = placeIn(entry);
      this.#inspected.add(place);
      // A file that cannot be looked at keeps its room.
      if (await links.isShared(place).catch(() => true)) this.#inspected.delete(place);
      else if (unshared.push(entry) === entriesPerStep) await this.#forget(unshared.splice(0));
    }
    if (unshared.length > 0) await this.#forget(unshared);
  }

  #forget(entries: readonly RowEntry[]): Promise<void> {
    return this.#index.change((change) => {
      for (const entry of entries) {
        if (!this.#inspected.delete(placeIn(entry))) continue;
        const member = memberOf(entry, change);
        if (member) this.remove(change, member.row);
        else change.setLinkRow(entry.key, undefined);
      }
    });
  }

  #hasMember(change: IndexChange, place: string): boolean {
    const isAmongFirst = (count: number) =>
      change.rows(this.#index.tables.links, familyRangeOf(place), count).some((entry) => memberOf(entry, change));
    return isAmongFirst(entriesPerGlance) || isAmongFirst(Infinity);
  }
}

function memberOf({ key: entry, value: key }: RowEntry, rows: Pick<IndexChange, "chunk">): Member | undefined {
  const row = key.length > 0 ? rows.chunk(key) : undefined;
  return typeof row === "object" && entryOf(row.place).equals(entry) ? { key, row } : undefined;
}

function entryOf(place: string): Buffer {
  return Buffer.from(familyOf(place) + place, "latin1");
}

function placeIn({ key }: RowEntry): string {
  return key.toString("latin1", familyDigits);
}

function familyRangeOf(place: string) {
  return prefixRange(Buffer.from(familyOf(place)));
}
