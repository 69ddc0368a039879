/**
 * Compares the files on the disk with the rows of the index, before the node serves. It reads only directories, so it
 * finds a missing, foreign or restored `chunks/` or `records/` in about the time that summing up the rows takes anyway.
 */
import { crc32 } from "node:zlib";
import type { ContentFiles } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";

export interface Inventory {
  /** Files that no row points to. */
  readonly unindexed: PlaceSet;
  /** Places that a row points to, but that have no file. */
  readonly lost: PlaceSet;
}

/** Also computes the totals of the index. Nothing may be written meanwhile. */
export async function takeInventory(index: ChunkIndex, files: ContentFiles): Promise<Inventory> {
  const indexed: number[] = [];
  const listed: number[] = [];
  const list = async () => {
    for await (const place of files.list()) listed.push(hashOf(place));
  };
  await Promise.all([list(), index.computeTotals((place) => indexed.push(hashOf(place)))]);
  const [inIndex, onDisk] = [Float64Array.from(indexed).sort(), Float64Array.from(listed).sort()];
  return { unindexed: new PlaceSet(difference(onDisk, inIndex)), lost: new PlaceSet(difference(inIndex, onDisk)) };
}

/** Holds hashes, because it may have to hold all the millions of places of a disk. */
export class PlaceSet {
  readonly #hashes: Set<number>;

  constructor(hashes: Iterable<number> = []) {
    this.#hashes = new Set(hashes);
  }

  get size(): number {
    return this.#hashes.size;
  }

  has(place: string): boolean {
    return this.#hashes.has(hashOf(place));
  }

  delete(place: string): void {
    this.#hashes.delete(hashOf(place));
  }

  clear(): void {
    this.#hashes.clear();
  }
}

/** 53 bits. A collision can hide a difference until the next scrub, but cannot delete a file. */
function hashOf(place: string): number {
  return crc32(place) * 2 ** 21 + (crc32(place.slice(-16)) >>> 11);
}

/** Both must be sorted. */
function difference(all: Float64Array, except: Float64Array): Float64Array {
  let at = 0;
  return all.filter((hash) => {
    while ((except[at] ?? Infinity) < hash) at += 1;
    return except[at] !== hash;
  });
}
