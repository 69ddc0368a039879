/** Stores access keys in separate tables, which older SuperNodes ignore. */
import { type Disk, type Log, QuorumError, type Table, type TableWrite } from "@quorumfs/core";
import { AccessKeySecrets } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { StoredRow } from "../cluster/stored-row.js";

export interface StoredKeys {
  readonly keys: readonly AccessKeySecrets[];
  /** 0 if no key was ever stored. */
  readonly revision: number;
}

export interface KeyCommit {
  readonly name: string;
  /** The key to store, or undefined to delete it. */
  readonly key: AccessKeySecrets | undefined;
  readonly revision: number;
}

const revisionKey = Buffer.from("revision");
const lowestRowKey = new Uint8Array(1);

export class KeyStore {
  readonly #commit: Disk["commit"];
  readonly #log: Log;
  /** The raw table under `#keys`. Used only to list the names, so that each row can be read, and fail, by itself. */
  readonly #rows: Table;
  /** The access keys, by name. A `SealedTable` adds a checksum to each row; it does not encrypt. */
  readonly #keys: SealedTable;
  readonly #meta: SealedTable;

  constructor(options: { readonly disk: Disk; readonly log: Log; readonly commit?: Disk["commit"] }) {
    this.#commit = options.commit ?? ((writes) => options.disk.commit(writes));
    this.#log = options.log;
    this.#rows = options.disk.table("access-keys");
    this.#keys = new SealedTable(this.#rows);
    this.#meta = new SealedTable(options.disk.table("access-meta"));
  }

  /** Skips damaged keys: their clients are refused from then on, but the cluster keeps running. */
  read(): StoredKeys {
    const names = [...this.#rows.range({ start: lowestRowKey })].map(({ key }) => Buffer.from(key));
    const keys = names.flatMap((name) => {
      const row = this.#rowOf(this.#keys, name);
      return row ? [AccessKeySecrets.decode(row)] : [];
    });
    const meta = this.#rowOf(this.#meta, revisionKey);
    return { keys, revision: meta ? new StoredRow("the revision of the access keys", meta).count("revision") : 0 };
  }

  /** Resolves when the change is durable. */
  async commit(change: KeyCommit): Promise<void> {
    await this.#commit(this.writesFor(change));
  }

  writesFor({ name, key, revision }: KeyCommit): readonly TableWrite[] {
    return [
      this.#keys.write(Buffer.from(name), key && AccessKeySecrets.encode(key).finish()),
      this.#meta.write(revisionKey, Buffer.from(JSON.stringify({ revision }))),
    ];
  }

  #rowOf(table: SealedTable, key: Buffer): Uint8Array | undefined {
    try {
      return table.get(key);
    } catch (thrown) {
      this.#log.error("access.row-damaged", { row: key.toString("latin1"), reason: QuorumError.from(thrown).message });
      return undefined;
    }
  }
}
