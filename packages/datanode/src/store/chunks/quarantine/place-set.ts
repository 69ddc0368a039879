import { crc32 } from "node:zlib";
import { bisect } from "@quorumfs/core";

/** Lives outside the heap, whose limit must not decide how many chunks a node can start with. */
export class HashList {
  #hashes = new Float64Array(1);
  #length = 0;

  add(place: string): void {
    if (this.#length === this.#hashes.length) {
      const grown = new Float64Array(2 * this.#length);
      grown.set(this.#hashes);
      this.#hashes = grown;
    }
    this.#hashes[this.#length++] = hashOf(place);
  }

  sorted(): Float64Array {
    return this.#hashes.subarray(0, this.#length).sort();
  }
}

/** May have to hold all places of a disk, so it takes nine bytes for each. A `Set` ends at 2^24 entries. */
export class PlaceSet {
  #hashes: Float64Array;
  #isDeleted: Uint8Array;
  #size: number;

  constructor(sortedHashes: Float64Array = new Float64Array(0)) {
    this.#hashes = sortedHashes;
    this.#isDeleted = new Uint8Array(sortedHashes.length);
    this.#size = sortedHashes.length;
  }

  get size(): number {
    return this.#size;
  }

  has(place: string): boolean {
    return this.#find(place) !== undefined;
  }

  add(places: readonly string[]): void {
    const added = places.filter((place) => !this.has(place)).map(hashOf);
    if (added.length === 0) return;
    const hashes = new Float64Array(this.#size + added.length);
    let length = 0;
    for (const [at, hash] of this.#hashes.entries()) if (!this.#isDeleted[at]) hashes[length++] = hash;
    hashes.set(added, length);
    this.#hashes = hashes.sort();
    this.#isDeleted = new Uint8Array(hashes.length);
    this.#size = hashes.length;
  }

  delete(place: string): void {
    const at = this.#find(place);
    if (at === undefined) return;
    this.#isDeleted[at] = 1;
    this.#size -= 1;
  }

  clear(): void {
    this.#hashes = new Float64Array(0);
    this.#isDeleted = new Uint8Array(0);
    this.#size = 0;
  }

  #find(place: string): number | undefined {
    const hash = hashOf(place);
    const at = bisect(this.#hashes.length, (one) => (this.#hashes[one] ?? Infinity) < hash);
    return this.#hashes[at] === hash && !this.#isDeleted[at] ? at : undefined;
  }
}

/** 53 bits. A collision can hide a difference until the next scrub, but cannot delete a file. */
function hashOf(place: string): number {
  return crc32(place) * 2 ** 21 + (crc32(place.slice(-16)) >>> 11);
}

/** Both must be sorted. */
export function difference(all: Float64Array, except: Float64Array): PlaceSet {
  // `filter` would collect its result on the heap.
  const rest = new Float64Array(all.length);
  let [at, length] = [0, 0];
  for (const hash of all) {
    while ((except[at] ?? Infinity) < hash) at += 1;
    if (except[at] !== hash) rest[length++] = hash;
  }
  return new PlaceSet(rest.slice(0, length));
}
