/**
 * Records that have survived damage intact, but that a lost one may have replaced (PROTOCOL.md, "Lost records"). Their
 * files count as lost, so nothing serves them until the operator accepts the loss.
 *
 * The table `unproven` is part of the storage format: "u" and the record's key → the record. Under that key its checksum
 * fails, so no scan after further damage takes it for a row of `records`. Its content stays in `contents`.
 */
import { Buffer } from "node:buffer";
import { compareBallots, type Disk, type TableWrite } from "@quorumfs/core";
import type { SalvagedTable } from "@quorumfs/storage";
import { pagesOf, type RowEntry } from "../store/chunks/row-range.js";
import { rawKey } from "../store/records/record-key.js";
import type { StoredRecord } from "../store/records/record.js";
import { classifyRow } from "./classify.js";

export const unprovenTable = "unproven";

const keyPrefix = Buffer.from("u");
const rowsPerCommit = 1024;

export function unprovenKey(recordKey: Buffer): Buffer {
  return Buffer.concat([keyPrefix, recordKey]);
}

/** The keys of the records. */
export function* keysOfUnproven(disk: Pick<Disk, "table">): Generator<Buffer> {
  for (const page of pagesOf(disk.table(unprovenTable), rowsPerCommit))
    for (const { key } of page) yield key.subarray(keyPrefix.length);
}

/** The records in what is left of the table, under their own keys. */
export function unprovenRecordsOf(table: SalvagedTable): SalvagedTable {
  return {
    lost: [],
    get: (key) => table.get(unprovenKey(Buffer.from(key))),
    *rows(isWanted = () => true) {
      const recordKeyOf = (key: Buffer) => key.subarray(keyPrefix.length);
      for (const row of table.rows((key) => isWanted(recordKeyOf(key)))) yield { ...row, key: recordKeyOf(row.key) };
    },
  };
}

export function unprovenWrite(disk: Pick<Disk, "table">, { key, value }: RowEntry): TableWrite {
  return { table: disk.table(unprovenTable), key: unprovenKey(key), value };
}

/** The unproven record of a file with its content, if both are intact. */
export function unprovenIn(disk: Pick<Disk, "table">, key: Buffer) {
  const stored = disk.table(unprovenTable).get(unprovenKey(key));
  const row = classifyRow(rawKey(key), stored, { contents: disk.table("contents") });
  return row.kind === "intact" ? row : undefined;
}

/**
 * An unproven record goes when its file has a later one, or none. Otherwise later damage would bring it back.
 *
 * @param current what the store now has of the file
 */
export function replacedUnproven(
  disk: Pick<Disk, "table">,
  key: Buffer,
  current?: StoredRecord,
): readonly TableWrite[] {
  const table = disk.table(unprovenTable);
  const stored = table.get(unprovenKey(key));
  if (!stored) return [];
  const row = classifyRow(rawKey(key), stored);
  // One that has been put back stays until the loss is accepted, which still has to look at the file's other versions.
  if (current && row.kind === "intact" && compareBallots(current.accepted, row.record.accepted) <= 0) return [];
  return [{ table, key: unprovenKey(key), value: undefined }];
}

export async function forgetUnproven(disk: Disk): Promise<void> {
  const table = disk.table(unprovenTable);
  for (const page of pagesOf(table, rowsPerCommit))
    await disk.commit(page.map(({ key }) => ({ table, key, value: undefined })));
}
