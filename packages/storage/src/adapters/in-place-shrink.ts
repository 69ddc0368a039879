/**
 * Gives space back on a volume that has no room for a copy of the store. It moves no page itself: rows are _packed_ into
 * fewer leaves by ordinary commits that change none of them, and holes are punched where LMDB has free pages. Neither
 * keeps any state on disk, so a crash only interrupts them.
 */
import { Buffer } from "node:buffer";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { assert, type Log } from "@quorumfs/core";
import { punchHole, type VolumeSpace, volumeSpace } from "@quorumfs/platform";
import { nextPackingStep, packedRowsMax } from "../shrink/loose-leaves.js";
import { checkFreeList, type FreePosition, unusedRuns } from "../shrink/unused-pages.js";
import { pageFile } from "./lmdb-page-file.js";
import type { LmdbTables } from "./lmdb-tables.js";

const holesPerStep = 256;

// A pass of punching must gain a hundredth of the volume, within these limits. A busy store always has some free pages.
const gainBytesMin = 4 * 2 ** 20;
const gainBytesMax = 64 * 2 ** 20;

/** Twice what a step of packing writes. */
const packingRoomBytes = 2 * 2 ** 20;

/** A pass of packing reads all leaves, so it waits until there has been one write for every so many rows. */
const rowsPerWriteMax = 20;

/** Packs the leaves of a tree whose nodes are the store's rows. It yields after each step. */
export type PackTree = () => AsyncIterable<void>;

interface InPlaceShrinkOptions {
  readonly directory: string;
  readonly tables: LmdbTables;
  /** Runs an action while nothing else writes. */
  readonly exclusively: <Result>(action: () => Promise<Result>) => Promise<Result>;
  readonly packTree: PackTree | undefined;
  readonly log: Log | undefined;
}

export class InPlaceShrink {
  readonly #options: InPlaceShrinkOptions;
  #punching: AsyncIterator<void> | undefined;
  #packing: AsyncIterator<void> | undefined;
  /** An earlier run may have made any number. */
  #writesSincePacking = Infinity;
  /** What the last pass could not give back, as on a file system with large blocks. */
  #keptBytes = 0;

  constructor(options: InPlaceShrinkOptions) {
    this.#options = options;
  }

  countWrites(count: number): void {
    this.#writesSincePacking += count;
  }

  /** Takes one step, if any is worthwhile. A pass that fails begins anew. @returns whether steps may remain */
  async step(): Promise<boolean> {
    const { directory, tables } = this.#options;
    if (tables.usedBytes + tables.unusedBytes < gainBytesMin) return false;
    if (tables.ballast.adjust()) return true;
    const space = volumeSpace(directory);
    if (space.totalBytes === 0) return false;
    if (this.#isPunchingDue(space)) this.#punching ??= this.#punch();
    if (this.#punching) {
      if ((await this.#punching.next()).done) this.#punching = undefined;
      return true;
    }
    if (this.#isPackingDue(space)) this.#packing ??= this.#pack();
    if (!this.#packing || space.freeBytes < packingRoomBytes) return false;
    if (!(await this.#packing.next()).done) return true;
    this.#packing = undefined;
    if (tables.reusableBytes - this.#keptBytes >= gainBytesMin / 2) this.#punching = this.#punch();
    return true;
  }

  #isPunchingDue({ freeBytes, totalBytes }: VolumeSpace): boolean {
    const { reusableBytes } = this.#options.tables;
    this.#keptBytes = Math.min(this.#keptBytes, reusableBytes);
    // Holes scatter the file, so free pages stay as long as they matter little beside the volume's own room.
    return (
      reusableBytes - this.#keptBytes >= Math.max(gainBytesMin, Math.min(gainBytesMax, totalBytes / 100), freeBytes / 8)
    );
  }

  #isPackingDue({ freeBytes, totalBytes }: VolumeSpace): boolean {
    const { tables } = this.#options;
    if (freeBytes >= Math.min(totalBytes / 5, tables.usedBytes / 2)) return false;
    const rows = tables.names().reduce((sum, name) => sum + tables.table(name).count(), 0);
    return this.#writesSincePacking * rowsPerWriteMax > rows;
  }

  async *#punch(): AsyncGenerator<void> {
    const { directory, tables, exclusively, log } = this.#options;
    await this.#withFile(async (descriptor) => checkFreeList(pageFile(() => descriptor)));
    // What the last commit has freed would wait for the next one, and an idle store makes none.
    if (volumeSpace(directory).freeBytes >= packingRoomBytes) await exclusively(() => tables.commitAgain());
    let bytes = 0;
    const punchFrom = (from: FreePosition) =>
      this.#withFile(async (descriptor) => {
        const file = pageFile(() => descriptor);
        const { runs, next } = unusedRuns(file, from, holesPerStep);
        const before = tables.reusableBytes;
        for (const { first, count } of runs)
          await punchHole(descriptor, { offset: first * file.pageBytes, bytes: count * file.pageBytes });
        bytes += before - tables.reusableBytes;
        return next;
      });
    for (let next = await punchFrom({ txn: 0, run: 0 }); next; next = await punchFrom(next)) yield;
    this.#keptBytes = bytes < gainBytesMin / 4 ? tables.reusableBytes : 0;
    log?.info("store.space-returned", { directory, bytes });
  }

  #withFile<Result>(use: (descriptor: number) => Promise<Result>): Promise<Result> {
    const { directory, tables, exclusively } = this.#options;
    return exclusively(async () => {
      tables.requireWritable();
      using cleanup = new DisposableStack();
      const descriptor = cleanup.adopt(openSync(join(directory, "data.mdb"), "r+"), closeSync);
      return await use(descriptor);
    });
  }

  async *#pack(): AsyncGenerator<void> {
    const { tables, packTree } = this.#options;
    this.#writesSincePacking = 0;
    try {
      yield* packTree?.() ?? [];
      for (const table of tables.names())
        for (let next = await this.#packFrom(table, Buffer.of(0)); next; next = await this.#packFrom(table, next))
          yield;
    } catch (error) {
      this.#writesSincePacking = Infinity;
      throw error;
    }
  }

  /** One commit removes some rows and puts them back. @returns their end */
  async #packFrom(table: string, start: Buffer): Promise<Buffer | undefined> {
    const { tables, exclusively } = this.#options;
    await tables.table(table).prefetcher?.range({ start }, packedRowsMax);
    return exclusively(async () => {
      const step = nextPackingStep(tables.leaves(table, start));
      const [first] = step?.placeholders ?? [];
      if (!step?.placeholders || !first) return step?.end;
      const rows = [...tables.table(table).range({ start: first.key, end: step.end })];
      const keys = new Set(rows.map(({ key }) => Buffer.from(key).toString("latin1")));
      assert(
        step.placeholders.every(({ key }) => keys.has(key.toString("latin1"))),
        "a row replaces each placeholder",
      );
      const writes = [...rows.map(({ key }) => ({ key, value: undefined })), ...step.placeholders, ...rows];
      await tables.apply(
        writes.map((write) => ({ table, ...write })),
        { movesRows: true },
      );
      return step.end;
    });
  }
}
