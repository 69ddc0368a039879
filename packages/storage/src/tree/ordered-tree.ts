/**
 * An ordered map of byte strings, stored in rows with numeric keys. Encrypting those rows hides values, keys and key
 * order, while scans still work. It is a B+-tree designed for the journal's large sorted batches, so each node is
 * written once per batch.
 *
 * Nodes are immutable in memory. A scan keeps its current leaf and looks up the next one from the root, so it can
 * continue after any change.
 */
import { Buffer } from "node:buffer";
import { assert, corrupt, GenerationCache, type QuorumError } from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import type { DamageLocation } from "../lmdb/tree-page.js";
import type { LeafChanges, TreeChange } from "./node-change.js";
import { packedLeaves } from "./packed-leaves.js";
import { type Branch, decodeNode, EncodedNode, type ExternalValue, type TreeNode } from "./tree-node.js";
import { type FetchableTree, TreePrefetch } from "./tree-prefetch.js";
import { TreeUpdate } from "./tree-update.js";

/**
 * A node takes some 8 KiB in memory. Branches have their own limit, enough for a few million files, because random
 * reads would otherwise replace them with leaves that are not read again.
 */
const cachedMax = { leaf: withinMemoryLimit(4096), branch: withinMemoryLimit(8192) };

/** Packing so many takes a few milliseconds. */
const packedLeavesMax = 32;

export type NodeLocation = Extract<DamageLocation, { kind: "node" }>;

/** The underlying unordered row store. */
export interface TreeRows {
  /** @returns undefined if the row is missing or unreadable; a returned row may be partly damaged */
  read(id: number): Buffer | undefined;
  /** Called if a node is damaged. @returns the error to throw */
  onDamage?(error: QuorumError, location: NodeLocation): QuorumError;
}

/** The state needed to reopen a tree. */
export interface TreeState {
  /** The root's row number; 0 if the tree is empty. */
  readonly root: number;
  /** The number of the next new row. Rows are numbered in order of creation. */
  readonly nextRow: number;
}

export const emptyTree: TreeState = { root: 0, nextRow: 1 };

interface FoundLeaf {
  readonly leaf: EncodedNode;
  /** Inclusive lower bound of the leaf's keys; undefined if unbounded. */
  readonly lower: string | undefined;
  /** Exclusive upper bound; undefined if unbounded. */
  readonly upper: string | undefined;
}

