/** The head of LMDB's two meta pages, from mdb.c of lmdb-js: a page header of 24 bytes, then the page's own fields. */
import { Buffer } from "node:buffer";
import { metaOffsets, metaPages } from "./tree-check.js";
import { pageHeaderBytes, treeFlags } from "./tree-page.js";

const offsets = { kind: 18, magic: 24, version: 28, mapBytes: 40, pageBytes: 48, freeTreeFlags: 52 } as const;
const metaPage = 0x08;
const magic = 0xbeefc0de;
const version = 2;

export const metaHeadBytes = 64;

export function pageBytesIn(head: Buffer): number {
  return head.readUInt32LE(offsets.pageBytes);
}

export function isMetaPage(head: Buffer, pageBytes: number): boolean {
  return (
    head.readUInt16LE(offsets.kind) === metaPage &&
    head.readUInt32LE(offsets.magic) === magic &&
    head.readUInt32LE(offsets.version) === version &&
    pageBytesIn(head) === pageBytes &&
    head.readUInt16LE(offsets.freeTreeFlags) === treeFlags.numbers
  );
}

/** `main` and `free` are the headers of those trees. Transactions take the two pages in turn. */
export function newMetaPage(commit: {
  readonly pageBytes: number;
  readonly txn: number;
  readonly lastPage: number;
  readonly main: Buffer;
  readonly free: Buffer;
}): Buffer {
  const { pageBytes, txn, lastPage, main, free } = commit;
  const page = Buffer.alloc(pageBytes);
  const fields = page.subarray(pageHeaderBytes);
  free.copy(fields, metaOffsets.freeTree);
  main.copy(fields, metaOffsets.mainTree);
  fields.writeBigUInt64LE(BigInt(lastPage), metaOffsets.lastPage);
  fields.writeBigUInt64LE(BigInt(txn), metaOffsets.txn);
  page.writeUInt8(txn % metaPages);
  page.writeUInt16LE(metaPage, offsets.kind);
  page.writeUInt32LE(magic, offsets.magic);
  page.writeUInt32LE(version, offsets.version);
  page.writeBigUInt64LE(BigInt((lastPage + 1) * pageBytes), offsets.mapBytes);
  page.writeUInt32LE(pageBytes, offsets.pageBytes);
  page.writeUInt16LE(treeFlags.numbers, offsets.freeTreeFlags);
  return page;
}
