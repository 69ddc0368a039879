/**
 * The long manifests of files that are read in ranges. An entry is used only after a DataNode has voted on the read and
 * confirmed its tag, so the cache needs no invalidation and grants no access.
 */
import { extentBytes, type Manifest } from "@quorumfs/core";
import { LRUCache } from "lru-cache";

/** About 25 parts. A shorter manifest costs next to nothing. */
const entryBytesMin = 1024;
/** In encoded bytes: 200,000 parts, which take about 30 MB once they are decoded. */
const totalBytesMax = 8 * 1024 * 1024;

export interface TaggedManifest {
  readonly manifest: Manifest;
  /** See `GetResponse.manifest_tag`. */
  readonly tag: string;
  readonly encodedBytes: number;
}

export class ManifestCache {
  readonly #entries = new LRUCache<string, TaggedManifest>({ maxSize: totalBytesMax, sizeCalculation: bytesOf });

  get(key: string): TaggedManifest | undefined {
    return this.#entries.get(key);
  }

  set(key: string, entry: TaggedManifest): void {
    if (bytesOf(entry) < entryBytesMin) this.delete(key);
    else this.#entries.set(key, entry);
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }
}

/** Pages count, because `locateChunks` keeps their extents for as long as the manifest lives. */
function bytesOf({ manifest: { pages }, encodedBytes }: TaggedManifest): number {
  return encodedBytes + (pages ? extentBytes(pages) : 0);
}
