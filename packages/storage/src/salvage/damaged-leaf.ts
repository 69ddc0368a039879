/** Finds the rows of an LMDB leaf that fails its checks. `tree-page.ts` describes the layout. */
import { Buffer } from "node:buffer";
import type { PageFile } from "../lmdb/tree-check.js";
import { nodeHeaderBytes, overflowBytes, overflowNodeFlag, pageHeaderBytes } from "../lmdb/tree-page.js";
import { isInRange, type LeafRow, type LostRange } from "./salvaged-table.js";

/** A row as it lies in its page. */
export interface LeafNode {
  readonly start: number;
  readonly end: number;
  readonly key: Buffer;
  readonly valueBytes: number;
  /** The value, or the number of its first overflow page. */
  readonly value: Buffer | number;
}

/**
 * The nodes that the page's header lists, in key order, with undefined for each one that is unreadable.
 *
 * @returns undefined if the header is damaged
 */
export function listedNodes(page: Buffer, range: LostRange): readonly (LeafNode | undefined)[] | undefined {
  const [lower, upper] = [page.readUInt16LE(20), page.readUInt16LE(22)];
  if (lower === 0 || lower % 2 !== 0 || lower > upper || pageHeaderBytes + upper > page.length) return undefined;
  const starts = Array.from({ length: lower / 2 }, (_, index) => {
    return pageHeaderBytes + page.readUInt16LE(pageHeaderBytes + 2 * index);
  });
  const sorted = [...starts].sort((a, b) => a - b);
  if (sorted[0] !== pageHeaderBytes + upper) return undefined;
  const ends = new Map(sorted.map((start, index) => [start, sorted[index + 1] ?? page.length]));
  return starts.map((start) => {
    const node = nodeAt(page, start, range);
    return node?.end === ends.get(start) ? node : undefined;
  });
}

/**
 * The nodes of a page without a header. They fill the page from its end without gaps, so they are found from there
 * backwards. The remains of deleted nodes may follow, and look the same: the last ones returned may be outdated.
 */
export function chainedNodes(page: Buffer, range: LostRange): readonly LeafNode[] {
  const nodes: LeafNode[] = [];
  for (let start = page.length - nodeHeaderBytes, end = page.length; start >= pageHeaderBytes; start -= 2) {
    const node = nodeAt(page, start, range);
    if (node?.end !== end) continue;
    if (nodes.some(({ key }) => key.equals(node.key))) break;
    nodes.push(node);
    end = start;
  }
  return nodes;
}

function nodeAt(page: Buffer, start: number, range: LostRange): LeafNode | undefined {
  if (start + nodeHeaderBytes > page.length) return undefined;
  const [valueBytes, flags] = [page.readUInt32LE(start), page.readUInt16LE(start + 4)];
  const keyEnd = start + nodeHeaderBytes + page.readUInt16LE(start + 6);
  const valueEnd = keyEnd + (flags === overflowNodeFlag ? overflowBytes : valueBytes);
  if (flags > overflowNodeFlag || valueEnd > page.length) return undefined;
  const key = page.subarray(start + nodeHeaderBytes, keyEnd);
  if (key.length === 0 || !isInRange(key, range)) return undefined;
  const value = flags === overflowNodeFlag ? page.readUIntLE(keyEnd, 6) : page.subarray(keyEnd, valueEnd);
  return { start, end: valueEnd + (valueEnd % 2), key, valueBytes, value };
}

/** A value that lies beyond the end of the file is empty. */
export function rowOfNode(file: PageFile, { key, value, valueBytes }: LeafNode, leaf: number | undefined): LeafRow {
  if (typeof value !== "number") return { key, place: { leaf }, value: () => value };
  const end = pageHeaderBytes + valueBytes;
  const pages = Math.ceil(end / file.pageBytes);
  if (value + pages > file.pages) return { key, value: () => Buffer.alloc(0) };
  return { key, place: { leaf, value }, value: () => file.read(value, pages).subarray(pageHeaderBytes, end) };
}

export function byKey(a: { readonly key: Buffer }, b: { readonly key: Buffer }): number {
  return Buffer.compare(a.key, b.key);
}
