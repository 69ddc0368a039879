/** Finds leaves of LMDB whose rows would fit into fewer. LMDB itself merges only those that are three quarters empty. */
import { Buffer } from "node:buffer";
import { nodeHeaderBytes, overflowBytes, pageHeaderBytes, type TreePage } from "../lmdb/tree-page.js";
import { keyAfter } from "../salvage/salvaged-table.js";

/** Limits of one step, which takes a few milliseconds. The pages include those of large values. */
export const packedRowsMax = 1024;
const pagesMax = 256;

/** Packing must gain one page for every so many that it writes again. */
export const writtenPerGainedMax = 10;

/** The leaves at both ends of a step may not get full. */
const edgeLeaves = 2;

/** Of a page: two such rows fit into a leaf, and three do not. */
const placeholderShare = 0.45;

export interface PackingStep {
  /** The key after the last row. */
  readonly end: Buffer;
  /**
   * Undefined if packing would gain too little. LMDB never fills a leaf that it splits. But once the rows are removed,
   * writing these in order makes one leaf for each, which the rows then fill as they replace them.
   */
  readonly placeholders: readonly { readonly key: Buffer; readonly value: Buffer }[] | undefined;
}

/** @param leaves a table's leaves from some key on. @returns undefined if there are none */
export function nextPackingStep(leaves: Iterable<TreePage>): PackingStep | undefined {
  const placeholders: { key: Buffer; value: Buffer }[] = [];
  let [rows, pages, leafCount, room] = [0, 0, 0, 0];
  let end: Buffer | undefined;
  for (const leaf of leaves) {
    for (let index = 0; index < leaf.count; index += 1) {
      const value = leaf.value(index);
      if (value.kind === "overflow") pages += value.pages;
      const nodeBytes =
        nodeHeaderBytes + leaf.keyLength(index) + (value.kind === "inline" ? value.bytes.length : overflowBytes);
      // With its padding and its offset.
      const bytes = nodeBytes + (nodeBytes % 2) + 2;
      if (bytes > room) {
        const key = Buffer.from(leaf.key(index));
        room = leaf.byteLength - pageHeaderBytes;
        placeholders.push({ key, value: Buffer.alloc(Math.max(0, Math.floor(room * placeholderShare) - key.length)) });
      }
      room -= bytes;
    }
    [rows, pages, leafCount, end] = [rows + leaf.count, pages + 1, leafCount + 1, keyAfter(leaf.key(leaf.count - 1))];
    if (rows >= packedRowsMax || pages >= pagesMax) break;
  }
  const isLoose = (leafCount - placeholders.length - edgeLeaves) * writtenPerGainedMax >= pages;
  return end && { end, placeholders: isLoose ? placeholders : undefined };
}
