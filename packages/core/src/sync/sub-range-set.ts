import { invalidArgument } from "../errors/invalid-argument.js";
import { subRangeCount } from "./record-hash.js";

const bitmapBytes = subRangeCount / 8;

/** A set of a partition's sub-ranges: the 256 hash buckets that replicas compare to find records that differ. */
export class SubRangeSet {
  readonly #bits: Uint8Array;

  private constructor(bits: Uint8Array) {
    this.#bits = bits;
  }

  static of(subRanges: Iterable<number>): SubRangeSet {
    const bits = new Uint8Array(bitmapBytes);
    for (const subRange of subRanges) bits[subRange >>> 3] = (bits[subRange >>> 3] ?? 0) | (1 << (subRange & 7));
    return new SubRangeSet(bits);
  }

  /**
   * @param bitmap 32 bytes, low bits first
   * @throws QuorumError `invalid_argument` if the bitmap has another length
   */
  static fromBitmap(bitmap: Uint8Array): SubRangeSet {
    if (bitmap.length === bitmapBytes) return new SubRangeSet(bitmap.slice());
    throw invalidArgument(`invalid bit map of ${bitmap.length} bytes`);
  }

  has(subRange: number): boolean {
    return ((this.#bits[subRange >>> 3] ?? 0) & (1 << (subRange & 7))) !== 0;
  }

  get isEmpty(): boolean {
    return this.#bits.every((byte) => byte === 0);
  }

  toBitmap(): Uint8Array {
    return this.#bits.slice();
  }

  *[Symbol.iterator](): Generator<number> {
    for (let subRange = 0; subRange < subRangeCount; subRange += 1) if (this.has(subRange)) yield subRange;
  }
}

/** The sub-ranges in which the digests of two replicas differ; both as `DigestTable.subRangesOf` gives them. */
export function differingSubRanges(a: Uint8Array, b: Uint8Array): SubRangeSet {
  const digestBytes = a.length / subRangeCount;
  const differing: number[] = [];
  for (let subRange = 0; subRange < subRangeCount; subRange += 1) {
    for (let offset = subRange * digestBytes; offset < (subRange + 1) * digestBytes; offset += 1) {
      if (a[offset] === b[offset]) continue;
      differing.push(subRange);
      break;
    }
  }
  return SubRangeSet.of(differing);
}
