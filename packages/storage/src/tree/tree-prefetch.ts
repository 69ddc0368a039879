/** Finds and fetches the rows that reads and changes of an ordered tree will need, one level at a time. */
import { trialsMax } from "../lmdb/page-fetcher.js";
import type { EncodedNode } from "./tree-node.js";
import { inlineValueBytesMax, smallNodeBytesMax } from "./tree-update.js";

/** A full leaf has at least this many keys. */
const keysPerLeafMin = 8;

/** Their sizes are unknown, and up to 128 KiB each. */
const valuesPerRangeMax = 512;

/** A tree that may change between any two turns of the event loop. */
export interface FetchableTree {
  /** 0 if the tree is empty. */
  root(): number;
  /** The node, if it takes no read. */
  cached(id: number): EncodedNode | undefined;
  /** @throws QuorumError `corrupt` */
  node(id: number): EncodedNode;
  /** Whether reads are likely to wait for the disk. */
  readonly isCold: () => boolean;
  readonly fetch: (rows: readonly number[]) => Promise<void> | undefined;
}

/** Serves one call. Each round starts at the root again, because the rows of the last one may be gone. */
export class TreePrefetch {
  readonly #tree: FetchableTree;
  readonly #fetched = new Set<number>();
  readonly #wanted = new Set<number>();

  constructor(tree: FetchableTree) {
    this.#tree = tree;
  }

  /** @param purpose a change needs no old values, but may merge a small node with its neighbors */
  keys(keys: readonly string[], purpose: "read" | "change"): Promise<void> | undefined {
    return this.#repeat(() => {
      const changeCounts = purpose === "change" ? new Map<EncodedNode, number>() : undefined;
      for (const key of keys) this.#visitKey(key, changeCounts);
    });
  }

  range(range: { start: string; end: string; reverse: boolean; rowsMax: number }): Promise<void> | undefined {
    const { start, end, reverse, rowsMax } = range;
    const inOrder = <Item>(items: Item[]): Item[] => (reverse ? items.reverse() : items);
    return this.#repeat(() => {
      let [rows, values] = [0, 0];
      let lastLeaf: { readonly depth: number; readonly rows: number } | undefined;
      const visit = (id: number | undefined, depth: number): void => {
        if (rows >= rowsMax || values >= valuesPerRangeMax) return;
        const node = this.#node(id);
        if (!node) {
          rows += depth === lastLeaf?.depth ? Math.max(lastLeaf.rows, keysPerLeafMin) : rowsMax;
        } else if (node.kind === "branch") {
          const first = node.childFor(start);
          const length = node.lowerBound(end) - first;
          const children = Array.from({ length }, (_, index) => node.row(first + index));
          for (const child of inOrder(children)) visit(child, depth + 1);
        } else {
          const within = inOrder(node.values(node.lowerBound(start), node.lowerBound(end)));
          const external = within.slice(0, rowsMax - rows).filter((value) => "row" in value);
          for (const { row } of external) this.#want(row);
          values += external.length;
          rows += within.length;
          lastLeaf = { depth, rows: node.count };
        }
      };
      visit(this.#tree.root(), 0);
    });
  }

  /** @param changeCounts for a change: how many of its keys each leaf has had so far */
  #visitKey(key: string, changeCounts: Map<EncodedNode, number> | undefined): void {
    const neighbors: number[] = [];
    let node = this.#node(this.#tree.root());
    while (node?.kind === "branch") {
      const index = node.childFor(key);
      if (changeCounts && index > 0) neighbors.push(node.row(index - 1));
      if (changeCounts && index + 1 < node.count) neighbors.push(node.row(index + 1));
      node = this.#node(node.row(index));
    }
    if (!node) return;
    if (changeCounts) {
      const changes = (changeCounts.get(node) ?? 0) + 1;
      changeCounts.set(node, changes);
      const mayBecomeSmall = node.bytes.length - changes * (key.length + inlineValueBytesMax) <= smallNodeBytesMax;
      if (mayBecomeSmall) for (const id of neighbors) this.#node(id);
      return;
    }
    const value = node.get(key);
    if (value && "row" in value) this.#want(value.row);
  }

  /** @returns undefined if there is none, or if it must be fetched first */
  #node(id: number | undefined): EncodedNode | undefined {
    if (!id) return undefined;
    const cached = this.#tree.cached(id);
    if (cached) return cached;
    return this.#fetched.has(id) || !this.#tree.isCold() ? this.#tree.node(id) : void this.#wanted.add(id);
  }

  #want(row: number): void {
    if (!this.#fetched.has(row)) this.#wanted.add(row);
  }

  #repeat(visit: () => void, rounds = trialsMax): Promise<void> | undefined {
    try {
      visit();
    } catch {
      // The real read meets the same error.
      return undefined;
    }
    const rows = [...this.#wanted];
    if (rows.length === 0 || rounds === 0) return undefined;
    this.#wanted.clear();
    for (const row of rows) this.#fetched.add(row);
    const next = (): Promise<void> | undefined => this.#repeat(visit, rounds - 1);
    return this.#tree.fetch(rows)?.then(next) ?? next();
  }
}