export class OrderedTree {
  readonly #rows: TreeRows;
  #state: TreeState;
  /** Nodes that are not durable yet. */
  readonly #dirtyNodes = new Map<number, EncodedNode>();
  readonly #dirtyValues = new Map<number, Buffer>();
  readonly #caches = {
    leaf: new GenerationCache<number, EncodedNode>({ entriesMax: cachedMax.leaf }),
    branch: new GenerationCache<number, EncodedNode>({ entriesMax: cachedMax.branch }),
  };

  constructor(rows: TreeRows, state: TreeState) {
    this.#rows = rows;
    this.#state = state;
  }

  get state(): TreeState {
    return this.#state;
  }

  /** @returns a copy of the value. @throws QuorumError `corrupt` */
  get(key: string): Buffer | undefined {
    let node = this.#root;
    while (node.kind === "branch") node = this.#node(node.row(node.childFor(key)));
    const value = node.get(key);
    if (!value) return undefined;
    // A lost value must not look like an absent key. Return it empty, which no caller accepts as valid.
    return Buffer.from(this.#bytesOf(value) ?? []);
  }

  /**
   * Scans from `start` (inclusive) to `end` (exclusive), in either direction.
   * @throws QuorumError `corrupt`
   */
  *range(
    start: string,
    end: string,
    reverse = false,
  ): Generator<{ readonly key: string; readonly value: Buffer }, undefined> {
    let [from, to] = [start, end];
    while (from < to) {
      const { leaf, lower, upper } = reverse ? this.#leafBelow(to) : this.#leafAt(from);
      const first = leaf.lowerBound(from);
      const values = leaf.values(first, leaf.lowerBound(to));
      for (let step = 0; step < values.length; step += 1) {
        const index = reverse ? values.length - 1 - step : step;
        const key = leaf.key(first + index);
        const value = values[index];
        // The value's row is gone if the key was overwritten during the scan.
        const bytes = value && (this.#bytesOf(value) ?? this.get(key));
        if (bytes) yield { key, value: bytes };
      }
      const next = reverse ? lower : upper;
      if (next === undefined) return;
      if (reverse) to = next;
      else from = next;
    }
  }

  /**
   * Applies changes in memory. The caller must persist the returned rows and {@link state} atomically, then call
   * {@link markDurable}.
   *
   * @param changes sorted by key, without duplicates
   * @param onCount called for each key that is added (1) or removed (-1)
   * @returns the rows to write; an undefined value means delete
   * @throws QuorumError `corrupt`, in which case nothing has changed
   */
  change(changes: readonly TreeChange[], onCount: LeafChanges["onCount"]): ReadonlyMap<number, Uint8Array | undefined> {
    const { root, nextRow } = this.#state;
    const update = new TreeUpdate({ stored: (id) => this.#node(id), nextRow, onCount });
    const newRoot = update.run(root, changes);
    const rows = new Map([...update.values, ...this.#keepDirty(update.nodes)]);
    this.#state = { root: newRoot, nextRow: update.nextRow };
    for (const [id, value] of update.values) if (value) this.#dirtyValues.set(id, Buffer.from(value));
    return rows;
  }

  prefetch({ isCold, fetch }: Pick<FetchableTree, "isCold" | "fetch">): TreePrefetch {
    return new TreePrefetch({
      root: () => this.#state.root,
      cached: (id) => this.#cached(id),
      node: (id) => this.#node(id),
      isCold,
      fetch,
    });
  }

  /** The rows that {@link pack} will read. */
  leavesToPack(start: string): readonly number[] {
    const found = this.#lowestBranchAt(start);
    return found ? found.branch.children.slice(found.index, found.index + packedLeavesMax) : [];
  }

  /**
   * Packs some leaves into fewer, from that of `start` on. Persist the rows as after {@link change}.
   *
   * @returns `end` is where to go on; undefined after the last leaf
   */
  pack(start: string): {
    readonly rows: ReadonlyMap<number, Uint8Array | undefined>;
    readonly end: string | undefined;
  } {
    const found = this.#lowestBranchAt(start);
    if (!found) return { rows: new Map(), end: undefined };
    const { branch, index, upper } = found;
    const ids = this.leavesToPack(start);
    const end = branch.keys[index + ids.length] ?? upper;
    const leaves = ids.map((id) => this.#node(id).decode()).filter((node) => node.kind === "leaf");
    assert(leaves.length === ids.length, "all children of a branch are of one kind");
    const packed = packedLeaves(leaves);
    if (!packed || packed.length > ids.length) return { rows: new Map(), end };
    // The first leaf keeps its lower bound.
    const keys = branch.keys.toSpliced(
      index + 1,
      ids.length - 1,
      ...packed.slice(1).flatMap((leaf) => leaf.keys.slice(0, 1)),
    );
    const children = branch.children.toSpliced(index + packed.length, ids.length - packed.length);
    const nodes = new Map<number, TreeNode | undefined>(ids.map((id, at) => [id, packed[at]]));
    return { rows: this.#keepDirty(nodes.set(found.id, { kind: "branch", keys, children })), end };
  }

  /** Reads all nodes. @throws QuorumError `corrupt` */
  check(): void {
    for (let key: string | undefined = ""; key !== undefined;) key = this.#leafAt(key).upper;
  }

  /**
   * Treats a leaf that cannot be read as empty. The next change within its bounds makes that durable.
   *
   * @returns its bounds; undefined if the node is sound, a branch, or not at that place
   */
  giveUpLeaf({ row, ancestors }: NodeLocation): Omit<FoundLeaf, "leaf"> | undefined {
    const read = (id: number): TreeNode | undefined => {
      const bytes = this.#rows.read(id);
      return bytes && decodeNode(bytes);
    };
    let lower: string | undefined;
    let upper: string | undefined;
    for (let node = read(this.#state.root); node?.kind === "branch";) {
      const index = node.children.findIndex((child) => child === row || ancestors.includes(child));
      const id = node.children[index];
      if (id === undefined) break;
      if (index > 0) lower = node.keys[index];
      upper = node.keys[index + 1] ?? upper;
      const child = read(id);
      // All children of a branch are of one kind.
      if (id === row && !child && node.children.some((sibling) => read(sibling)?.kind === "leaf")) {
        this.#dirtyNodes.set(row, emptyLeaf);
        return { lower, upper };
      }
      node = child;
    }
    return undefined;
  }

  /** Call once all changes so far are durable. */
  markDurable(): void {
    for (const [id, node] of this.#dirtyNodes) this.#caches[node.kind].set(id, node);
    this.#dirtyNodes.clear();
    this.#dirtyValues.clear();
  }

  /** @returns their rows */
  #keepDirty(nodes: ReadonlyMap<number, TreeNode | undefined>): Map<number, Buffer | undefined> {
    const rows = new Map<number, Buffer | undefined>();
    for (const [id, node] of nodes) {
      const encoded = node && EncodedNode.from(node);
      rows.set(id, encoded?.bytes);
      this.#evict(id);
      if (encoded) this.#dirtyNodes.set(id, encoded);
    }
    return rows;
  }

  /** The branch above the leaf of `key`, the index of that leaf, and the branch's upper bound. */
  #lowestBranchAt(
    key: string,
  ):
    | { readonly id: number; readonly branch: Branch; readonly index: number; readonly upper: string | undefined }
    | undefined {
    let found;
    let upper: string | undefined;
    for (let id: number | undefined = this.#state.root; id;) {
      const branch: TreeNode = this.#node(id).decode();
      if (branch.kind === "leaf") break;
      const index = branch.keys.findLastIndex((lowest, at) => at === 0 || lowest <= key);
      found = { id, branch, index, upper };
      upper = branch.keys[index + 1] ?? upper;
      id = branch.children[index];
    }
    return found;
  }

  /** The leaf that holds `key`, or would hold it. */
  #leafAt(key: string): FoundLeaf {
    return this.#descend((branch) => branch.childFor(key));
  }

  /** The leaf that holds the highest key below `key`, or would hold it. */
  #leafBelow(key: string): FoundLeaf {
    return this.#descend((branch) => branch.lowerBound(key) - 1);
  }

  get #root(): EncodedNode {
    return this.#state.root === 0 ? emptyLeaf : this.#node(this.#state.root);
  }

  #descend(pick: (branch: EncodedNode) => number): FoundLeaf {
    let lower: string | undefined;
    let upper: string | undefined;
    let node = this.#root;
    while (node.kind === "branch") {
      const index = pick(node);
      if (index > 0) lower = node.key(index);
      if (index + 1 < node.count) upper = node.key(index + 1);
      node = this.#node(node.row(index));
    }
    return { leaf: node, lower, upper };
  }

  /** A damaged value is returned as it is: the caller's own checksum detects the damage. */
  #bytesOf(value: Buffer | ExternalValue): Buffer | undefined {
    return "row" in value ? (this.#dirtyValues.get(value.row) ?? this.#rows.read(value.row)) : value;
  }

  #node(id: number): EncodedNode {
    const cached = this.#cached(id);
    if (cached) return cached;
    const row = this.#rows.read(id);
    const node = row && EncodedNode.of(row);
    if (!node) throw this.#rows.onDamage?.(damagedRowError(id), this.#locationOf(id)) ?? damagedRowError(id);
    this.#caches[node.kind].set(id, node);
    return node;
  }

  /** The branches above a node were read just before it, so they are in memory. */
  #locationOf(row: number): NodeLocation {
    const nodes = [...this.#dirtyNodes, ...this.#caches.branch];
    const parentOf = (id: number) =>
      nodes.find(([, node]) => node.kind === "branch" && node.children.includes(id))?.[0];
    const ancestors: number[] = [];
    for (let id = parentOf(row); id !== undefined; id = parentOf(id)) ancestors.push(id);
    return { kind: "node", row, ancestors };
  }

  #cached(id: number): EncodedNode | undefined {
    return this.#dirtyNodes.get(id) ?? this.#caches.branch.get(id) ?? this.#caches.leaf.get(id);
  }

  #evict(id: number): void {
    this.#dirtyNodes.delete(id);
    this.#caches.branch.delete(id);
    this.#caches.leaf.delete(id);
  }
}

const emptyLeaf = EncodedNode.from({ kind: "leaf", keys: [], values: [] });

function damagedRowError(row: number): QuorumError {
  return corrupt(`row ${row} of the encrypted store is damaged or missing: acknowledged writes may be missing from it`);
}
