import type { Buffer } from "node:buffer";
import { corrupt, type Log, type QuorumError, schemeName } from "@quorumfs/core";
import type { ChunkIndex } from "./chunk-index.js";
import { type ChunkKey, chunkKeyOf, uploadPartOf } from "./chunk-key.js";
import { openChunkRow } from "./chunk-rows.js";
import { PlaceSet } from "./quarantine/place-set.js";
import { wholeTable } from "./row-range.js";
import type { SharedChunks } from "./shared-chunks.js";

/** Limit on remembered damaged chunks. Damage beyond it is simply detected again. */
const damagedMax = 65_536;

/** Chunks known to be damaged. They do not count as stored until they are repaired. */
export class ChunkDamage {
  onLost: (count: number) => void = () => undefined;
  readonly #index: ChunkIndex;
  readonly #shared: Pick<SharedChunks, "sharersOf">;
  readonly #log: Log;
  readonly #damagedKeys = new Set<string>();
  /** The files that were missing when the inventory looked. */
  #lostPlaces = new PlaceSet();
  #lostChunks = 0;
  #listener: (chunk: ChunkKey) => void = () => undefined;

  constructor(index: ChunkIndex, shared: Pick<SharedChunks, "sharersOf">, log: Log) {
    this.#index = index;
    this.#shared = shared;
    this.#log = log;
  }

  /** See `ChunkStore.lostChunks`. */
  get lostChunks(): number {
    return this.#lostChunks;
  }

  markLost(places: PlaceSet): void {
    this.#lostPlaces = places;
    this.#lostChunks = places.size;
  }

  addLost(places: readonly string[]): void {
    this.#lostPlaces.add(places);
    this.#lostChunks += places.length;
    this.onLost(places.length);
  }

  /** See `ChunkStore.reportLost`. */
  async *reportLost(): AsyncGenerator<void> {
    if (this.#lostPlaces.size === 0) return;
    const { chunks, kept } = this.#index.tables;
    const lostBefore = this.#lostChunks;
    let isAnyLeft = false;
    let neededCount = 0;
    for await (const { key, value } of this.#index.scan(chunks, wholeTable)) {
      const row = openChunkRow(key, value);
      if (!row || !this.#lostPlaces.has(row.place)) continue;
      isAnyLeft = true;
      const chunk = chunkKeyOf(key);
      if (!chunk || row.retiredAtMs > 0) continue;
      if (kept.get(uploadPartOf(key))) neededCount += 1;
      this.#listener(chunk);
      yield;
    }
    const addedCount = this.#lostChunks - lostBefore;
    this.#lostChunks = neededCount + addedCount;
    if (!isAnyLeft && addedCount === 0) this.#lostPlaces.clear();
  }

  /** At most one listener. The same chunk may be reported more than once. */
  onDamage(listener: (chunk: ChunkKey) => void): void {
    this.#listener = listener;
  }

  has(keyBytes: Buffer): boolean {
    if (this.#lostPlaceOf(keyBytes) !== undefined) return true;
    return this.#damagedKeys.size > 0 && this.#damagedKeys.has(mapKeyOf(keyBytes));
  }

  /** Records and reports a damaged chunk, and all that share its bytes. @returns the error for the reader */
  report(key: ChunkKey, keyBytes: Buffer): QuorumError {
    const row = this.#index.chunk(keyBytes);
    if (row === "damaged") this.#index.noteDamagedRow();
    const sharers = typeof row === "object" && !this.has(keyBytes) ? this.#shared.sharersOf(row.place) : [];
    this.#record(key, keyBytes);
    for (const sharer of sharers) {
      const sharerKey = chunkKeyOf(sharer.key);
      if (sharerKey) this.#record(sharerKey, sharer.key);
    }
    return corrupt("the chunk is damaged on this DataNode; read it from another replica");
  }

  /** Call when the chunk was repaired, or turned out to be intact. */
  forget(keyBytes: Buffer): void {
    this.#damagedKeys.delete(mapKeyOf(keyBytes));
    const place = this.#lostPlaceOf(keyBytes);
    if (place !== undefined) this.#lostPlaces.delete(place);
  }

  #record(key: ChunkKey, keyBytes: Buffer): void {
    if (!this.has(keyBytes)) {
      if (this.#damagedKeys.size < damagedMax) this.#damagedKeys.add(mapKeyOf(keyBytes));
      this.#log.error("chunk.damaged", { ...logFieldsOf(key) });
    }
    this.#listener(key);
  }

  #lostPlaceOf(keyBytes: Buffer): string | undefined {
    const row = this.#lostPlaces.size > 0 ? this.#index.chunk(keyBytes) : undefined;
    return typeof row === "object" && this.#lostPlaces.has(row.place) ? row.place : undefined;
  }
}

/** The fields that identify a chunk in logs. */
export function logFieldsOf({ owner, upload, index, shard }: ChunkKey) {
  const fields = { bucket: owner.bucket, path: owner.path, upload: upload.toHex(), index };
  return shard ? { ...fields, shard: `${shard.number} of ${schemeName(shard)}` } : fields;
}

function mapKeyOf(keyBytes: Buffer): string {
  return keyBytes.toString("latin1");
}
