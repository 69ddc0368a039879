/**
 * File contents that identify their write. Each starts with a stamp that is unique across all runs; the rest is a slice
 * of a block of noise, at an offset derived from the stamp. Generating content thus takes only two memory copies, and a
 * single comparison proves that no byte of it came from another write.
 */

/** Room for a run id, a process number, a write number and a newline. */
export const stampBytesMax = 40;

const noiseBytes = 64 * 1024;

export class UniqueContent {
  readonly #noise: Buffer;

  /** @param options.contentBytesMax size of the largest content */
  constructor(options: { draw: () => number; contentBytesMax: number }) {
    this.#noise = Buffer.alloc(noiseBytes + options.contentBytesMax);
    for (let at = 0; at < this.#noise.length; at += 1) this.#noise[at] = Math.floor(options.draw() * 256);
  }

  /** Content that is smaller than its stamp gets a truncated stamp and is not unique. */
  make(stamp: string, sizeBytes: number): Uint8Array {
    const content = Buffer.allocUnsafe(sizeBytes);
    const noiseOffset = noiseOffsetOf(stamp);
    this.#noise.copy(content, 0, noiseOffset, noiseOffset + sizeBytes);
    content.write(`${stamp}\n`, 0, "latin1");
    return content;
  }

  /** Returns the stamp if the content is intact, and otherwise a description that cannot be mistaken for a stamp. */
  identify(content: Uint8Array): string {
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
    const stampEnd = bytes.subarray(0, stampBytesMax + 1).indexOf("\n");
    if (stampEnd < 0) return `foreign content of ${bytes.length} bytes`;
    const stamp = bytes.toString("latin1", 0, stampEnd);
    const noiseOffset = noiseOffsetOf(stamp);
    const isIntact =
      this.#noise.compare(bytes, stampEnd + 1, bytes.length, noiseOffset + stampEnd + 1, noiseOffset + bytes.length) ===
      0;
    return isIntact ? stamp : `damaged content of ${stamp}`;
  }
}

function noiseOffsetOf(stamp: string): number {
  let hash = 0;
  for (let at = 0; at < stamp.length; at += 1) hash = (Math.imul(hash, 31) + stamp.charCodeAt(at)) >>> 0;
  return hash % noiseBytes;
}
