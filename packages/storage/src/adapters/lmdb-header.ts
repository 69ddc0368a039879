import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { corrupt } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import { isMetaPage, metaHeadBytes, pageBytesIn } from "../lmdb/meta-page.js";

const pageBytesMin = 256;
const pageBytesMax = 64 * 1024;

/**
 * Checks that a file has a valid LMDB header, before anything relies on its page size. A missing or empty file passes.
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
    const pageBytes = pageBytesIn(first);
    const isPlausible = pageBytes >= pageBytesMin && pageBytes <= pageBytesMax && size >= 2 * pageBytes;
    if (isPlausible && [first, readHead(file, pageBytes)].every((head) => isMetaPage(head, pageBytes))) return;
  } finally {
    closeSync(file);
  }
  throw corrupt(`${path} is not a store, or its header is damaged`);
}

function readHead(file: number, position: number): Buffer {
  const head = Buffer.alloc(metaHeadBytes);
  readSync(file, head, 0, metaHeadBytes, position);
  return head;
}

export function openIfExists(path: string): number | undefined {
  try {
    return openSync(path, "r");
  } catch (error) {
    return ignoreMissing(error);
  }
}
