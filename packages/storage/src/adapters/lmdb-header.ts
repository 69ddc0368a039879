import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { QuorumError } from "@quorumfs/core";
import { treeFlags } from "../lmdb/tree-page.js";

// Offsets from mdb.c of lmdb-js: a 24-byte page header that includes the page kind, then the meta page's fields.
const offsets = { kind: 18, magic: 24, version: 28, pageBytes: 48, freeTreeFlags: 52 } as const;
const metaPage = 0x08;
const magic = 0xbeefc0de;
const version = 2;
const pageBytesMin = 256;
const pageBytesMax = 64 * 1024;
const headBytes = 64;

/**
 * Checks that a file has a valid LMDB header, because lmdb-js crashes the process otherwise. A missing or empty file
 * passes.
 *
 * @throws QuorumError `corrupt`
 */
export function checkLmdbHeader(path: string): void {
  const file = openIfExists(path);
  if (file === undefined) return;
  try {
    const { size } = fstatSync(file);
    if (size === 0) return;
    const first = readHead(file, 0);
    const pageBytes = first.readUInt32LE(offsets.pageBytes);
    const isPlausible = pageBytes >= pageBytesMin && pageBytes <= pageBytesMax && size >= 2 * pageBytes;
    if (isPlausible && [first, readHead(file, pageBytes)].every((head) => isMetaPage(head, pageBytes))) return;
  } finally {
    closeSync(file);
  }
  throw new QuorumError({
    code: "corrupt",
    message: `${path} is not a store, or its header is damaged; move it away and let the node join as a new one`,
  });
}

function isMetaPage(head: Buffer, pageBytes: number): boolean {
  return (
    head.readUInt16LE(offsets.kind) === metaPage &&
    head.readUInt32LE(offsets.magic) === magic &&
    head.readUInt32LE(offsets.version) === version &&
    head.readUInt32LE(offsets.pageBytes) === pageBytes &&
    head.readUInt16LE(offsets.freeTreeFlags) === treeFlags.numbers
  );
}

function readHead(file: number, position: number): Buffer {
  const head = Buffer.alloc(headBytes);
  readSync(file, head, 0, headBytes, position);
  return head;
}

function openIfExists(path: string): number | undefined {
  try {
    return openSync(path, "r");
  } catch (error) {
    if (typeof error === "object" && error !== null && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}
