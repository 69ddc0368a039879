/** Finds the rows of an LMDB leaf that fails its checks. `tree-page.ts` describes the layout. */
import { Buffer } from "node:buffer";
import { keysOneBitAway } from "../journal/flipped-bit.js";
import { certainKeyBytes } from "../lmdb/garbled-keys.js";
import type { RowCheck } from "../lmdb/page-cache.js";
import type { PageFile } from "../lmdb/tree-check.js";
import { nodeHeaderBytes, overflowBytes, overflowNodeFlag, pageHeaderBytes } from "../lmdb/tree-page.js";
import { isInRange, keyAfter, type LeafRow, type LostRange, rangeOfKey } from "./salvaged-table.js";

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

export interface LeafVerdict {
  readonly intact: LeafNode[];
  readonly lost: LostRange[];
  /** Rows that a flipped bit has put under another key, by their own key in Latin-1. */
  readonly misplaced: Map<string, Buffer>;
}

/** Judges the {@link listedNodes} of a leaf, which say exactly between which rows one is missing. */
export function judgeNodes(
  nodes: readonly (LeafNode | undefined)[],
  { file, range, check }: { readonly file: PageFile; readonly range: LostRange; readonly check: RowCheck | undefined },
): LeafVerdict {
  const verdict: LeafVerdict = { intact: [], lost: [], misplaced: new Map() };
  const isComplete = nodes.every((node, index) => node && (index === 0 || isAfter(node, nodes[index - 1])));
  const noteIfMisplaced = (row: LeafRow): boolean => {
    const value = row.value();
    const home = keysOneBitAway(row.key).find((key) => check?.(key, value));
    if (home) verdict.misplaced.set(home.toString("latin1"), value);
    return home !== undefined;
  };
  let [start, isGapOpen] = [range.start, false];
  for (const node of nodes) {
    const row = node && rowOfNode(file, node, undefined);
    const isIntact = row && (check?.(row.key, row.value()) ?? true);
    // Without a check, only a sound page vouches for a key that reaches into the next sector.
    const isKeyCertain =
      row &&
      ((isIntact && (isComplete || check)) ||
        row.key.length <= certainKeyBytes(node.start) ||
        (isComplete && node.valueBytes === 0));
    if (row && !isIntact && noteIfMisplaced(row)) continue;
    if (!row || !isKeyCertain || Buffer.compare(row.key, start) < 0) {
      isGapOpen = true;
      continue;
    }
    if (isGapOpen) verdict.lost.push({ start: Buffer.from(start), end: Buffer.from(row.key) });
    if (isIntact) verdict.intact.push(node);
    else verdict.lost.push(rangeOfKey(row.key));
    [start, isGapOpen] = [keyAfter(row.key), false];
  }
  if (isGapOpen) verdict.lost.push({ start: Buffer.from(start), end: range.end });
  return verdict;
}

function isAfter(node: LeafNode, previous: LeafNode | undefined): boolean {
  return previous !== undefined && byKey(previous, node) < 0;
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

export function nodeAt(page: Buffer, start: number, range: LostRange): LeafNode | undefined {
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
  if (typeof value !== "number") return { key, location: { leaf }, value: () => value };
  const end = pageHeaderBytes + valueBytes;
  const pages = Math.ceil(end / file.pageBytes);
  if (value + pages > file.pages) return { key, value: () => Buffer.alloc(0) };
  const read = () => file.read(value, pages).subarray(pageHeaderBytes, end);
  return { key, location: { leaf, value }, overflow: { first: value, count: pages }, value: read };
}

export function byKey(a: { readonly key: Buffer }, b: { readonly key: Buffer }): number {
  return Buffer.compare(a.key, b.key);
}
