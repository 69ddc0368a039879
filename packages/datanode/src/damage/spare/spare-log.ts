/**
 * Names the records that the spare has yet to copy, in the commits that change them. So after a crash the spare catches
 * up with these, and need not be compared with all records.
 *
 * The log is a ring of sealed rows in the table `spare-log`, so nothing has to be deleted. Each run begins with row 0. Part
 * of the storage format:
 *
 *     slot, as four digits → u32 incarnation, u48 number of the row, and for each record: u16 length, key
 */
import { Buffer } from "node:buffer";
import { type Disk, QuorumError, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { SealedTable } from "@quorumfs/storage";

/** With {@link rowBytes}, room for 20,000 usual keys: several seconds of a busy node. */
const slots = 1024;
/** Each commit rewrites the whole last row, so a row ends once it has this size. */
const rowBytes = 1024;

const offsets = { number: 4, keys: 10 } as const;
const numberBytes = offsets.keys - offsets.number;
const lengthBytes = 2;

export class SpareLog {
  readonly #table: SealedTable;
  readonly #run: number;
  /** By number. */
  readonly #unwrittenRows = new Map<number, Buffer>();
  #number = 0;
  #openRow: Buffer | undefined;

  /** @param run the incarnation of this run */
  constructor(disk: Disk, run: number) {
    this.#table = new SealedTable(disk.table("spare-log"));
    this.#run = run;
  }

  /** @returns the disk to write records through, whose commits also store the keys that were added */
  attachTo(disk: Disk): Disk {
    return {
      table: (name) => disk.table(name),
      commit: (writes) => disk.commit(this.#unwrittenRows.size === 0 ? writes : [...writes, ...this.#takeWrites()]),
      get commits() {
        return disk.commits;
      },
      space: () => disk.space(),
      close: () => disk.close(),
    };
  }

  add(key: Buffer): void {
    const length = Buffer.allocUnsafe(lengthBytes);
    length.writeUInt16LE(key.length);
    this.#openRow = Buffer.concat([this.#openRow ?? this.#header(), length, key]);
    this.#unwrittenRows.set(this.#number, this.#openRow);
    if (this.#openRow.length >= rowBytes) this.endRow();
  }

  /** @returns the number of the next row. All keys so far are in rows before it. */
  endRow(): number {
    if (this.#openRow) this.#number += 1;
    this.#openRow = undefined;
    return this.#number;
  }

  /**
   * The keys that the previous run has added from this row on. Call it before the first {@link add}.
   *
   * @returns undefined if some have been overwritten or damaged
   */
  keysOfPreviousRun(firstRow: number): readonly Buffer[] | undefined {
    const keys: Buffer[] = [];
    for (let number = firstRow; ; number += 1) {
      const row = this.#read(number);
      if (row === "damaged") return undefined;
      const stored = row?.readUInt32LE() === this.#run - 1 ? row.readUIntLE(offsets.number, numberBytes) : -1;
      if (!row || stored < number) return keys;
      if (stored > number) return undefined;
      for (let at: number = offsets.keys; at < row.length;) {
        const start = at + lengthBytes;
        at = start + row.readUInt16LE(at);
        keys.push(row.subarray(start, at));
      }
    }
  }

  #read(number: number): Buffer | "damaged" | undefined {
    try {
      const row = this.#table.get(slotOf(number));
      return row && asBuffer(row);
    } catch (thrown) {
      if (QuorumError.from(thrown).code === "corrupt") return "damaged";
      throw thrown;
    }
  }

  #header(): Buffer {
    const header = Buffer.allocUnsafe(offsets.keys);
    header.writeUIntLE(this.#number, header.writeUInt32LE(this.#run), numberBytes);
    return header;
  }

  #takeWrites(): readonly TableWrite[] {
    const writes = Array.from(this.#unwrittenRows, ([number, row]) => this.#table.write(slotOf(number), row));
    this.#unwrittenRows.clear();
    return writes;
  }
}

function slotOf(number: number): Buffer {
  return Buffer.from(String(number % slots).padStart(4, "0"));
}
