/** Finds the commits that a damaged LMDB file still describes. */
import { isMetaPage } from "../lmdb/meta-page.js";
import { commitIn, metaPages, type PageFile, unlessDamaged } from "../lmdb/tree-check.js";
import { numberAt, TreePage } from "../lmdb/tree-page.js";
import type { FoundCommit } from "./lmdb-salvage.js";

/** @returns at most two, the newer first. `hasNewest` is false if there may have been a later one. */
export function findCommits(file: PageFile): { readonly commits: readonly FoundCommit[]; readonly hasNewest: boolean } {
  const intact = Array.from({ length: Math.min(metaPages, file.pages) }, (_, page) => file.read(page, 1))
    .filter((page) => isMetaPage(page, file.pageBytes))
    .flatMap((page) => unlessDamaged(() => commitIn(page)) ?? []);
  const commits = intact.length > 0 ? intact : commitsWithoutMetaPages(file);
  return { commits: commits.sort((a, b) => b.txn - a.txn).slice(0, 2), hasNewest: intact.length === metaPages };
}

/** Each commit writes the list of tables, which fits into one leaf. */
function commitsWithoutMetaPages(file: PageFile): FoundCommit[] {
  const commits: FoundCommit[] = [];
  for (let number = metaPages; number < file.pages; number += 1) {
    const bytes = file.read(number, 1);
    if (unlessDamaged(() => numberAt(bytes, 0)) !== number) continue;
    unlessDamaged(() => {
      const page = new TreePage(bytes, { page: number, isLeaf: true, txn: Infinity });
      if (page.value(0).kind !== "tree") return;
      const main = { depth: 1, pages: 1, entries: page.count, root: number };
      commits.push({ txn: page.txn, lastPage: file.pages - 1, main, free: undefined });
    });
  }
  return commits;
}
