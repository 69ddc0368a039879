/**
 * A bad sector that begins inside a key and ends inside its value leaves a well-formed page, with the row under another
 * key. The true key would read as absent. So a row whose key reaches into the next sector must pass its check, unless a
 * single bit explains the failure, which lookups and replicas deal with.
 */
import { Buffer } from "node:buffer";
import type { RowCheck } from "./page-cache.js";
import { nodeHeaderBytes, TreeDamage, type TreePage } from "./tree-page.js";

/** The unit in which a disk loses data. */
export const sectorBytes = 512;

/**
 * How many bytes of a key lie in the same sector as its node's lengths. If those are right, that sector is good, and so
 * are these bytes, whatever has happened to the value.
 */
export function certainKeyBytes(nodeStart: number): number {
  const keyStart = nodeStart + nodeHeaderBytes;
  return Math.ceil(keyStart / sectorBytes) * sectorBytes - keyStart;
}

/** @throws TreeDamage */
export function checkKeysAcrossSectors(leaf: TreePage, check: RowCheck): void {
  for (let index = 0; index < leaf.count; index += 1) {
    if (leaf.keyLength(index) <= certainKeyBytes(leaf.offset(index))) continue;
    const [key, value] = [leaf.key(index), leaf.value(index)];
    // A short row ends within the sector, whose damage then shows in the next node. An empty one was written so.
    if (value.kind !== "inline" || value.bytes.length === 0 || check(key, value.bytes)) continue;
    if (!passesWithOneBitFlipped(key, value.bytes, check)) throw new TreeDamage("a row whose key may be garbled");
  }
}

function passesWithOneBitFlipped(key: Buffer, value: Buffer, check: RowCheck): boolean {
  const row = Buffer.concat([key, value]);
  const [rowKey, rowValue] = [row.subarray(0, key.length), row.subarray(key.length)];
  for (const [at, byte] of row.entries()) {
    for (let bit = 0; bit < 8; bit += 1) {
      row[at] = byte ^ (1 << bit);
      if (check(rowKey, rowValue)) return true;
    }
    row[at] = byte;
  }
  return false;
}
