/** The head of LMDB's two meta pages, from mdb.c of lmdb-js: a page header of 24 bytes, then the page's own fields. */
import type { Buffer } from "node:buffer";
import { treeFlags } from "./tree-page.js";

const offsets = { kind: 18, magic: 24, version: 28, pageBytes: 48, freeTreeFlags: 52 } as const;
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
