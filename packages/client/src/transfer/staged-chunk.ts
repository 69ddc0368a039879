import { noop, QuorumError } from "@quorumfs/core";
import type { Lifetime } from "./lifetime.js";
import { pageBytes, type Spillable, type SpillFile, type Staging } from "./staging.js";

interface Scope {
  readonly lifetime: Lifetime;
  readonly timeoutMs: number;
}

/** The bytes of a chunk that have arrived so far: the older ones possibly in a spill file, the rest in pages. */
export class StagedChunk implements Spillable {
  readonly #staging: Staging;
  readonly #scope: Scope;
  readonly #pages: { readonly memory: Uint8Array; size: number }[] = [];
  /** The number of pages, from the first, that a spill is writing. They take no more bytes. */
  #spillingPages = 0;
  /** Never rejects. */
  #spilling: Promise<void> | undefined;
  #file: SpillFile | undefined;
  #spilledBytes = 0;
  #size = 0;
  #starvedMs = 0;
  #starvedSinceMs: number | undefined;
  #isOpen = false;

  constructor(staging: Staging, scope: Scope) {
    this.#staging = staging;
    this.#scope = scope;
  }

  get size(): number {
    return this.#size;
  }

  get starvedMs(): number {
    const sinceMs = this.#starvedSinceMs;
    return this.#starvedMs + (sinceMs === undefined ? 0 : this.#staging.options.clock.nowMs() - sinceMs);
  }

  /** Copies the bytes. @returns a promise only if the caller has to wait for room */
  append(bytes: Uint8Array): Promise<void> | undefined {
    this.#isOpen = true;
    this.stopStarving();
    return this.#staging.admit(this, () => this.#write(bytes), this.#scope);
  }

  /** The source has delivered, so the time until the next write is not its fault. */
  stopStarving(): void {
    this.#starvedMs = this.starvedMs;
    this.#starvedSinceMs = undefined;
  }

  #write(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      let page = this.#pages.at(-1);
      if (!page || page.size === pageBytes || this.#pages.length === this.#spillingPages) {
        page = { memory: this.#staging.takePage(this), size: 0 };
        this.#pages.push(page);
      }
      const part = bytes.subarray(from, from + pageBytes - page.size);
      page.memory.set(part, page.size);
      page.size += part.length;
      from += part.length;
    }
    this.#size += bytes.length;
    this.#starvedSinceMs = this.#staging.options.clock.nowMs();
  }

  spill(): Promise<void> {
    const spilling = this.#spill();
    this.#spilling = spilling.catch(noop);
    return spilling;
  }

  async #spill(): Promise<void> {
    const size = this.#size;
    const pieces = this.#pages.map((page) => page.memory.subarray(0, page.size));
    this.#spillingPages = pieces.length;
    try {
      await (this.#file ??= this.#staging.options.newSpillFile()).append(pieces);
    } finally {
      this.#spillingPages = 0;
    }
    this.#spilledBytes = size;
    this.#giveBack(pieces.length);
  }

  /** Copies all bytes to `target`, and closes the chunk. @throws QuorumError `unavailable` if the disk has lost them */
  async moveTo(target: Uint8Array): Promise<void> {
    this.#staging.remove(this);
    try {
      if (this.#file) {
        await this.#spilling;
        await this.#file.readInto(target.subarray(0, this.#spilledBytes));
      }
      let at = this.#spilledBytes;
      for (const { memory, size } of this.#pages) {
        target.set(size === pageBytes ? memory : memory.subarray(0, size), at);
        at += size;
      }
    } catch (cause) {
      const message = `spilled content could not be read back (${QuorumError.from(cause).message}); upload it again`;
      throw new QuorumError({ code: "unavailable", message, cause });
    } finally {
      this.close();
    }
  }

  /** Idempotent. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#staging.remove(this);
    const release = (): void => {
      this.#file?.close();
      this.#giveBack(this.#pages.length);
    };
    if (this.#spilling) void this.#spilling.then(release);
    else release();
  }

  #giveBack(pages: number): void {
    this.#staging.giveBack(this.#pages.splice(0, pages).map(({ memory }) => memory));
  }
}
