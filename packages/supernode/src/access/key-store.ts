/** Stores access keys, policies and groups in separate tables. */
import {
  type AccessDocument,
  assert,
  type Disk,
  type ItemHistory,
  type Log,
  parseAccessRule,
  type TableWrite,
  storedRules,
} from "@quorumfs/core";
import { type AccessKey, AccessKeySecrets } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { StoredRow } from "../cluster/stored-row.js";

export interface StoredKeys {
  readonly keys: readonly AccessKeySecrets[];
  readonly documents: readonly AccessDocument[];
  /** 0 if no key was ever stored. */
  readonly revision: number;
}

export interface AccessChange<Key = AccessKeySecrets> {
  /** By name; undefined deletes the key. */
  readonly keys?: ReadonlyMap<string, Key | undefined>;
  /** An empty text deletes it. */
  readonly document?: AccessDocument;
  /** It deletes, disables or revokes, so another site must hear of it, whichever of them is the source. */
  readonly isRevocation?: boolean;
  /** The deletions that are remembered for good. */
  readonly tombstones?: readonly Tombstone[];
  /** By title, such as `key alice`. */
  readonly histories?: ReadonlyMap<string, ItemHistory>;
  /** Further rows, which are read only on demand. Undefined deletes one. */
  readonly rows?: ReadonlyMap<string, Uint8Array | undefined>;
}

/** The time tells a key from an earlier or later one with its name. */
export type Tombstone = Pick<AccessKey, "name" | "createdAtMs">;

const historyPrefix = "history/";
const revisionKey = Buffer.from("revision");
/** The access keys by name, and the texts of the documents by `KIND/NAME`. */
const tables = { keys: "access-keys", documents: "access-documents", meta: "access-meta" };

export class KeyStore {
  readonly #disk: Disk;
  readonly #onDamaged: (reason: string, key: Buffer) => void;

  constructor(options: { readonly disk: Disk; readonly log: Log }) {
    this.#disk = options.disk;
    this.#onDamaged = (reason, key) => options.log.error("access.row-damaged", { row: key.toString("latin1"), reason });
  }

  /** Skips damaged rows: the clients that need them are refused from then on, but the cluster keeps running. */
  read(): StoredKeys {
    const meta = this.#table(tables.meta).find(revisionKey, this.#onDamaged);
    const rowsOf = (table: string) => this.#table(table).intact(this.#onDamaged);
    return {
      keys: rowsOf(tables.keys).map(({ value }) => decodeKey(value)),
      documents: rowsOf(tables.documents).map(({ key, value }) => {
        const [kind = "", ...name] = key.toString().split("/");
        return { kind, name: name.join("/"), text: Buffer.from(value).toString() };
      }),
      revision: meta ? new StoredRow("the revision of the access keys", meta).count("revision") : 0,
    };
  }

  /** A damaged row counts as a change that no other site has seen. */
  readHistories(): Map<string, ItemHistory> {
    return new Map(
      this.rowNames(historyPrefix).map((name) => {
        const row = this.#table(tables.meta).find(Buffer.from(name), this.#onDamaged);
        const history = row ? (JSON.parse(Buffer.from(row).toString()) as ItemHistory) : { ids: ["damaged"] };
        return [name.slice(historyPrefix.length), history];
      }),
    );
  }

  rowNames(prefix: string): string[] {
    const range = { start: Buffer.from(prefix), end: Buffer.from(`${prefix}\uffff`) };
    return Array.from(this.#disk.table(tables.meta).range(range), ({ key }) => Buffer.from(key).toString());
  }

  /** @throws QuorumError `corrupt` */
  row(name: string): Uint8Array {
    const row = this.#table(tables.meta).get(Buffer.from(name));
    assert(row !== undefined, "only a listed row is read");
    return row;
  }

  /** A damaged row counts too. */
  hasTombstone(key: Tombstone): boolean {
    return this.#disk.table(tables.meta).get(Buffer.from(tombstoneOf(key))) !== undefined;
  }

  writesFor(change: AccessChange, revision: number): readonly TableWrite[] {
    const { keys = [], document, tombstones = [], histories = [], rows = [] } = change;
    const write = (table: string, key: string, row: Uint8Array | undefined) =>
      this.#table(table).write(Buffer.from(key), row);
    return [
      ...[...keys].map(([name, key]) => write(tables.keys, name, key && AccessKeySecrets.encode(key).finish())),
      ...(document
        ? [write(tables.documents, documentKeyOf(document), document.text ? Buffer.from(document.text) : undefined)]
        : []),
      ...tombstones.map((key) => write(tables.meta, tombstoneOf(key), Uint8Array.of(1))),
      ...[...histories].map(([title, one]) =>
        write(tables.meta, historyPrefix + title, Buffer.from(JSON.stringify(one))),
      ),
      ...[...rows].map(([name, row]) => write(tables.meta, name, row)),
      write(tables.meta, "revision", Buffer.from(JSON.stringify({ revision }))),
    ];
  }

  /** A `SealedTable` adds a checksum to each row; it does not encrypt. */
  #table(name: string): SealedTable {
    return new SealedTable(this.#disk.table(name));
  }
}

/** Earlier releases stored `all` for a rule with a prefix, although such a rule never includes `admin`. */
function decodeKey(row: Uint8Array): AccessKeySecrets {
  const { key, secrets } = AccessKeySecrets.decode(row);
  const spelledOut = (rule: string) => (rule.startsWith("all:") ? storedRules(parseAccessRule(rule)) : [rule]);
  return { key: key && { ...key, rules: key.rules.flatMap(spelledOut) }, secrets };
}

function tombstoneOf({ name, createdAtMs }: Tombstone): string {
  return `deleted/${name}/${createdAtMs}`;
}

export function documentKeyOf({ kind, name }: Omit<AccessDocument, "text">): string {
  return `${kind}/${name}`;
}
