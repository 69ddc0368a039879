/**
 * Writes a commit in which one leaf is replaced, with new pages for it and for the branches above it.
 *
 * Only pages that show their own number become free. The others, and the values that the leaf loses, stay untouched
 * until the store is copied: damage may have bent the way to them, and salvage may still want them.
 *
 * A bad sector can become readable again, and a page that is neither free nor reached would then pass for current. So a
 * page that could name outdated rows is _disowned_: its table stops counting it. The store's pages then no longer add
 * up, and a rebuild takes nothing that it finds outside of the trees as proven (`lmdb-salvage.ts`).
 */
import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import { type Commit, freePagesOf, metaPages, newestCommit, type PageFile } from "../lmdb/tree-check.js";
import { mendedMark, nodeHeaderBytes, numberAt, treeAt, treeBytes, TreeDamage, TreePage } from "../lmdb/tree-page.js";
import { type CommitOptions, PageWriter } from "../rebuild/page-writer.js";
import { rowsTable } from "../tree/tree-root.js";
import type { Child } from "../tree/tree-update.js";
import type { BadLeaf } from "./bad-leaf.js";

const offsets = { depth: 6, branchPages: 8, leafPages: 16, overflowPages: 24, entries: 32, root: 40 } as const;

/** @throws TreeDamage if the tree would have to be balanced again without the leaf */
export function requireReplaceable({ rows, branches: [parent] }: BadLeaf): void {
  if (rows.length === 0 && (parent?.page.count ?? 0) <= 2) throw new TreeDamage("a leaf that its branch cannot spare");
}

/** @returns both meta pages. Until they are written, the file holds the same store as before. @throws TreeDamage */
export function appendLeafCommit(table: string, bad: BadLeaf, options: CommitOptions): Buffer {
  const commit = newestCommit(options.file);
  const headers = headersOf(options.file, commit);
  const header = headers.get(table);
  const oldRoot = (bad.branches.at(-1)?.expected ?? bad.leaf).page;
  assert(header !== undefined && treeAt(header, 0).root === oldRoot, "the table is as it was when its leaf was found");
  const add = (offset: number, count: number) =>
    header.writeBigUInt64LE(BigInt(numberAt(header, offset) + count), offset);
  // They include the pages of the list itself.
  const { pages: free } = freePagesOf(options.file, commit);
  free.add(commit.main.root);

  const writer = new PageWriter(options);
  const rows = bad.rows.map((row) => writer.fittedToLeaf(row));
  // A value that moves leaves its pages behind. Only an encrypted one names its own key, and so has to be disowned.
  for (const { value } of table === rowsTable ? [] : rows)
    if ("page" in value && value.page >= options.endPage) add(offsets.overflowPages, value.pages);
  let level = writer.leaves(rows);
  const { rowCount } = bad;
  if (rowCount !== undefined) free.add(bad.leaf.page);
  add(offsets.leafPages, level.length - 1);
  if (rowCount !== undefined) add(offsets.entries, rows.length - rowCount);
  if (bad.lost.length > 0) header.writeUInt32LE(mendedMark);

  for (const { expected, page, index } of bad.branches) {
    level = writer.branches(withChildReplaced(page, index, level));
    add(offsets.branchPages, level.length - 1);
    free.add(expected.page);
  }
  while (level.length > 1) {
    level = writer.branches(level);
    add(offsets.branchPages, level.length);
    header.writeUInt16LE(header.readUInt16LE(offsets.depth) + 1, offsets.depth);
  }
  assert(level[0] !== undefined, "the table keeps a leaf");
  header.writeBigUInt64LE(BigInt(level[0].id), offsets.root);
  return writer.commit(headers, free.from(metaPages));
}

function withChildReplaced(branch: TreePage, replaced: number, nodes: readonly Child[]): readonly Child[] {
  return Array.from({ length: branch.count }, (_, index) => {
    const key = branch.key(index).toString("latin1");
    if (index !== replaced) return { key, id: branch.child(index) };
    return nodes.map((node, position) => (position === 0 ? { key, id: node.id } : node));
  }).flat();
}

/** The header of each table's tree, as it is stored. */
function headersOf(file: PageFile, { main, txn }: Commit): Map<string, Buffer> {
  const bytes = file.read(main.root, 1);
  const list = new TreePage(bytes, { page: main.root, isLeaf: true, txn });
  const headers = new Map<string, Buffer>();
  for (let index = 0; index < list.count; index += 1) {
    const start = list.offset(index) + nodeHeaderBytes + list.keyLength(index);
    headers.set(
      list.key(index).subarray(0, -1).toString("latin1"),
      Buffer.from(bytes.subarray(start, start + treeBytes)),
    );
  }
  return headers;
}
