import { Buffer } from "node:buffer";
import { crc32 } from "@quorumfs/platform";

/** 128 KiB of memory. */
const bitmapBits = 2 ** 20;

/** The history is reset after this many files (at least 128 GiB). By then one new file in eight is a false positive. */
const filesMax = bitmapBits / 8;

/**
 * Remembers which files have been read, in a bitmap indexed by a hash of their place. A file that is read once should
 * not push others out of the page cache, but one that is read again belongs there. A wrong answer only costs time.
 */
export class ReadHistory {
  #bitmap: Uint8Array | undefined;
  #fileCount = 0;

  /** Records a read. @returns whether it is the first read of this file */
  isFirstRead(place: string): boolean {
    if (this.#fileCount === filesMax) this.#fileCount = 0;
    if (this.#fileCount === 0 || !this.#bitmap) this.#bitmap = new Uint8Array(bitmapBits / 8);
    const bit = crc32(Buffer.from(place)) % bitmapBits;
    const [index, mask] = [bit >> 3, 1 << (bit & 7)];
    const byte = this.#bitmap[index] ?? 0;
    if ((byte & mask) !== 0) return false;
    this.#bitmap[index] = byte | mask;
    this.#fileCount += 1;
    return true;
  }
}
