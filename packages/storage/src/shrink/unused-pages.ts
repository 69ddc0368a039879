/** Walks LMDB's list of free pages a part at a time, while other commits change it. */
import type { PageRun } from "../lmdb/page-set.js";
import {
  type Commit,
  freePagesOf,
  freeRunsIn,
  metaPages,
  newestCommit,
  type PageFile,
  tablesOf,
} from "../lmdb/tree-check.js";
import { numberAt, TreeDamage, TreePage } from "../lmdb/tree-page.js";

/** A place in the list, whose rows have the transaction that freed their pages as their key. */
export interface FreePosition {
  readonly txn: number;
  readonly run: number;
}

/** The list has no checksum, and a wrong length in it would cost pages that are in use. @throws TreeDamage */
export function checkFreeList(file: PageFile): void {
  const commit = newestCommit(file);
  const inTrees = [commit.main, ...tablesOf(file, commit).values()].reduce((sum, { pages }) => sum + pages, metaPages);
  if (inTrees + freePagesOf(file, commit).count > commit.lastPage + 1)
    throw new TreeDamage("more pages are listed as free than the tables leave");
}

/**
 * Pages that neither of the last two commits uses; after damage, the earlier one may have to stand in. They are free
 * until the next write. A write between two calls can make the walk miss some.
 *
 * @returns `next` is undefined at the end of the list
 * @throws TreeDamage
 */
export function unusedRuns(
  file: PageFile,
  from: FreePosition,
  runsMax: number,
): { readonly runs: readonly PageRun[]; readonly next: FreePosition | undefined } {
  const commit = newestCommit(file);
  const runs: PageRun[] = [];
  for (const row of rowsFrom(file, commit, from.txn)) {
    if (row.txn >= commit.txn) break;
    const start = row.txn === from.txn ? from.run : 0;
    const taken = row.runs.slice(start, start + runsMax - runs.length);
    if (taken.some(({ first, count }) => first < metaPages || first + count > commit.lastPage + 1))
      throw new TreeDamage("a free page beyond the file");
    if (runs.push(...taken) === runsMax) return { runs, next: { txn: row.txn, run: start + taken.length } };
  }
  return { runs, next: undefined };
}

function rowsFrom(file: PageFile, { free, txn }: Commit, firstTxn: number) {
  function* visit(
    number: number,
    level: number,
  ): Generator<{ readonly txn: number; readonly runs: readonly PageRun[] }> {
    const page = new TreePage(file.read(number, 1), { page: number, isLeaf: level === 1, txn });
    const txnAt = (index: number) => (index < page.count ? numberAt(page.key(index), 0) : Infinity);
    for (let index = 0; index < page.count; index += 1) {
      if (level > 1 && txnAt(index + 1) > firstTxn) yield* visit(page.child(index), level - 1);
      if (level === 1 && txnAt(index) >= firstTxn) yield { txn: txnAt(index), runs: freeRunsIn(file, page, index) };
    }
  }
  return free.depth === 0 ? [] : visit(free.root, free.depth);
}
