/**
 * Brings a DataNode's store to today's format when it is opened.
 *
 * Each migration looks at the rows themselves, and is one commit. So a start that is killed leaves the rest to the next
 * one, and a migration runs again if 0.7.0 has had the store meanwhile. What they write, 0.7.0 can read.
 */
import { Buffer } from "node:buffer";
import { type ContentLinks, type Disk, QuorumError, type TableWrite } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { linksTable } from "../store/chunks/chunk-index.js";
import { prefixRange, wholeTable } from "../store/chunks/row-range.js";
import { bucketBytes, pathOfKey, wholeRange } from "../store/records/record-key.js";

const storeFormat = 5;
/** The same, but chunk files may be linked, which 0.8.0 would take for lost. A store has it only while they may be. */
const linkedFormat = 6;
/** In the table `holdings`, because the first releases check no number, but do refuse a row there that they cannot read. */
const formatKey = Buffer.from("format");
/** Marks a mend of 0.6.0 or 0.7.0. The row's next byte is the format from before. */
const mendingFormat = 255;

/** @returns no writes if the store does not need it. It must find that out quickly, since every start asks */
type Migration = (disk: Disk, files: { readonly hasLinks: boolean }) => readonly TableWrite[];

const migrations: readonly Migration[] = [noteDamageByStoredKey, removeMendGuards, forgetLinks, setFormat];

/** Call it before anything is written. @throws QuorumError `precondition_failed` if a later release has written the store */
export function checkStoreFormat(disk: Disk): void {
  const [first = 0, before = 0] = holdingsOn(disk).get(formatKey) ?? [];
  const format = first === mendingFormat ? before : first;
  if (format <= linkedFormat) return;
  const message = `this DataNode's store has format ${format}, and this release knows only ${linkedFormat}; start a newer release`;
  throw new QuorumError({ code: "precondition_failed", message });
}

export async function migrateStore(disk: Disk, files: { readonly hasLinks: boolean }): Promise<void> {
  for (const migration of migrations) {
    const writes = migration(disk, files);
    if (writes.length > 0) await disk.commit(writes);
  }
}

/** @returns a function to call before each link. The first call raises the format, and then lets the files have links */
export function linkPermit(disk: Disk, links: ContentLinks): () => Promise<void> {
  let allowing: Promise<void> | undefined;
  const allow = async (): Promise<void> => {
    if (links.exist) return;
    await disk.commit(setFormat(disk, { hasLinks: true }));
    await links.allow();
  };
  return () =>
    (allowing ??= allow().catch((error: unknown) => {
      allowing = undefined;
      throw error;
    }));
}

/** The files' own mark is an empty directory, which some tools leave out of a copy. */
export async function restoreLinksMark(disk: Disk, links: ContentLinks | undefined): Promise<void> {
  if (holdingsOn(disk).get(formatKey)?.[0] === linkedFormat) await links?.allow();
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

/** The linked chunks have been given their own bytes. */
function forgetLinks(disk: Disk, { hasLinks }: { readonly hasLinks: boolean }): readonly TableWrite[] {
  const table = disk.table(linksTable);
  return hasLinks
    ? []
    : Array.from(table.range(wholeTable), ({ key }) => ({ table, key: Buffer.from(key), value: undefined }));
}

/** Up to 0.7.0, a store got a number only when a feature needed it. A new or rebuilt store may have none either. */
function setFormat(disk: Disk, { hasLinks }: { readonly hasLinks: boolean }): readonly TableWrite[] {
  const [holdings, format] = [holdingsOn(disk), hasLinks ? linkedFormat : storeFormat];
  return holdings.get(formatKey)?.[0] === format ? [] : [holdings.write(formatKey, Uint8Array.of(format))];
}

function holdingsOn(disk: Disk): SealedTable {
  return new SealedTable(disk.table("holdings"));
}
