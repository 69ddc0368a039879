/**
 * Knows which chunks share their bytes on the disk (PROTOCOL.md, "A copy shares its bytes"). Such chunks are a _family_,
 * and the names of their files end alike. The table `chunk-links` is part of the storage format:
 *
 *     family (16 hexadecimal digits), place → the chunk's key
 *
 * The file system frees the bytes with their last name, so no deletion depends on this table. An entry counts only while
 * the row of its chunk agrees, and a survey removes the others. A lost entry makes the disk look fuller than it is.
 */
import { Buffer } from "node:buffer";
import { type BucketId, type Clock, noop, within } from "@quorumfs/core";
import { allocationBytes, diskBytesOf } from "./bucket-chunks.js";
import type { ChunkIndex } from "./chunk-index.js";
import { bucketPartOf } from "./chunk-key.js";
import { commitsIn, familyDigits, familyOf } from "./chunk-name.js";
import type { ChunkRow } from "./chunk-rows.js";
import type { IndexChange } from "./index-change.js";
import { pageOf, prefixRange, type RowEntry, wholeTable } from "./row-range.js";

/** A survey in the background is followed by a rest that is this many times as long. */
const restFactor = 100;

/** Somebody who asks for the figures waits this long for a survey, and then gets those of the last one. */
const surveyWaitMsMax = 1000;

const entriesPerStep = 256;

/** Disk space that a bucket's counters include, although another chunk of the same family accounts for it. */
export interface SharedSpace {
  readonly diskBytes: number;
  readonly retiredDiskBytes: number;
}

interface Member {
  readonly key: Buffer;
  readonly row: ChunkRow;
}

export class SharedChunks {
  /** By bucket, as of the last survey. */
  space: ReadonlyMap<BucketId, SharedSpace> = new Map();
  /** The size of the retired chunks whose deletion frees nothing, as of the last survey. */
  retiredBytes = 0;
  readonly #index: ChunkIndex;
  readonly #clock: Clock;
  readonly #expectsAdoptions: () => boolean;
  #surveying: Promise<void> | undefined;
  /** The state of the index when the last survey began. */
  #surveyedState = "";
  #restsUntilMs = -Infinity;
  #isClosed = false;

  /** @param expectsAdoptions whether chunks may still come back from the quarantine, and join one that is alone */
  constructor(index: ChunkIndex, clock: Clock, expectsAdoptions: () => boolean) {
    this.#expectsAdoptions = expectsAdoptions;
    this.#index = index;
    this.#clock = clock;
  }

  add(change: IndexChange, members: readonly { readonly key: Buffer; readonly place: string }[]): void {
    for (const { key, place } of members) change.setLinkRow(entryOf(place), key);
  }

  /** A chunk has got another file. That changes no total of the index, but the chunk may have left its family. */
  onReplaced(): void {
    this.#surveyedState = "";
  }

