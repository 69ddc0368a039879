import type { Disk, Log, TableWrite } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";

const keyBytes = 6;

export interface RowQueueOptions {
  readonly disk: Disk;
  readonly table: string;
  readonly rowsMax: number;
  readonly bytesMax: number;
  readonly log: Log;
}

/**
 * A bounded queue of rows, kept in memory and in a table. Damaged rows are dropped, since the cluster does not depend
 * on them.
 */
export class RowQueue {
  readonly #options: RowQueueOptions;
  readonly #table: SealedTable;
  readonly #rows: { readonly key: Buffer; readonly value: Uint8Array }[] = [];
  /** Keys to delete with the next commit. */
  readonly #keysToDelete: Buffer[] = [];
  #bytes = 0;
  #nextSequence = 0;

  constructor(options: RowQueueOptions) {
    const { disk, table, log } = options;
    this.#options = options;
    this.#table = new SealedTable(disk.table(table));
    const rows = this.#table.intact((reason, key) => {
      log.warn("supernode.row-damaged", { table, reason });
      this.#keysToDelete.push(key);
    });
    for (const { key, value } of rows) this.#append(key, value);
  }

  /** The rows, oldest first, including those that are not durable yet. */
  get values(): Uint8Array[] {
    return this.#rows.map(({ value }) => value);
  }

  /** Resolves when the row is durable. */
  push(value: Uint8Array): Promise<void> {
    return this.#options.disk.commit(this.add(value));
  }

  /** @returns the writes for the caller to commit */
  add(value: Uint8Array): TableWrite[] {
    const key = Buffer.alloc(keyBytes);
    key.writeUIntBE(this.#nextSequence, 0, keyBytes);
    this.#append(key, value);
    const deletions = this.#keysToDelete.splice(0).map((old) => this.#table.write(old, undefined));
    return [...deletions, this.#table.write(key, value)];
  }

  #append(key: Buffer, value: Uint8Array): void {
    const { rowsMax, bytesMax } = this.#options;
    this.#nextSequence = key.readUIntBE(0, keyBytes) + 1;
    this.#bytes += value.length;
    while (this.#rows.length >= rowsMax || this.#bytes > bytesMax) {
      const oldest = this.#rows.shift();
      if (!oldest) break;
      this.#bytes -= oldest.value.length;
      this.#keysToDelete.push(oldest.key);
    }
    this.#rows.push({ key, value });
  }
}
