/**
 * A store that had to open without a part of its journal may lack commits that it has acknowledged, like an old copy.
 * A mark says so until the store's owner has acted on it.
 */
import { Buffer } from "node:buffer";
import type { Disk, TableWrite } from "@quorumfs/core";
import { SealedTable } from "../sealed-table.js";

/** The journal's metadata. It is used as a `SealedTable`, which adds a checksum to each row; it does not encrypt. */
export const journalTable = "quorumfs.journal";
export const lostCommitsKey = Buffer.from("lost-commits");
const withJournal = 2;

export function hasLostCommits(disk: Pick<Disk, "table">): boolean {
  return new SealedTable(disk.table(journalTable)).get(lostCommitsKey) !== undefined;
}

/** Whether the mark was set because a file of the journal was gone. */
export function hasLostJournal(disk: Pick<Disk, "table">): boolean {
  return new SealedTable(disk.table(journalTable)).get(lostCommitsKey)?.[0] === withJournal;
}

/** The write that sets or clears the mark. */
export function lostCommitsWrite(disk: Pick<Disk, "table">, areLost: boolean | "with their journal"): TableWrite {
  const mark = areLost ? Uint8Array.of(areLost === true ? 1 : withJournal) : undefined;
  return new SealedTable(disk.table(journalTable)).write(lostCommitsKey, mark);
}
