import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import { splitNode, mergeSiblings, type LeafChanges, mergedLeaf, type TreeChange } from "./node-change.js";
import { type Branch, type EncodedNode, type ExternalValue, type Leaf, nodeBytes, type TreeNode } from "./tree-node.js";

/**
 * A node of this size fills two 4 KiB LMDB pages, including the encryption overhead and LMDB's header. Smaller nodes
 * would encrypt faster; larger ones would waste less space.
 */
export const nodeBytesMax = 8100;

/** A node up to this size is merged with a sibling that has room. */
export const smallNodeBytesMax = nodeBytesMax / 4;

/** Longer values get their own rows, so that they and their neighbours are not rewritten together. */
export const inlineValueBytesMax = 1024;

/** A node and the lower bound of its keys. */
export interface Child {
  readonly key: string;
  readonly id: number;
}

/** Collects changes to a tree without modifying the tree itself. */
export class TreeUpdate {
  /** The changed nodes by row number; undefined for a removed node. */
  readonly nodes = new Map<number, TreeNode | undefined>();
  /** Values stored in separate rows. */
  readonly values = new Map<number, Buffer | undefined>();
  readonly #stored: (id: number) => EncodedNode;
  readonly #leafChanges: LeafChanges;
  #nextRow: number;

  constructor(options: {
    /** Returns a node as it was before this update. */
    readonly stored: (id: number) => EncodedNode;
    readonly nextRow: number;
    readonly onCount: LeafChanges["onCount"];
  }) {
    this.#stored = options.stored;
    this.#nextRow = options.nextRow;
    this.#leafChanges = {
      releaseValue: (value) => void ("row" in value && this.values.set(value.row, undefined)),
      storeValue: (value) => this.#storeValue(value),
      onCount: options.onCount,
    };
  }

  get nextRow(): number {
    return this.#nextRow;
  }

  /**
   * @param root 0 for an empty tree
   * @returns the new root
   */
  run(root: number, changes: readonly TreeChange[]): number {
    let topLevel =
      root === 0
        ? this.#store({ key: "", id: this.#newRow() }, mergedLeaf(emptyLeaf, changes, this.#leafChanges))
        : this.#update({ key: "", id: root }, changes);
    while (topLevel.length > 1) topLevel = this.#store({ key: "", id: this.#newRow() }, branchOf(topLevel));
    return this.#collapseRoot(topLevel[0]?.id ?? 0);
  }

  /** Replaces a root that has a single child with that child. */
  #collapseRoot(root: number): number {
    if (root === 0) return 0;
    const node = this.#node(root);
    const [child, ...others] = node.kind === "branch" ? node.children : [];
    if (child === undefined || others.length > 0) return root;
    this.nodes.set(root, undefined);
    return this.#collapseRoot(child);
  }

  /**
   * @param changes only those within this node's range
   * @returns the nodes that replace it
   */
  #update(target: Child, changes: readonly TreeChange[]): readonly Child[] {
    const node = this.#stored(target.id);
    if (node.kind === "branch") return this.#updateBranch(target, node, changes);
    const leaf = node.decode();
    assert(leaf.kind === "leaf", "decoding keeps the kind");
    return this.#store(target, mergedLeaf(leaf, changes, this.#leafChanges));
  }

  #updateBranch(target: Child, branch: EncodedNode, changes: readonly TreeChange[]): readonly Child[] {
    const childAt = (index: number): Child => ({ key: branch.key(index), id: branch.row(index) });
    const byChild = new Map<number, TreeChange[]>();
    for (const change of changes) {
      const index = branch.childFor(change.key);
      byChild.getOrInsert(index, []).push(change);
    }
    const updated = new Map([...byChild].map(([index, own]) => [index, this.#update(childAt(index), own)]));
    // A child keeps its row, so most changes leave the branch as it is.
    const stays = (parts: readonly Child[]) =>
      parts.length === 1 && !parts.some((part) => this.#isWrittenAndSmall(part));
    if ([...updated.values()].every(stays)) return [target];
    const children = Array.from({ length: branch.count }, (_, index) => updated.get(index) ?? childAt(index)).flat();
    const merged = this.#mergeSmall(children);
    const isSame = merged.length === branch.count && merged.every(({ id }, index) => id === branch.row(index));
    return isSame ? [target] : this.#store(target, branchOf(merged));
  }

  /** Merges small nodes with a sibling. Only considers those that are being written anyway, since a sibling costs a read. */
  #mergeSmall(children: readonly Child[]): readonly Child[] {
    const result: Child[] = [];
    for (const child of children) {
      const previous = result.at(-1);
      const mayMerge = previous && (this.#isWrittenAndSmall(previous) || this.#isWrittenAndSmall(child));
      const [a, b] = mayMerge ? [this.#node(previous.id), this.#node(child.id)] : [];
      const mergedNode = a && b && mergeSiblings({ a, b, bKey: child.key, bytesMax: nodeBytesMax });
      if (previous && mergedNode) {
        this.nodes.set(previous.id, mergedNode);
        this.nodes.set(child.id, undefined);
      } else result.push(child);
    }
    return result;
  }

  #isWrittenAndSmall({ id }: Child): boolean {
    const node = this.nodes.get(id);
    return node !== undefined && nodeBytes(node) <= smallNodeBytesMax;
  }

  #store(target: Child, node: TreeNode): readonly Child[] {
    const parts = splitNode(node, nodeBytesMax);
    if (parts.length === 0) this.nodes.set(target.id, undefined);
    return parts.map((part, index) => {
      const child = index === 0 ? target : { key: part.keys[0] ?? "", id: this.#newRow() };
      this.nodes.set(child.id, part);
      return child;
    });
  }

  #storeValue(value: Uint8Array): Buffer | ExternalValue {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
    if (bytes.length <= inlineValueBytesMax) return bytes;
    const row = this.#newRow();
    this.values.set(row, bytes);
    return { row };
  }

  #node(id: number): TreeNode {
    return this.nodes.get(id) ?? this.#stored(id).decode();
  }

  #newRow(): number {
    this.#nextRow += 1;
    return this.#nextRow - 1;
  }
}

const emptyLeaf: Leaf = { kind: "leaf", keys: [], values: [] };

export function branchOf(children: readonly Child[]): Branch {
  return { kind: "branch", keys: children.map(({ key }) => key), children: children.map(({ id }) => id) };
}
