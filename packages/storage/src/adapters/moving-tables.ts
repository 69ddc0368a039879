/**
 * Tables being migrated from a plaintext store to an encrypted one. Until the last row has moved, the plaintext store
 * is complete and serves all reads. Each write goes to both stores, the encrypted one first. After a crash at any
 * point, the journal brings both up to date and the migration resumes where it stopped.
 */
import { Buffer } from "node:buffer";
import { type Prefetcher, Semaphore, type Table, type TableRange } from "@quorumfs/core";
import type { RewriteStep } from "../encryption/rewrite-step.js";
import type { EncryptedTables } from "./encrypted-tables.js";
import type { LmdbTables, LmdbWrite, Tables } from "./lmdb-tables.js";

// A step takes a few milliseconds of the event loop.
const rowsPerStep = 256;
const bytesPerStep = 256 * 1024;

export const moveTable = "quorumfs.move";
const positionKey = Buffer.from("position");
const zeroByte = Buffer.of(0);
const emptyKey = Buffer.alloc(0);

/** Stored as the length of the table's name (u8), the name, and the key. */
interface Position {
  /** The table being moved; tables move in name order. Empty once everything has moved. */
  readonly table: string;
  /** The last key moved. Empty if this table has not been started. */
  readonly after: Buffer;
}

interface Readable {
  table(name: string): Pick<Table, "get">;
}

/** Whether all rows of the plaintext store have reached the encrypted one. */
export function isMoveComplete(encrypted: Readable): boolean {
  return readPosition(encrypted)?.table === "";
}

export class MovingTables implements Tables {
  readonly #plain: LmdbTables;
  readonly #encrypted: EncryptedTables;
  readonly #requireRoom: () => void;
  readonly #onMoved: () => void;
  #isMoved = false;
  /** Serializes writes and migration steps. */
  readonly #turns = new Semaphore({ unitsMax: 1 });

  /** @param options.onMoved called when the plaintext store is no longer needed */
  constructor(options: {
    readonly plain: LmdbTables;
    readonly encrypted: EncryptedTables;
    /** Throws if the remaining rows would not fit on the disk. */
    readonly requireRoom: () => void;
    readonly onMoved: () => void;
  }) {
    this.#plain = options.plain;
    this.#encrypted = options.encrypted;
    this.#requireRoom = options.requireRoom;
    this.#onMoved = options.onMoved;
  }

  get reusableBytes(): number {
    // Until then, a write needs room in both files.
    return this.#isMoved ? this.#encrypted.reusableBytes : 0;
  }

  table(name: string): Table {
    const [plain, encrypted] = [this.#plain.table(name), this.#encrypted.table(name)];
    return new MovingTable(name, () => (this.#isMoved ? encrypted : plain));
  }

  apply(writes: readonly LmdbWrite[]): Promise<void> {
    return this.#turns.run(async () => {
      await this.#encrypted.apply(writes);
      if (!this.#isMoved) await this.#plain.apply(writes);
    });
  }

  applySync(writes: readonly LmdbWrite[]): void {
    this.#encrypted.applySync(writes);
    if (!this.#isMoved) this.#plain.applySync(writes);
  }

  async rewriteSome(): Promise<RewriteStep | undefined> {
    return this.#isMoved ? this.#encrypted.rewriteSome() : this.#turns.run(() => this.#moveBatch());
  }

  async close(): Promise<void> {
    await this.#turns.settled();
    await Promise.all([this.#plain.close(), this.#encrypted.close()]);
  }

  async #moveBatch(): Promise<RewriteStep> {
    this.#requireRoom();
    const names = [...this.#plain.names()].sort();
    const { table, after } = readPosition(this.#encrypted) ?? { table: names[0] ?? "", after: emptyKey };
    const writes: LmdbWrite[] = [];
    let bytes = 0;
    const start = after.length === 0 ? zeroByte : Buffer.concat([after, zeroByte]);
    await this.#plain.table(table).prefetcher?.range({ start }, rowsPerStep);
    for (const { key, value } of this.#plain.table(table).range({ start })) {
      writes.push({ table, key: Buffer.from(key), value: Buffer.from(value) });
      bytes += key.length + value.length;
      if (writes.length === rowsPerStep || bytes >= bytesPerStep) break;
    }
    const last = writes.at(-1)?.key;
    const next = last ? { table, after: last } : { table: names.find((name) => name > table) ?? "", after: emptyKey };
    await this.#encrypted.apply([...writes, { table: moveTable, key: positionKey, value: encode(next) }]);
    if (next.table === "") {
      this.#isMoved = true;
      // The plaintext store stays open for readers in progress. Where open files cannot be deleted, the next start
      // deletes it.
      try {
        this.#onMoved();
      } catch (error) {
        if (process.platform !== "win32") throw error;
      }
    }
    return { bytes, share: this.#fractionMoved(next.table, names) };
  }

  #fractionMoved(table: string, names: readonly string[]): number {
    if (table === "") return 1;
    const counts = names.map((name) => this.#plain.table(name).count());
    const totalRows = counts.reduce((sum, count) => sum + count, 0);
    const moved = names.map((name, index) => {
      if (name === table) return Math.min(counts[index] ?? 0, this.#encrypted.table(name).count());
      return name < table ? (counts[index] ?? 0) : 0;
    });
    return moved.reduce((sum, count) => sum + count, 0) / Math.max(1, totalRows);
  }
}

class MovingTable implements Table {
  readonly name: string;
  readonly #current: () => Table;

  constructor(name: string, current: () => Table) {
    this.name = name;
    this.#current = current;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#current().get(key);
  }

  range(range: TableRange): ReturnType<Table["range"]> {
    return this.#current().range(range);
  }

  get prefetcher(): Prefetcher | undefined {
    return this.#current().prefetcher;
  }

  count(): number {
    return this.#current().count();
  }
}

function readPosition(encrypted: Readable): Position | undefined {
  const row = encrypted.table(moveTable).get(positionKey);
  if (!row) return undefined;
  const bytes = Buffer.from(row);
  const end = 1 + bytes.readUInt8();
  return { table: bytes.toString("utf8", 1, end), after: bytes.subarray(end) };
}

function encode({ table, after }: { readonly table: string; readonly after: Uint8Array }): Buffer {
  return Buffer.concat([Buffer.of(Buffer.byteLength(table)), Buffer.from(table), after]);
}
