import { fstatSync, readSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Semaphore } from "@quorumfs/core";
import type { FileReads } from "../../../storage/src/adapters/lmdb-page-file.js";
import { pageBytes } from "./paged-store.js";

const missMs = 8;
const noCounts = { blocking: 0, fetched: 0, inFlightMax: 0, bytes: 0 };

/** The `reads` of one store: a model of a slow disk behind a page cache. Only blocking misses move its clock. */
export class SlowReads implements FileReads {
  readonly threads = new Semaphore({ unitsMax: 16 });
  /** Blocking reads that missed the cache, reads in other threads, and the bytes that came from the disk. */
  counts = { ...noCounts };
  /** A read in another thread takes its bytes at once, and ends with this. */
  wait: () => Promise<unknown> = () => setImmediate();
  #nowMs = 0;
  #descriptor = -1;
  /** What the pages held that are not cached. One that differs has been written since, and so is cached. */
  readonly #evicted = new Map<number, Buffer>();

  readonly nowMs = (): number => this.#nowMs;

  pass(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  /** Lets an hour pass, in which the store's pages leave the cache. Resets the counts. */
  evict({ afterMs = 3_600_000 } = {}): void {
    const file = Buffer.alloc(fstatSync(this.#descriptor).size);
    readSync(this.#descriptor, file, 0, file.length, 0);
    for (let at = 0; at < file.length; at += pageBytes) this.#evicted.set(at, file.subarray(at, at + pageBytes));
    this.#nowMs += afterMs;
    this.counts = { ...noCounts };
  }

  readSync(descriptor: number, into: Buffer, position: number): number {
    this.#descriptor = descriptor;
    const length = readSync(descriptor, into, 0, into.length, position);
    if (this.#cache(into, position)) {
      this.counts.blocking += 1;
      this.#nowMs += missMs;
    }
    return length;
  }

  async read(descriptor: number, into: Buffer, position: number): Promise<number> {
    const length = readSync(descriptor, into, 0, into.length, position);
    this.counts.fetched += 1;
    this.counts.inFlightMax = Math.max(this.counts.inFlightMax, this.threads.taken);
    await this.wait();
    this.#cache(into, position);
    return length;
  }

  /** @returns whether any of these pages was missing */
  #cache(bytes: Buffer, position: number): boolean {
    const before = this.counts.bytes;
    for (let at = 0; at < bytes.length; at += pageBytes) {
      if (this.#evicted.get(position + at)?.equals(bytes.subarray(at, at + pageBytes))) this.counts.bytes += pageBytes;
      this.#evicted.delete(position + at);
    }
    return this.counts.bytes > before;
  }
}
