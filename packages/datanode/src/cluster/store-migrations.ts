/**
 * Brings a DataNode's store to today's format when it is opened.
 *
 * Each migration looks at the rows themselves, and is one commit. So a start that is killed leaves the rest to the next
 * one.
 */
import { Buffer } from "node:buffer";
import { type Disk, QuorumError, type TableWrite } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { prefixRange } from "../store/chunks/row-range.js";
import { bucketBytes, pathOfKey, wholeRange } from "../store/records/record-key.js";

/** Chunk files may be linked, which the releases that know only format 5 would take for lost. */
const storeFormat = 6;
/** In the table `holdings`, because the first releases check no number, but do refuse a row there that they cannot read. */
const formatKey = Buffer.from("format");
/** Marks a mend of 0.6.0 or 0.7.0. The row's next byte is the format from before. */
const mendingFormat = 255;

/** @returns no writes if the store does not need it. It must find that out quickly, since every start asks */
type Migration = (disk: Disk) => readonly TableWrite[];

const migrations: readonly Migration[] = [noteDamageByStoredKey, removeMendGuards, setFormat];

/** Call it before anything is written. @throws QuorumError `precondition_failed` if a later release has written the store */
export function checkStoreFormat(disk: Disk): void {
  const [first = 0, before = 0] = holdingsOn(disk).get(formatKey) ?? [];
  const format = first === mendingFormat ? before : first;
  if (format <= storeFormat) return;
  const message = `this DataNode's store has format ${format}, and this release knows only ${storeFormat}; start a newer release`;
  throw new QuorumError({ code: "precondition_failed", message });
}

export async function migrateStore(disk: Disk): Promise<void> {
  for (const migration of migrations) {
    const writes = migration(disk);
    if (writes.length > 0) await disk.commit(writes);
  }
}

export function isFormatKey(key: Uint8Array): boolean {
  return formatKey.equals(key);
}

/** The damage ledger of 0.4.0 has a key that is not UTF-8 as it decodes, which does not lead back to its record. */
function noteDamageByStoredKey(disk: Disk): readonly TableWrite[] {
  const [table, records, kind] = [disk.table("damaged"), disk.table("records"), Buffer.from("r")];
  const decodedKeys = new Set<string>();
  for (const { key: row } of table.range(prefixRange(kind))) {
    const key = Buffer.from(row.subarray(kind.length));
    if (key.includes("\ufffd", bucketBytes) && !records.get(key)) decodedKeys.add(key.toString("latin1"));
  }
  if (decodedKeys.size === 0) return [];
  // A damaged key may be out of order, so only a scan finds it.
  const writes: TableWrite[] = [];
  for (const row of records.range(wholeRange)) {
    const key = Buffer.from(row.key);
    const decoded = Buffer.concat([key.subarray(0, bucketBytes), Buffer.from(pathOfKey(key))]);
    if (decoded.equals(key) || !decodedKeys.has(decoded.toString("latin1"))) continue;
    writes.push({ table, key: Buffer.concat([kind, decoded]), value: undefined });
    writes.push({ table, key: Buffer.concat([kind, key]), value: new Uint8Array() });
  }
  return writes;
}

/** 0.6.0 and 0.7.0 have these rows from a mend until the next start. */
function removeMendGuards(disk: Disk): readonly TableWrite[] {
  const table = disk.table("holdings");
  const guards = table.range(prefixRange(Buffer.from("mending")));
  return Array.from(guards, ({ key }) => ({ table, key: Buffer.from(key), value: undefined }));
}

/** Up to 0.7.0, a store got a number only when a feature needed it. A new or rebuilt store may have none either. */
function setFormat(disk: Disk): readonly TableWrite[] {
  const holdings = holdingsOn(disk);
  return holdings.get(formatKey)?.[0] === storeFormat ? [] : [holdings.write(formatKey, Uint8Array.of(storeFormat))];
}

function holdingsOn(disk: Disk): SealedTable {
  return new SealedTable(disk.table("holdings"));
}
