import { writtenPerGainedMax } from "../shrink/loose-leaves.js";
import { entryBytes, type Leaf, nodeBytes } from "./tree-node.js";
import { nodeBytesMax } from "./tree-update.js";

/** A node of up to this size takes one page of LMDB instead of two. */
const onePageBytesMax = 4000;

/** The entries of adjacent leaves in as few as possible. @returns undefined if that gains too little */
export function packedLeaves(leaves: readonly Leaf[]): readonly Leaf[] | undefined {
  const all: Leaf = {
    kind: "leaf",
    keys: leaves.flatMap(({ keys }) => keys),
    values: leaves.flatMap(({ values }) => values),
  };
  const starts: number[] = [];
  for (let [index, room] = [0, 0]; index < all.keys.length; index += 1) {
    if (entryBytes(all, index) > room) {
      starts.push(index);
      room = nodeBytesMax - nodeBytes({ kind: "leaf", keys: [], values: [] });
    }
    room -= entryBytes(all, index);
  }
  const packed = starts.map((start, index): Leaf => {
    const end = starts[index + 1];
    return { kind: "leaf", keys: all.keys.slice(start, end), values: all.values.slice(start, end) };
  });
  const gained = pagesOf(leaves) - pagesOf(packed);
  return gained > 0 && gained * writtenPerGainedMax >= pagesOf(leaves) ? packed : undefined;
}

function pagesOf(leaves: readonly Leaf[]): number {
  return leaves.reduce((sum, leaf) => sum + (nodeBytes(leaf) > onePageBytesMax ? 2 : 1), 0);
}