  /** The other chunks that have the same bytes on the disk as the file at this place. */
  sharersOf(place: string): readonly Member[] {
    const entries = pageOf(this.#index.tables.links, prefixRange(Buffer.from(familyOf(place))), Infinity);
    return entries.flatMap((entry) => this.#memberOf(entry) ?? []).filter(({ row }) => row.place !== place);
  }

  /** Surveys in the background, if the index has changed and the last rest is over. */
  tick(): void {
    if (this.#clock.nowMs() >= this.#restsUntilMs) void this.#surveyIfChanged();
  }

  /** Brings {@link space} up to date, unless that takes long. */
  async refresh(): Promise<void> {
    const surveying = this.#surveying?.then(() => this.#surveyIfChanged()) ?? this.#surveyIfChanged();
    if (surveying) await within(this.#clock, surveyWaitMsMax, surveying, undefined);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#surveying;
  }

  #surveyIfChanged(): Promise<void> | undefined {
    const { totals, tables } = this.#index;
    if (this.#surveying || this.#isClosed) return this.#surveying;
    if (this.space.size === 0 && pageOf(tables.links, wholeTable, 1).length === 0) return undefined;
    const state = `${totals.chunks} ${totals.bytes} ${totals.retiredBytes} ${tables.links.count()}`;
    if (state === this.#surveyedState) return undefined;
    this.#surveyedState = state;
    const startedAtMs = this.#clock.nowMs();
    // A store that cannot be read or written reports that itself.
    return (this.#surveying = this.#survey()
      .catch(noop)
      .then(() => {
        const nowMs = this.#clock.nowMs();
        this.#restsUntilMs = nowMs + restFactor * (nowMs - startedAtMs);
        this.#surveying = undefined;
      }));
  }

  async #survey(): Promise<void> {
    const space = new Map<BucketId, { diskBytes: number; retiredDiskBytes: number }>();
    let retiredBytes = 0;
    const untidyFamilies: Buffer[] = [];
    for await (const { family, entries, members } of this.#families()) {
      if (this.#isDissolved(members.length) || members.length < entries) untidyFamilies.push(family);
      if (untidyFamilies.length === entriesPerStep) await this.#tidy(untidyFamilies.splice(0));
      // The oldest chunk that is still needed accounts for the bytes. The others have only their tails.
      for (const { key, row } of members.sort(byClaim).slice(1)) {
        const sums = space.getOrInsert(bucketPartOf(key), { diskBytes: 0, retiredDiskBytes: 0 });
        sums[isRetired(row) ? "retiredDiskBytes" : "diskBytes"] += diskBytesOf(key, row) - allocationBytes;
        if (isRetired(row)) retiredBytes += row.size;
      }
    }
    this.space = space;
    this.retiredBytes = retiredBytes;
    if (untidyFamilies.length > 0) await this.#tidy(untidyFamilies);
  }

  async *#families(): AsyncGenerator<{ readonly family: Buffer; entries: number; readonly members: Member[] }> {
    const { links, chunks } = this.#index.tables;
    let current: { readonly family: Buffer; entries: number; readonly members: Member[] } | undefined;
    for await (const entry of this.#index.scan(links, wholeTable, entriesPerStep)) {
      if (this.#isClosed) return;
      const family = entry.key.subarray(0, familyDigits);
      if (!current?.family.equals(family)) {
        if (current) yield current;
        current = { family, entries: 0, members: [] };
      }
      if (chunks.prefetcher && entry.value.length > 0) await chunks.prefetcher.keys([entry.value]);
      const member = this.#memberOf(entry);
      current.entries += 1;
      if (member) current.members.push(member);
    }
    if (current) yield current;
  }

  /** Removes the entries that no longer count, and those of chunks that are left alone. */
  #tidy(families: readonly Buffer[]): Promise<void> {
    return this.#index.change((change) => {
      for (const family of families) {
        const entries = change.rows(this.#index.tables.links, prefixRange(family), Infinity);
        const valid = new Set(entries.filter((entry) => this.#memberOf(entry, change)));
        const isDissolved = this.#isDissolved(valid.size);
        for (const entry of entries) if (isDissolved || !valid.has(entry)) change.setLinkRow(entry.key, undefined);
      }
    });
  }

  #isDissolved(members: number): boolean {
    return members < 2 && !this.#expectsAdoptions();
  }

  #memberOf({ key: entry, value: key }: RowEntry, rows: Pick<IndexChange, "chunk"> = this.#index): Member | undefined {
    const row = key.length > 0 ? rows.chunk(key) : undefined;
    return typeof row === "object" && entryOf(row.place).equals(entry) ? { key, row } : undefined;
  }
}

function entryOf(place: string): Buffer {
  return Buffer.from(familyOf(place) + place, "latin1");
}

function isRetired({ retiredAtMs }: ChunkRow): boolean {
  return retiredAtMs > 0;
}

function byClaim({ row: a }: Member, { row: b }: Member): number {
  return Number(isRetired(a)) - Number(isRetired(b)) || commitsIn(a.place) - commitsIn(b.place);
}
