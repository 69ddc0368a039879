import { Buffer } from "node:buffer";
import { QuorumError } from "@quorumfs/core";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { keyNumberOf, RowCipher } from "../encryption/row-cipher.js";
import { findTreeDamage } from "../lmdb/tree-check.js";
import { rootRow, rowKeyOf } from "../tree/tree-root.js";
import type { DamagedFile } from "./damaged-store.js";

/**
 * With the wrong data keys, a sound store looks destroyed, and a rebuild would empty it. Damage does not hit every row
 * of the newest key while it misses all the pages around them.
 *
 * @throws QuorumError `permission_denied`
 */
export function requireOwnKeys({ path, pages, encryptedRows }: DamagedFile, keys: DataKeys): void {
  const root = encryptedRows?.get(rowKeyOf(rootRow));
  if (!encryptedRows || !root) return;
  const cipher = new RowCipher({ keys, salt: Buffer.alloc(saltBytes) });
  let unreadableRows = 0;
  for (const { key, value } of encryptedRows.rows()) {
    if (keyNumberOf(value) !== keyNumberOf(root)) continue;
    if (cipher.decryptIntact(key, value)) return;
    unreadableRows += 1;
  }
  // In a single row, the number of the key may be what is damaged.
  if (unreadableRows === 1 || findTreeDamage(pages)) return;
  const message =
    `the data keys do not fit ${path}: they are another node's, or from before a change of the key. ` +
    "Restore the current data-keys.json and its copy. Use an empty data directory only if other DataNodes have the files";
  throw new QuorumError({ code: "permission_denied", message });
}

/** Whether the keys open a row of the newest key, or any row if damage hides which key that is. */
export function areKeysProven({ encryptedRows }: DamagedFile, keys: DataKeys): boolean {
  const root = encryptedRows?.get(rowKeyOf(rootRow));
  const newest = root ? keyNumberOf(root) : 0;
  const cipher = new RowCipher({ keys, salt: Buffer.alloc(saltBytes) });
  let [opensAny, rowsOfNewest] = [false, 0];
  for (const { key, value } of encryptedRows?.rows() ?? []) {
    const isNewest = newest > 0 && keyNumberOf(value) === newest;
    if (isNewest) rowsOfNewest += 1;
    if ((opensAny && !isNewest) || !cipher.decryptIntact(key, value)) continue;
    if (isNewest) return true;
    opensAny = true;
  }
  // In a single row, the number of the key may be what is damaged.
  return opensAny && rowsOfNewest <= 1;
}
