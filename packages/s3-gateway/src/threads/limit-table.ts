/**
 * Counts what a gateway limits in memory that all its threads share, so that a limit holds for them together without a
 * message for each request. A thread writes only its own row, which is cleared when it ends.
 */
import { crc32 } from "node:zlib";
import type { ShareCounts } from "@quorumfs/core";

const limits = ["uploads", "downloads", "listeners", "batchKeys", "transferKib"] as const;
export type Limit = (typeof limits)[number];

/** Users whose names hash alike count as one. That matters only for the reserve beyond the limit. */
const userCells = 1023;
/** The first cell is the total. */
const limitCells = 1 + userCells;
const rowCells = limits.length * limitCells;

export class LimitTable {
  /** Another thread makes its own view of the table from this. */
  readonly cells: Int32Array;

  constructor(cells: Int32Array) {
    this.cells = cells;
  }

  static withRows(rows: number): LimitTable {
    return new LimitTable(new Int32Array(new SharedArrayBuffer(rows * rowCells * Int32Array.BYTES_PER_ELEMENT)));
  }

  countsOf(limit: Limit, row: number): ShareCounts {
    const totalCell = limits.indexOf(limit) * limitCells;
    const cellOf = (user: string) => totalCell + 1 + (crc32(user) % userCells);
    return {
      total: () => this.#sum(totalCell),
      heldBy: (user) => this.#sum(cellOf(user)),
      add: (user, units) => {
        Atomics.add(this.cells, row * rowCells + totalCell, units);
        Atomics.add(this.cells, row * rowCells + cellOf(user), units);
      },
    };
  }

  clear(row: number): void {
    this.cells.fill(0, row * rowCells, (row + 1) * rowCells);
  }

  #sum(cell: number): number {
    let sum = 0;
    for (let at = cell; at < this.cells.length; at += rowCells) sum += Atomics.load(this.cells, at);
    return sum;
  }
}
