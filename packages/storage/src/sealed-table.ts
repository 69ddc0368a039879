/**
 * A small table for critical rows that have no other copy, such as a process's identity. Each row ends with a CRC-32 of
 * its key and value. A single flipped bit in the value, checksum or key is corrected; any other damage is an error.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { noop, QuorumError, type Table, type TableWrite } from "@quorumfs/core";
import { differByOneBit, flippedBit, isSingleBit, keysOneBitAway } from "./journal/flipped-bit.js";

const checksumBytes = 4;
const lowestKey = new Uint8Array(1);

export interface SealedEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

type OnDamaged = (reason: string, key: Buffer) => void;

export class SealedTable {
  readonly #table: Table;

  constructor(table: Table) {
    this.#table = table;
  }

  /** @throws QuorumError `corrupt` */
  get(key: Uint8Array): Uint8Array | undefined {
    const row = this.#table.get(key);
    return row ? this.#unseal(key, row) : this.#findMisplaced(key);
  }

  /**
   * All rows, ordered by their stored keys.
   *
   * @throws QuorumError `corrupt`
   */
  entries(): readonly SealedEntry[] {
    return this.#rows().flatMap(({ key, row }): readonly SealedEntry[] => {
      if (isIntact(key, row)) return [{ key, value: valueOf(row) }];
      const originalKey = keysOneBitAway(key).find((candidate) => isIntact(candidate, row));
      if (!originalKey) return [{ key, value: this.#unseal(key, row) }];
      // If the row has since been rewritten under its correct key, this copy is stale.
      return this.#table.get(originalKey) ? [] : [{ key: originalKey, value: valueOf(row) }];
    });
  }

  /** The keys as they are stored, also those of damaged rows. */
  keys(): Buffer[] {
    return Array.from(this.#table.range({ start: lowestKey }), ({ key }) => Buffer.from(key));
  }

  /** Like {@link get}, for a row that its owner can do without: a damaged one counts as absent. */
  find(key: Uint8Array, onDamaged: OnDamaged = noop): Uint8Array | undefined {
    try {
      return this.get(key);
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "corrupt") throw thrown;
      return void onDamaged(message, Buffer.from(key));
    }
  }

  /** All rows but the damaged ones. */
  intact(onDamaged: OnDamaged): { readonly key: Buffer; readonly value: Uint8Array }[] {
    return this.keys().flatMap((key) => {
      const value = this.find(key, onDamaged);
      return value ? { key, value } : [];
    });
  }

  /** The write that stores a row, or removes it. */
  write(key: Uint8Array, value: Uint8Array | undefined): TableWrite {
    if (!value) return { table: this.#table, key, value: undefined };
    const row = Buffer.allocUnsafe(value.length + checksumBytes);
    row.set(value);
    row.writeUInt32LE(checksumOf(key, value), value.length);
    return { table: this.#table, key, value: row };
  }

  /** Finds a row that belongs to this key but is stored under a key with one flipped bit. */
  #findMisplaced(key: Uint8Array): Uint8Array | undefined {
    const match = this.#rows().find(({ key: storedKey, row }) => differByOneBit(storedKey, key) && isIntact(key, row));
    return match && valueOf(match.row);
  }

  #unseal(key: Uint8Array, row: Uint8Array): Uint8Array {
    const value = unsealed(key, row);
    if (value) return value;
    const name = `row ${Buffer.from(key).toString("latin1")} of table ${this.#table.name}`;
    throw new QuorumError({ code: "corrupt", message: `${name} is damaged, and there is no other copy of it` });
  }

  #rows(): readonly { readonly key: Buffer; readonly row: Buffer }[] {
    const rows = this.#table.range({ start: lowestKey });
    return [...rows].map(({ key, value }) => ({ key: Buffer.from(key), row: Buffer.from(value) }));
  }
}

/** The row check of a sealed table: whether the row can be read under this key. */
export function isSealedRow(key: Uint8Array, row: Uint8Array): boolean {
  return unsealed(key, row) !== undefined;
}

/** The value of a sealed row, with a single flipped bit corrected. Undefined if it is damaged beyond that. */
export function unsealed(key: Uint8Array, row: Uint8Array): Buffer | undefined {
  if (row.length < checksumBytes) return undefined;
  const value = valueOf(row);
  const difference = checksumOf(key, value) ^ checksumIn(row);
  if (difference === 0 || isSingleBit(difference)) return value;
  const bit = flippedBit(value.length, difference);
  if (bit === undefined) return undefined;
  value[bit >>> 3] = (value[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
  return value;
}

/** Returns a copy, because the caller may correct a bit in it. */
function valueOf(row: Uint8Array): Buffer {
  return Buffer.from(row.subarray(0, row.length - checksumBytes));
}

function checksumIn(row: Uint8Array): number {
  return Buffer.from(row).readUInt32LE(row.length - checksumBytes);
}

/** For empty input, Node's `crc32` returns either the initial value or 0, depending on how the array was created. */
function checksumOf(key: Uint8Array, value: Uint8Array): number {
  const start = crc32(key);
  return value.length === 0 ? start : crc32(value, start);
}

function isIntact(key: Uint8Array, row: Uint8Array): boolean {
  return row.length >= checksumBytes && checksumOf(key, valueOf(row)) === checksumIn(row);
}
