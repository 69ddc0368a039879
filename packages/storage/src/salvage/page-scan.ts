/** Reads an LMDB file page by page, without any root. A page that is not part of a value begins with its own number. */
import type { Buffer } from "node:buffer";
import type { PageSet } from "../lmdb/page-set.js";
import { metaPages, unlessDamaged } from "../lmdb/tree-check.js";
import { pageFlags, pageHeaderBytes } from "../lmdb/tree-page.js";
import { listedNodes, rowOfNode } from "./damaged-leaf.js";
import { allKeys } from "./salvaged-table.js";
import type { ObservedFile } from "./subtrees.js";
import { type Age, type Unreached, type UnreachedLeaf, valueReaders } from "./unreached.js";

/** Beyond centuries of commits, so a higher number is garbage. */
const txnMax = 2n ** 40n;

/** Far above any real value. It keeps a garbled header from exhausting the memory. */
const valueBytesMax = 64 * 2 ** 20;

/** What is known of the commit that is being read. `reached` holds 1 at the numbers of its pages. */
interface KnownPages {
  readonly txn: number;
  readonly lastPage: number;
  readonly free: PageSet | undefined;
  readonly reached: PageSet;
}

export function highestTxnIn(file: ObservedFile): number {
  let highest = 0;
  for (const { txn } of headersIn(file)) highest = Math.max(highest, txn);
  return highest;
}

/** Whether a commit after `txn` has written this page. */
export function isLaterPage(
  file: ObservedFile,
  { page, txn }: { readonly page: number; readonly txn: number },
): boolean {
  const header = headerOf(file.read(page, 1), page);
  return header !== undefined && header.txn > txn;
}

export function unreachedPages(file: ObservedFile, known?: KnownPages): Unreached {
  const leafAt = (number: number, { txn, isCurrent }: Age): UnreachedLeaf => ({
    txn,
    isCurrent,
    rows() {
      const nodes = unlessDamaged(() => listedNodes(file.read(number, 1), allKeys)) ?? [];
      return nodes.flatMap((node) => (node ? [rowOfNode(file, node, number)] : []));
    },
  });
  return {
    *leaves() {
      for (const page of headersIn(file, known)) if (page.flags === pageFlags.leaf) yield leafAt(page.number, page);
    },
    *values() {
      const readerOf = valueReaders();
      for (const { number, flags, pages, ...age } of headersIn(file, known)) {
        if (flags === pageFlags.overflow)
          yield { ...age, at: number, read: () => file.read(number, pages).subarray(pageHeaderBytes) };
        if (flags !== pageFlags.leaf) continue;
        const leaf = leafAt(number, age);
        for (const [index, { location }] of leaf.rows().entries())
          if (location?.value === undefined) yield { ...age, at: undefined, read: readerOf(leaf, index) };
      }
    },
  };
}

/**
 * Leaves out the pages that are known to be reached or outdated. Those of later commits stay: in a copy that was made
 * while the store was in use, they hold the rows whose earlier pages were overwritten.
 */
function* headersIn(file: ObservedFile, known?: KnownPages) {
  for (let number = metaPages; number < file.pages; number += 1) {
    if (known?.reached.has(number)) continue;
    file.onProgress({ step: "searching pages", done: number, total: file.pages });
    const header = headerOf(file.read(number, 1), number);
    if (!header) continue;
    const isCurrent = known?.free !== undefined && header.txn <= known.txn;
    if (isCurrent && (number > known.lastPage || known.free.has(number))) continue;
    yield { ...header, number, isCurrent };
    // A value may look like a page. But the pages of an outdated one may have been used again.
    if (isCurrent) number += header.pages - 1;
  }
}

function headerOf(page: Buffer, number: number) {
  const [txn, flags] = [page.readBigUInt64LE(8), page.readUInt16LE(18)];
  const pages = flags === pageFlags.overflow ? page.readUInt32LE(20) : 1;
  const isPlausible = txn < txnMax && pages > 0 && pages * page.length <= valueBytesMax;
  return isPlausible && page.readBigUInt64LE(0) === BigInt(number) ? { txn: Number(txn), flags, pages } : undefined;
}
