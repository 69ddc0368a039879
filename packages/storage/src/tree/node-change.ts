import type { Buffer } from "node:buffer";
import { entryBytes, type Leaf, nodeBytes, type ExternalValue, type TreeNode } from "./tree-node.js";

export interface TreeChange {
  readonly key: string;
  /** The new value, or undefined to remove the key. */
  readonly value: Uint8Array | undefined;
}

/** Callbacks that store values too large for a leaf, and that count keys. */
export interface LeafChanges {
  /** Releases a value that is no longer needed. */
  readonly releaseValue: (value: Buffer | ExternalValue) => void;
  readonly storeValue: (value: Uint8Array) => Buffer | ExternalValue;
  /** Called when a key is added (1) or removed (-1). */
  readonly onCount: (key: string, difference: 1 | -1) => void;
}

/** Applies changes, sorted by key, to a leaf. */
export function mergedLeaf(
  leaf: Leaf,
  changes: readonly TreeChange[],
  { releaseValue, storeValue, onCount }: LeafChanges,
): Leaf {
  const keys: string[] = [];
  const values: (Buffer | ExternalValue)[] = [];
  let index = 0;
  const copyEntriesBelow = (key: string | undefined): void => {
    for (; index < leaf.keys.length; index += 1) {
      const existingKey = leaf.keys[index] ?? "";
      const value = leaf.values[index];
      if ((key !== undefined && existingKey >= key) || !value) return;
      keys.push(existingKey);
      values.push(value);
    }
  };
  for (const { key, value } of changes) {
    copyEntriesBelow(key);
    const oldValue = leaf.keys[index] === key ? leaf.values[index] : undefined;
    if (oldValue) {
      releaseValue(oldValue);
      index += 1;
    }
    if (value) {
      keys.push(key);
      values.push(storeValue(value));
    }
    if (Boolean(oldValue) !== Boolean(value)) onCount(key, value ? 1 : -1);
  }
  copyEntriesBelow(undefined);
  return { kind: "leaf", keys, values };
}

/** Splits a node into parts of similar size, none much larger than `bytesMax`. An empty node yields no parts. */
export function splitNode(node: TreeNode, bytesMax: number): readonly TreeNode[] {
  const bytes = nodeBytes(node);
  if (node.keys.length === 0) return [];
  if (bytes <= bytesMax) return [node];
  // Leave room in each part, so that the next insert does not split it again.
  const partBytes = bytes / Math.ceil(bytes / (bytesMax * 0.8));
  const parts: TreeNode[] = [];
  let start = 0;
  let filledBytes = 0;
  for (let index = 0; index < node.keys.length; index += 1) {
    filledBytes += entryBytes(node, index);
    if (filledBytes < partBytes && index < node.keys.length - 1) continue;
    parts.push(sliceOf(node, start, index + 1));
    start = index + 1;
    filledBytes = 0;
  }
  return parts;
}

function sliceOf(node: TreeNode, start: number, end: number): TreeNode {
  const keys = node.keys.slice(start, end);
  if (node.kind === "leaf") return { kind: "leaf", keys, values: node.values.slice(start, end) };
  return { kind: "branch", keys, children: node.children.slice(start, end) };
}

/**
 * Merges two siblings if the result has room to spare.
 *
 * @param options.bKey the lower bound of `b`, which a branch does not necessarily store
 */
export function mergeSiblings(options: {
  readonly a: TreeNode;
  readonly b: TreeNode;
  readonly bKey: string;
  readonly bytesMax: number;
}): TreeNode | undefined {
  const { a, b, bKey, bytesMax } = options;
  if (nodeBytes(a) + nodeBytes(b) > bytesMax * 0.8) return undefined;
  if (a.kind === "leaf" && b.kind === "leaf")
    return { kind: "leaf", keys: [...a.keys, ...b.keys], values: [...a.values, ...b.values] };
  if (a.kind === "branch" && b.kind === "branch")
    return { kind: "branch", keys: [...a.keys, bKey, ...b.keys.slice(1)], children: [...a.children, ...b.children] };
  return undefined;
}
