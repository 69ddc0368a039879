/** All that is left of one commit of a plain or encrypted store: what its trees lead to, and what a scan finds. */
import type { RowCipher } from "../encryption/row-cipher.js";
import { rowsTable } from "../tree/tree-root.js";
import { encryptedRowsOf, salvageEncrypted } from "./encrypted-salvage.js";
import { type FoundCommit, salvageLmdb } from "./lmdb-salvage.js";
import { unreachedPages } from "./page-scan.js";
import { lostTable, type RowChecks, type SalvagedTable, withRows } from "./salvaged-table.js";
import type { ObservedFile } from "./subtrees.js";
import { findRows, type FoundRows, type SalvagedTables, type Unreached } from "./unreached.js";

export interface SalvagedCommit {
  readonly tables: ReadonlyMap<string, SalvagedTable>;
  /** If not, any table that is not in `tables` is lost. */
  readonly hasListOfTables: boolean;
  /** By table. */
  readonly unproven: ReadonlyMap<string, FoundRows>;
  readonly unreached: Unreached;
  /** Of an encrypted store: the rows of LMDB that hold its tree. */
  readonly encryptedRows: SalvagedTable | undefined;
  readonly damage: readonly string[];
}

export interface SalvageOptions {
  readonly cipher: RowCipher | undefined;
  readonly rowChecks: RowChecks;
  /** The checks of the tables to scan for. */
  readonly distinctChecks: RowChecks;
}

/** @param commit undefined if none is known */
export function salvageCommit(
  file: ObservedFile,
  commit: FoundCommit | undefined,
  { cipher, rowChecks, distinctChecks }: SalvageOptions,
): SalvagedCommit {
  const checks = cipher
    ? { all: {}, distinct: { [rowsTable]: (key: Buffer, row: Buffer) => cipher.decryptIntact(key, row) !== undefined } }
    : { all: rowChecks, distinct: distinctChecks };
  const lmdb: SalvagedTables = commit
    ? salvageLmdb(file, commit, checks)
    : { tables: undefined, damage: [], unreached: unreachedPages(file) };
  const rowsInLmdb = (lmdb.tables ?? lmdb.unlisted)?.get(rowsTable) ?? lostTable;
  const rows = cipher && encryptedRowsOf(rowsInLmdb, lmdb.unreached, cipher);
  const tree = rows && salvageEncrypted(rows, { cipher, rowChecks, distinctChecks, observer: file });
  const { tables: listed, unlisted, unreached } = tree ?? lmdb;
  const tables = new Map(listed ?? unlisted);
  const unproven = new Map<string, FoundRows>();
  for (const [name, check] of Object.entries(distinctChecks)) {
    const table = tables.get(name) ?? (listed ? undefined : lostTable);
    const found = table && findRows(table, unreached.leaves(), check);
    if (!found || found.current.size + found.unproven.size === 0) continue;
    tables.set(name, withRows(table, found.current));
    unproven.set(name, found.unproven);
  }
  const damage = [...lmdb.damage, ...(tree?.damage ?? [])];
  return { tables, hasListOfTables: listed !== undefined, unproven, unreached, encryptedRows: rows?.all, damage };
}
