import { Buffer } from "node:buffer";
import type { Clock } from "@quorumfs/core";
import { crc32, withinMemoryLimit } from "@quorumfs/platform";

/** 128 KiB of memory. */
const bitmapBits = 2 ** 20;

/** The history is reset after this many files (at least 128 GiB). By then one new file in eight is a false positive. */
const filesMax = bitmapBits / 8;

/** Filling the cache costs several times the CPU time of a direct write. Uploads beyond this rate and burst are a flood. */
const bytesPerMs = (16 * 2 ** 20) / 1000;
const burstMs = withinMemoryLimit(128 * 2 ** 20) / bytesPerMs;

/**
 * Decides which files go through the page cache: fresh uploads, which are often read at once, and files that are read
 * again. A flood of uploads, or a file that is read once, should not push others out. A wrong answer only costs time.
 */
export class CachePolicy {
  readonly #clock: Pick<Clock, "nowMs">;
  /** The files that have been used, indexed by a hash of their place. */
  #bitmap: Uint8Array | undefined;
  #fileCount = 0;
  /** When the rate will have made up for the uploads so far. */
  #paidAtMs = -Infinity;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** Whether an upload of this size goes into the cache. The caller then records the use of its file. */
  cachesWrite(bytes: number): boolean {
    const nowMs = this.#clock.nowMs();
    const owedMs = Math.max(0, this.#paidAtMs - nowMs) + bytes / bytesPerMs;
    this.#paidAtMs = nowMs + Math.min(owedMs, 2 * burstMs);
    return owedMs <= burstMs;
  }

  /** Records a use. @returns whether it is the first of this file */
  isFirstUse(place: string): boolean {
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
