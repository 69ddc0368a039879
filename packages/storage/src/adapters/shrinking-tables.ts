/**
 * Gives the space of deleted rows back to the file system. LMDB reuses the pages of its file, but never returns them.
 *
 * So once much of the file is free, its rows are copied to a new one, a step at a time between other writes. A write to
 * a row that has been copied goes to both files. The original stays complete and serves all reads, until one rename
 * replaces it with a copy that is durable and has the same rows. After a crash or an error, the copy is deleted.
 *
 * Moving pages within the file would need no room for a copy, but one mistake would damage the only store. LMDB's own
 * copy does not check the pages that it reads, and misses the writes that are made meanwhile. Where a copy has no
 * room, or is not worth its cost, `in-place-shrink.ts` takes over.
 */
import { Buffer } from "node:buffer";
import { mkdirSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import {
  alignedMs,
  assert,
  BackOff,
  type CancelTimer,
  type Log,
  noop,
  QuorumError,
  routineOf,
  Semaphore,
  type Table,
  unavailable,
} from "@quorumfs/core";
import { processClock, volumeSpace } from "@quorumfs/platform";
import { InPlaceShrink, type PackTree } from "./in-place-shrink.js";
import { type DamageOptions, LmdbTables, type LmdbWrite, type Tables } from "./lmdb-tables.js";

// A step takes a few milliseconds of the event loop, and two waits for the disk.
const rowsPerStep = 1024;
const bytesPerStep = 1024 * 1024;

const checkEveryMs = 1000;
/** A lasting error must not keep the disk busy. */
const retryBackOff = { firstMs: 2 * checkEveryMs, longestMs: 6 * 3_600_000 };

// A copy must gain a hundredth of the volume, within these limits. A busy store always has some free pages.
const gainBytesMin = 2 ** 20;
const gainBytesMax = 64 * 2 ** 20;

/** A copy leaves a hundredth of the volume free for the journal and other writers, or this much if that is less. */
const marginBytesMax = 2 ** 30;

const zeroByte = Buffer.of(0);

interface Copy {
  readonly tables: LmdbTables;
  /** The key from which each table that has been begun continues. */
  readonly positions: Map<string, Buffer | "end">;
}

/** Deletes the copy that a crash left in a store's directory. */
export function removeUnfinishedCopy(directory: string): void {
  rmSync(copyDirectoryOf(directory), { recursive: true, force: true });
}

export class ShrinkingTables implements Tables {
  readonly #directory: string;
  readonly #original: LmdbTables;
  readonly #log: Log | undefined;
  #copy: Copy | undefined;
  readonly #inPlace: InPlaceShrink;
  readonly #copyBackOff = new BackOff(retryBackOff);
  #retryMs = checkEveryMs;
  /** Apart from that of the copy, which a file system without holes depends on. */
  readonly #inPlaceBackOff = new BackOff(retryBackOff);
  #inPlaceRetryAtMs = 0;
  #cancelTimer: CancelTimer | undefined;
  #isClosing = false;
  /** Serializes writes and steps. */
  readonly #turns = new Semaphore({ unitsMax: 1 });

  /** Opens or creates the store in a directory. It shrinks by itself after {@link start}. */
  constructor(directory: string, { packTree, ...options }: DamageOptions & { readonly packTree?: PackTree } = {}) {
    removeUnfinishedCopy(directory);
    this.#directory = directory;
    this.#original = new LmdbTables(directory, options);
    this.#log = options.log;
    const exclusively = <Result>(action: () => Promise<Result>): Promise<Result> =>
      this.#isClosing ? Promise.reject(unavailable("the store is closed")) : this.#turns.run(action);
    this.#inPlace = new InPlaceShrink({ directory, tables: this.#original, exclusively, packTree, log: options.log });
  }

  start(): this {
    this.#schedule(checkEveryMs);
    return this;
  }

  get reusableBytes(): number {
    return this.#original.reusableBytes;
  }

  table(name: string): Table {
    return this.#original.table(name);
  }

  apply(writes: readonly LmdbWrite[]): Promise<void> {
    this.#inPlace.countWrites(writes.length);
    return this.#turns.run(async () => {
      try {
        await this.#original.apply(writes);
      } catch (error) {
        if (this.#copy) await this.#giveUp(error);
        throw error;
      }
      const copy = this.#copy;
      if (!copy) return;
      const copied = writes.filter((write) => isCopied(copy, write));
      if (copied.length > 0) await this.#writeTo(copy, copied).catch((error: unknown) => this.#giveUp(error));
    });
  }

  applySync(writes: readonly LmdbWrite[]): void {
    assert(this.#copy === undefined, "synchronous writes end before a copy begins");
    this.#original.applySync(writes);
  }

  openForWriting(names: readonly string[]): void {
    this.#original.openForWriting(names);
  }

  /** Takes the next step, if shrinking is worthwhile and has room. Never rejects. @returns whether steps remain */
  async shrinkSome(): Promise<boolean> {
    if (await this.#copySome()) return true;
    if (this.#isClosing || performance.now() < this.#inPlaceRetryAtMs) return false;
    try {
      return await this.#inPlace.step();
    } catch (error) {
      this.#inPlaceRetryAtMs = performance.now() + this.#inPlaceBackOff.nextMs();
      if (!this.#isClosing) this.#logFailure(error);
      return false;
    }
  }

  #copySome(): Promise<boolean> {
    return this.#turns.run(async () => {
      if (this.#isClosing) return false;
      try {
        if (this.#copy) await this.#continue(this.#copy);
        else this.#beginIfDue();
      } catch (error) {
        await this.#giveUp(error);
      }
      return this.#copy !== undefined;
    });
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#cancelTimer?.();
    // With nothing pending, this closes immediately, which a store that failed to open relies on.
    if (this.#turns.taken > 0 || this.#copy) await this.#turns.run(() => this.#discardCopy());
    await this.#original.close();
  }

  #schedule(delayMs: number, isBusy = false): void {
    if (this.#isClosing) return;
    const clock = processClock();
    this.#cancelTimer = (isBusy ? clock : routineOf(clock)).after(delayMs, () => {
      const sinceMs = performance.now();
      // Rest for as long as a step took, so that clients keep at least half of the disk's time.
      void this.shrinkSome().then((hasMore) =>
        this.#schedule(hasMore ? performance.now() - sinceMs : alignedMs(clock, this.#retryMs), hasMore),
      );
    });
  }

  #beginIfDue(): void {
    const { usedBytes, unusedBytes, reusableBytes } = this.#original;
    if (unusedBytes < gainBytesMin) return;
    const { freeBytes, totalBytes } = volumeSpace(this.#directory);
    if (unusedBytes < Math.min(gainBytesMax, totalBytes / 100)) return;
    // Copy at most one byte for each by which the file gets shorter, or four for each that is gained if space is short.
    const isShort = freeBytes < totalBytes / 10;
    if (usedBytes > Math.max(unusedBytes, isShort ? 4 * reusableBytes : 0)) return;
    // Once holes have made room, the copy must not take all of it from the clients again.
    const hasHoles = reusableBytes < unusedBytes / 2;
    if (this.#missingBytesFor(hasHoles ? 2 * usedBytes : usedBytes) > 0) return;
    const fields = { directory: this.#directory, usedBytes, reusableBytes };
    const directory = copyDirectoryOf(this.#directory);
    mkdirSync(directory);
    this.#copy = { tables: new LmdbTables(directory), positions: new Map() };
    this.#log?.info("store.shrinking", fields);
  }

  /** How much more must be free on the volume before `bytes` may be written. */
  #missingBytesFor(bytes: number): number {
    const { freeBytes, totalBytes } = volumeSpace(this.#directory);
    return totalBytes === 0 ? 0 : Math.ceil(bytes + Math.min(marginBytesMax, totalBytes / 100) - freeBytes);
  }

  async #continue(copy: Copy): Promise<void> {
    for (const [table, start] of copy.positions)
      if (start !== "end") await this.#original.table(table).prefetcher?.range({ start }, rowsPerStep);
    const writes = this.#nextRows(copy);
    await (writes.length === 0 ? this.#finish(copy) : this.#writeTo(copy, writes));
  }

  async #writeTo(copy: Copy, writes: readonly LmdbWrite[]): Promise<void> {
    const bytes = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    // A row can take twice its size, in whole pages.
    if (this.#missingBytesFor(2 * bytes) > 0) {
      throw new QuorumError({ code: "resource_exhausted", message: "the volume no longer has room for the copy" });
    }
    await copy.tables.apply(writes);
  }

  /** Reads the rows of one step, and moves the positions past them. */
  #nextRows({ positions }: Copy): readonly LmdbWrite[] {
    const writes: LmdbWrite[] = [];
    let bytes = 0;
    for (const table of this.#original.names()) {
      const start = positions.get(table) ?? zeroByte;
      if (start === "end") continue;
      for (const { key, value } of this.#original.table(table).range({ start })) {
        writes.push({ table, key, value });
        bytes += value.length;
        if (writes.length < rowsPerStep && bytes < bytesPerStep) continue;
        positions.set(table, Buffer.concat([key, zeroByte]));
        return writes;
      }
      positions.set(table, "end");
    }
    return writes;
  }

  async #finish({ tables }: Copy): Promise<void> {
    const original = this.#original;
    const differing = original.names().find((name) => !original.mayHaveRows(name, tables.table(name).count()));
    if (differing !== undefined) {
      throw new QuorumError({ code: "internal", message: `the copy of table ${differing} has other rows` });
    }
    const bytesBefore = original.usedBytes + original.unusedBytes;
    // After damage, the commit before the newest may stand in for it (`damaged-store.ts`), so that must be whole too.
    await tables.commitAgain();
    await tables.close();
    await original.replaceWith(copyDirectoryOf(this.#directory));
    await this.#discardCopy();
    this.#copyBackOff.reset();
    this.#retryMs = checkEveryMs;
    const bytes = original.usedBytes + original.unusedBytes;
    this.#log?.info("store.shrunk", { directory: this.#directory, bytesBefore, bytes });
  }

  async #giveUp(error: unknown): Promise<void> {
    this.#retryMs = this.#copyBackOff.nextMs();
    this.#logFailure(error);
    await this.#discardCopy();
  }

  #logFailure(error: unknown): void {
    this.#log?.warn("store.shrink-failed", { directory: this.#directory, reason: QuorumError.from(error).message });
  }

  /** Never rejects: whatever stays makes the next attempt fail, which tries again. */
  async #discardCopy(): Promise<void> {
    const copy = this.#copy;
    this.#copy = undefined;
    await copy?.tables.close().catch(noop);
    await rm(copyDirectoryOf(this.#directory), { recursive: true, force: true }).catch(noop);
  }
}

function isCopied({ positions }: Copy, { table, key }: LmdbWrite): boolean {
  const position = positions.get(table);
  return position === "end" || (position !== undefined && Buffer.compare(key, position) < 0);
}

function copyDirectoryOf(directory: string): string {
  return join(directory, "shrinking");
}
