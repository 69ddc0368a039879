const tileBytes = 65_536;

/** Deterministic bytes in which no two 64 KiB fragments are equal. */
export function pattern(length: number, seed = 1): Uint8Array {
  const tile = Buffer.alloc(tileBytes);
  let state = seed;
  for (let at = 0; at < tileBytes; at += 4) {
    state = (Math.imul(state, 1664525) + 1013904223) | 0;
    tile.writeInt32LE(state, at);
  }
  const bytes = Buffer.alloc(length, tile);
  for (let at = 0; at + 4 <= length; at += tileBytes) bytes.writeInt32LE(at, at);
  return bytes;
}

/** Yields the bytes like a stream of unknown length. */
export async function* inFragments(
  bytes: Uint8Array,
  fragmentBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let at = 0; at < bytes.length; at += fragmentBytes) yield bytes.subarray(at, at + fragmentBytes);
}
