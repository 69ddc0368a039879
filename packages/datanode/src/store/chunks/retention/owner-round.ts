/**
 * The progress of the check of all files that have chunks here. It takes days on a large store, so it outlasts restarts.
 * Its row in `chunk-summary` is part of the storage format, and exists only while a round is owed:
 *
 *     3 → u32 CRC, u8 the number of rounds that are owed, the key of the last owner that was checked
 */
import { Buffer } from "node:buffer";
import type { CancelSignal, Disk } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { type FileOwner, ownerKeyOf } from "../chunk-key.js";
import { isIntact, withChecksum } from "../chunk-rows.js";
import { keyAfter } from "../row-range.js";

const rowKey = Buffer.of(3);
const offsets = { rounds: 4, position: 5 } as const;
const beginning = Buffer.alloc(0);

/** A restart repeats at most this many checks. */
const ownersPerCommit = 64;

export class OwnerRound {
  readonly #disk: Disk;
  readonly #index: ChunkIndex;
  #rounds: number;
  #position: Buffer;
  #hasBegun: boolean;

  constructor(disk: Disk, index: ChunkIndex) {
    this.#disk = disk;
    this.#index = index;
    const stored = index.tables.summary.get(rowKey);
    const row = Buffer.from(stored ?? []);
    const isValid = row.length >= offsets.position && isIntact(rowKey, row);
    this.#rounds = isValid ? row.readUInt8(offsets.rounds) : Number(stored !== undefined);
    this.#position = isValid ? row.subarray(offsets.position) : beginning;
    this.#hasBegun = this.#position.length > 0;
  }

  get isOwed(): boolean {
    return this.#rounds > 0;
  }

  /** A round that has begun is finished first, or frequent requests would never let it reach the last files. */
  owe(): Promise<void> {
    this.#rounds = this.#hasBegun ? 2 : 1;
    return this.#save();
  }

  /** The files that are left of all owed rounds. A file counts as checked when the next is asked for. */
  async *owners(signal: CancelSignal): AsyncGenerator<FileOwner, void, undefined> {
    const index = this.#index;
    for (let count = 1; this.isOwed;) {
      this.#hasBegun = true;
      for await (const { key } of index.scan(index.tables.owners, { start: keyAfter(this.#position) })) {
        const owner = ownerKeyOf(key);
        if (owner) yield owner;
        if (signal.aborted) return;
        this.#position = key;
        if (count++ % ownersPerCommit === 0) await this.#save();
      }
      this.#rounds -= 1;
      this.#position = beginning;
      this.#hasBegun = false;
      await this.#save();
    }
  }

  #save(): Promise<void> {
    const row = Buffer.concat([Buffer.alloc(offsets.position, this.#rounds), this.#position]);
    const value = this.isOwed ? withChecksum(rowKey, row) : undefined;
    return this.#disk.commit([{ table: this.#index.tables.summary, key: rowKey, value }]);
  }
}
