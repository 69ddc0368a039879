import { chunkBytesMax, type Extent } from "@quorumfs/core";

/** The extents that an append keeps, and how many trailing bytes it rewrites together with the new content. */
export interface Tail {
  readonly kept: readonly Extent[];
  readonly bytes: number;
}

// A rewrite produces at most two chunks.
const rewrittenBytesMax = 2 * chunkBytesMax;

/**
 * A short chunk at the end of a file is merged with the appended bytes if it is no larger than all that follows it.
 * Appends of one size thus combine as in a binary counter: few short chunks remain however small the appends are, and a
 * byte is rewritten only when its chunk doubles.
 */
export function mergeableTail(extents: readonly Extent[], addedBytes: number): Tail {
  const kept = [...extents];
  let bytes = 0;
  for (let last = kept.at(-1); last; last = kept.at(-1)) {
    const { lastBytes } = last;
    const isShort = lastBytes < chunkBytesMax && lastBytes <= addedBytes + bytes;
    if (!isShort || addedBytes + bytes + lastBytes > rewrittenBytesMax) break;
    kept.pop();
    const shorter = withoutLastChunk(last);
    if (shorter) kept.push(shorter);
    bytes += lastBytes;
  }
  return { kept, bytes };
}

function withoutLastChunk(extent: Extent): Extent | undefined {
  const checksums = extent.checksums.slice(0, -1);
  return checksums.length === 0 ? undefined : { ...extent, lastBytes: extent.chunkBytes, checksums };
}
