/**
 * An upper bound on every counter that this node has promised for any file, and so on what an unreadable record may
 * have held (core, `register/ceiling.ts`). One row covers all files. It is written in the same commit as the promise
 * that raises it, so it is never too low, and it is set so far ahead that only one promise in thousands writes it.
 *
 * If the row is missing, the ceiling is rebuilt from the records, provided that all are readable. So it survives damage
 * to either the row or the records.
 */
import { Buffer } from "node:buffer";
import { ceilingFor, type Disk, type Table, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { decodeCounter, encodeCounter } from "./floors.js";
import { openPromise } from "./promise-row.js";
import { keySeed, wholeRange } from "./record-key.js";
import { openRecord } from "./record.js";

const rowKey = Buffer.from("ceiling");

export class Ceiling {
  readonly #table: Table;
  #counter: number | undefined;
  #isStored: boolean;

  /** @param options.highestFloor undefined if a floor is unreadable */
  constructor(options: { readonly disk: Pick<Disk, "table">; readonly highestFloor: number | undefined }) {
    const { disk, highestFloor } = options;
    this.#table = disk.table("replica");
    const row = this.#table.get(rowKey);
    const storedCounter = row && decodeCounter(asBuffer(row));
    this.#isStored = storedCounter !== undefined;
    this.#counter = storedCounter ?? ceilingOf(highestPromiseIn(disk), highestFloor);
  }

  static isStoredIn(disk: Pick<Disk, "table">): boolean {
    const row = disk.table("replica").get(rowKey);
    return row !== undefined && decodeCounter(asBuffer(row)) !== undefined;
  }

  /** Undefined if the ceiling is lost and an unreadable record prevents rebuilding it. */
  get counter(): number | undefined {
    return this.#counter;
  }

  /** The writes that persist the ceiling if it was rebuilt from the records; otherwise none. */
  repair(): readonly TableWrite[] {
    if (this.#isStored || this.#counter === undefined || this.#counter === 0) return noWrites;
    this.#isStored = true;
    return [this.#write(this.#counter)];
  }

  /** The writes that must accompany a promise of `counter`; usually none. */
  cover(counter: number): readonly TableWrite[] {
    // A lost ceiling cannot be restored from new promises, which say nothing about earlier ones.
    if (this.#counter === undefined || counter <= this.#counter) return noWrites;
    this.#isStored = true;
    this.#counter = ceilingFor(counter);
    return [this.#write(this.#counter)];
  }

  #write(counter: number): TableWrite {
    return { table: this.#table, key: rowKey, value: encodeCounter(counter) };
  }
}

export function ceilingWrite(disk: Pick<Disk, "table">, counter: number): TableWrite {
  return { table: disk.table("replica"), key: rowKey, value: encodeCounter(counter) };
}

const noWrites: readonly TableWrite[] = Object.freeze([]);

function ceilingOf(highest: number | undefined, highestFloor: number | undefined): number | undefined {
  if (highest === undefined || highestFloor === undefined) return undefined;
  return ceilingFor(Math.max(highest, highestFloor));
}

/** @returns undefined if any row is unreadable */
function highestPromiseIn(disk: Pick<Disk, "table">): number | undefined {
  let highest = 0;
  for (const { key, value } of disk.table("records").range(wholeRange)) {
    const record = openRecord({ seed: keySeed(key) }, asBuffer(value));
    if (!record) return undefined;
    highest = Math.max(highest, record.promised.counter);
  }
  for (const { key, value } of disk.table("promises").range(wholeRange)) {
    const bytes = asBuffer(key);
    const promised = openPromise({ bytes, seed: keySeed(bytes) }, asBuffer(value));
    if (!promised) return undefined;
    highest = Math.max(highest, promised.counter);
  }
  return highest;
}
