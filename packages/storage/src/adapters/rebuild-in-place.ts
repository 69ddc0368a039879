/**
 * Rebuilds a damaged store within its own file, for a volume without room for a second one. It only appends, until the
 * new trees are durable and have passed the check of a start. Then one write of the meta pages switches to them. Either
 * of those is enough, so a crash leaves the old store or the new one.
 */
import { randomBytes } from "node:crypto";
import { closeSync, fdatasyncSync, fstatSync, ftruncateSync, openSync } from "node:fs";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { RowCipher } from "../encryption/row-cipher.js";
import { commitIn, findTreeDamage, metaPages, type PageFile } from "../lmdb/tree-check.js";
import { encryptedWrites } from "../rebuild/encrypted-tree.js";
import { appendCommit } from "../rebuild/lmdb-commit.js";
import type { CommitOptions } from "../rebuild/page-writer.js";
import type { PlacedWrite } from "../rebuild/shared-leaves.js";
import { findCommits } from "../salvage/found-commits.js";
import { highestTxnIn } from "../salvage/page-scan.js";
import { withCheckProgress } from "../salvage/progress.js";
import type { DamagedFile } from "./damaged-store.js";
import { writeAllSync } from "./journal-file.js";
import { pageFile } from "./lmdb-page-file.js";

/**
 * @param writes all that the store is to hold
 * @param beforeSwitch called once the new trees are ready
 */
export function rebuildInPlace(
  { path, pages, encryptedRows }: DamagedFile,
  writes: Iterable<PlacedWrite>,
  keys: DataKeys | undefined,
  beforeSwitch?: () => void,
): void {
  const cipher = keys && new RowCipher({ keys, salt: randomBytes(saltBytes) });
  const rows = encryptedRows && cipher ? encryptedWrites(writes, encryptedRows, cipher) : writes;
  const highestTxn = Math.max(highestTxnIn(pages), ...findCommits(pages).commits.map(({ txn }) => txn));
  const endPage = Math.max(metaPages, pages.pages);
  commitInPlace({ path, pageBytes: pages.pageBytes, highestTxn, endPage }, (options, fileNow) => {
    const metas = appendCommit(rows, options);
    const file = withCheckProgress({ ...fileNow(), readAhead: pages.readAhead }, pages.onProgress);
    const damage = findTreeDamage(file, commitIn(metas));
    if (damage) throw damage;
    beforeSwitch?.();
    return metas;
  });
}

/** @param write appends a commit's pages, and returns its meta pages. If it throws, the store stays as it was */
export function commitInPlace(
  target: Pick<CommitOptions, "highestTxn" | "endPage"> & { readonly path: string; readonly pageBytes: number },
  write: (options: CommitOptions, fileNow: () => PageFile) => Buffer,
): void {
  const { path, pageBytes, highestTxn, endPage } = target;
  const descriptor = openSync(path, "r+");
  const { size } = fstatSync(descriptor);
  const fileNow = () => pageFile(() => descriptor, pageBytes);
  const flush = () => fdatasyncSync(descriptor);
  let position = endPage * pageBytes;
  const append = (bytes: Buffer): void => {
    writeAllSync(descriptor, bytes, position);
    position += bytes.length;
  };
  let mayHaveSwitched = false;
  try {
    const metas = write({ file: fileNow(), highestTxn, endPage, append, flush }, fileNow);
    mayHaveSwitched = true;
    writeAllSync(descriptor, metas, 0);
    flush();
  } catch (error) {
    if (!mayHaveSwitched) ftruncateSync(descriptor, size);
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
