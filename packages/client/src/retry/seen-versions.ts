// The size of each of the two generations. Together they hold at most 65,536 names, in about 10 MB.
const generationMax = 32_768;

interface SeenVersion {
  readonly bucketId: number;
  version: number;
}

/**
 * The highest version that this client knows of each file, for `seen_version`: a retry can then tell its own earlier
 * attempt from older writes. Forgetting is harmless: it only makes more outcomes unknown.
 *
 * An approximate LRU cache with two generations: when the young one is full, the old one is dropped, with all entries
 * that were not used meanwhile. That is cheaper than moving an entry on each use.
 */
export class SeenVersions {
  #young = new Map<string, SeenVersion>();
  #old = new Map<string, SeenVersion>();

  /** 0 if nothing is known of the file. A bucket recreated under an old name restarts its versions. */
  get(name: string, bucketId: number): number {
    const seen = this.#young.get(name) ?? this.#old.get(name);
    return seen?.bucketId === bucketId ? seen.version : 0;
  }

  record(name: string, bucketId: number, version: number): void {
    const young = this.#young.get(name);
    if (young?.bucketId === bucketId) {
      if (version > young.version) young.version = version;
      return;
    }
    const old = young ? undefined : this.#old.get(name);
    this.#add(name, { bucketId, version: old?.bucketId === bucketId ? Math.max(version, old.version) : version });
  }

  #add(name: string, seen: SeenVersion): void {
    this.#young.set(name, seen);
    if (this.#young.size < generationMax) return;
    this.#old = this.#young;
    this.#young = new Map();
  }
}
