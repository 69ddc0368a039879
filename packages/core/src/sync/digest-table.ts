import { assert } from "../assert.js";
import type { Ballot } from "../register/ballot.js";
import { type FileHash, recordHashHigh, recordHashLow, subRangeCount, subRangeOf } from "./record-hash.js";

const bytesPerDigest = 8;

/** Bytes of the digests of all sub-ranges of a partition, as {@link DigestTable.subRangesOf} gives them. */
export const subRangeDigestsBytes = subRangeCount * bytesPerDigest;

/** The effect of a record change on its sub-range's digest: the XOR of the old and new hashes, in two 32-bit halves. */
export interface DigestChange {
  readonly partition: number;
  readonly subRange: number;
  readonly low: number;
  readonly high: number;
}

/**
 * The digests that replicas compare for anti-entropy. Each partition is split by hash into 256 sub-ranges, and the
 * digest of a sub-range is the XOR of its records' hashes. So adding and removing a record are the same operation, in
 * any order. The table takes 2 KiB for each partition.
 */
export class DigestTable {
  /** Each digest as two numbers: its low half, then its high half. */
  readonly #halves: Uint32Array;
  /** The digest of each whole partition, in the same form. It is kept because most comparisons find no difference. */
  readonly #partitionDigests: Uint32Array;
  readonly partitions: number;

  constructor(partitions: number) {
    this.partitions = partitions;
    this.#halves = new Uint32Array(partitions * subRangeCount * 2);
    this.#partitionDigests = new Uint32Array(partitions * 2);
  }

  /** Adds a record, or removes it if it is present. */
  toggle(partition: number, file: FileHash, accepted: Ballot): void {
    const [low, high] = [recordHashLow(file, accepted), recordHashHigh(file, accepted)];
    this.apply({ partition, subRange: subRangeOf(file), low, high });
  }

  apply({ partition, subRange, low, high }: DigestChange): void {
    assert(partition < this.partitions, "there is no such partition");
    const position = (partition * subRangeCount + subRange) * 2;
    xor(this.#halves, position, low);
    xor(this.#halves, position + 1, high);
    xor(this.#partitionDigests, partition * 2, low);
    xor(this.#partitionDigests, partition * 2 + 1, high);
  }

  /** Resets all digests of a partition. */
  clear(partition: number): void {
    const start = partition * subRangeCount * 2;
    this.#halves.fill(0, start, start + subRangeCount * 2);
    this.#partitionDigests.fill(0, partition * 2, partition * 2 + 2);
  }

  /** Digest of the partition: 8 bytes, low byte first. */
  digestOf(partition: number): Uint8Array {
    const bytes = new Uint8Array(bytesPerDigest);
    // A DataView would make V8 move so small an array out of its heap, which costs far more than all this.
    for (let at = 0; at < bytesPerDigest; at += 1) {
      bytes[at] = (this.#partitionDigests[partition * 2 + Math.floor(at / 4)] ?? 0) >>> ((at % 4) * 8);
    }
    return bytes;
  }

  /** Digests of the sub-ranges, 8 bytes each. */
  subRangesOf(partition: number): Uint8Array {
    const bytes = new Uint8Array(subRangeDigestsBytes);
    const view = new DataView(bytes.buffer);
    const start = partition * subRangeCount * 2;
    for (let index = 0; index < subRangeCount * 2; index += 1) {
      view.setUint32(index * 4, this.#halves[start + index] ?? 0, true);
    }
    return bytes;
  }
}

function xor(halves: Uint32Array, position: number, half: number): void {
  halves[position] = (halves[position] ?? 0) ^ half;
}
