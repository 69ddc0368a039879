/**
 * What a mend has taken from a store, until the store's owner has acted on it. A note is durable before its rows are
 * gone, so that none of them ever looks as if it had not existed.
 *
 * The sealed table is part of the storage format: a random key → JSON, with the bounds of the ranges in Base64.
 */
import { Buffer } from "node:buffer";
import type { Disk, TableWrite } from "@quorumfs/core";
import type { LostRange } from "../salvage/salvaged-table.js";
import { SealedTable } from "../sealed-table.js";

export const mendNotesTable = "quorumfs.mended";

export interface LostRows extends LostRange {
  readonly table: string;
}

export interface MendNote {
  /** For people. */
  readonly damage: string;
  readonly lost: readonly LostRows[];
}

interface StoredNote {
  readonly damage: string;
  readonly lost: readonly { readonly table: string; readonly start: string; readonly end?: string | undefined }[];
}

export function noteWrite(disk: Pick<Disk, "table">, key: Uint8Array, { damage, lost }: MendNote): TableWrite {
  const ranges = lost.map(({ table, start, end }) => ({
    table,
    start: start.toString("base64"),
    end: end?.toString("base64"),
  }));
  const stored: StoredNote = { damage, lost: ranges };
  return new SealedTable(disk.table(mendNotesTable)).write(key, Buffer.from(JSON.stringify(stored)));
}

/** Commit each note's `removal` together with what follows from it. @throws QuorumError `corrupt` */
export function mendNotesIn(disk: Pick<Disk, "table">): readonly (MendNote & { readonly removal: TableWrite })[] {
  const table = new SealedTable(disk.table(mendNotesTable));
  return table.entries().map(({ key, value }) => ({ ...decodeNote(value), removal: table.write(key, undefined) }));
}

export function decodeNote(value: Uint8Array): MendNote {
  const { damage, lost } = JSON.parse(Buffer.from(value).toString()) as StoredNote;
  const keyOf = (text: string) => Buffer.from(text, "base64");
  return {
    damage,
    lost: lost.map(({ table, start, end }) => ({
      table,
      start: keyOf(start),
      end: end === undefined ? undefined : keyOf(end),
    })),
  };
}
