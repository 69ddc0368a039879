/**
 * LMDB takes the holes in its file for free pages like any others, so a store with holes needs room for every write. If
 * another program has taken that, checkpoints can wait (`lmdb-disk.ts`), but a start and the journal cannot. For those
 * two, such a store keeps some of the space that it has given back in a file named `ballast`.
 *
 * The ballast of the process would not do: it goes seconds before the write, and the other program takes that room too.
 * This one gives up only what a write needs, at the last moment, and takes the rest back at once.
 */
import { randomBytes } from "node:crypto";
import { appendFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { volumeSpace } from "@quorumfs/platform";
import { exhaustionOf } from "../content/system-error.js";

/** The unit of `Stats.blocks`. */
export const statBlockBytes = 512;

/** LMDB leaves a few pages unwritten by itself. */
const holeBytesMin = 256 * 1024;
const ballastBytesMax = 16 * 2 ** 20;
/** Writing this much blocks the thread for about a millisecond. */
const stepBytes = 2 ** 20;

export class HoleBallast {
  readonly #directory: string;
  readonly #path: string;

  /** @param directory holds `data.mdb` */
  constructor(directory: string) {
    this.#directory = directory;
    this.#path = join(directory, "ballast");
  }

  get bytes(): number {
    return statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
  }

  get hasHoles(): boolean {
    return this.#holeBytes >= holeBytesMin;
  }

  /** Takes a step toward its size, or goes if the holes have. @returns whether it has grown */
  adjust(): boolean {
    if (!this.hasHoles) {
      if (this.bytes > 0) rmSync(this.#path);
      return false;
    }
    const { freeBytes, totalBytes } = volumeSpace(this.#directory);
    const lackingBytes = Math.floor(Math.min(ballastBytesMax, totalBytes / 32, this.#holeBytes / 4)) - this.bytes;
    // A checkpoint may be waiting for the last room.
    return lackingBytes > 0 && freeBytes >= 4 * stepBytes && this.#grow(Math.min(lackingBytes, stepBytes));
  }

  /** Whether the volume lacks this much room, and the ballast has some. */
  isNeededFor(bytes: number): boolean {
    return this.bytes > 0 && volumeSpace(this.#directory).freeBytes < bytes;
  }

  /** Runs a write that takes up to `bytes`, with that much of the ballast if the volume lacks it. */
  lend(bytes: number, write: () => void): void {
    if (!this.isNeededFor(bytes)) return write();
    const heldBytes = this.bytes;
    const lentBytes = Math.min(bytes, heldBytes);
    truncateSync(this.#path, heldBytes - lentBytes);
    try {
      write();
    } finally {
      this.#grow(lentBytes);
    }
  }

  get #holeBytes(): number {
    const file = statSync(join(this.#directory, "data.mdb"), { throwIfNoEntry: false });
    return file ? file.size - file.blocks * statBlockBytes : 0;
  }

  /** Takes as much as there is. @returns whether that was all */
  #grow(bytes: number): boolean {
    try {
      // Random, because zeros take no room on a file system that compresses.
      appendFileSync(this.#path, randomBytes(bytes), { mode: 0o600 });
      return true;
    } catch (error) {
      if (!exhaustionOf(error)) throw error;
      return false;
    }
  }
}
