/**
 * Keeps the memory of a salvage in proportion to the damage, not to the store. A branch below which all is intact is
 * remembered by its number alone, and its nodes are read again when their rows are needed.
 */
import type { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import type { PageFile } from "../lmdb/tree-check.js";
import { PageSet } from "../lmdb/page-set.js";
import type { OnProgress } from "./progress.js";
import type { KeySpan, LeafRow, Lookup, SalvagedSpan, TableReadAhead } from "./salvaged-table.js";

/** The paths of the lookups that were read ahead, and the branches near the root. */
const cachedNodesMax = 256;

export interface SalvageObserver {
  readonly onProgress: OnProgress;
  /** Called if a node that was intact is not any more. Unless it throws, the node's rows are left out. */
  readonly onLateDamage: () => void;
}

export type ObservedFile = PageFile & SalvageObserver;

/** A page of LMDB, or a node of an encrypted store. */
export type SoundNode =
  | { readonly kind: "branch"; children(): readonly number[]; childFor(key: Buffer): number | undefined }
  | { readonly kind: "leaf"; rows(): readonly LeafRow[]; get(key: Buffer): LeafRow | undefined };

export interface SoundNodes {
  readonly read: (id: number) => SoundNode | undefined;
  readonly readAhead: (ids: readonly number[]) => void;
  readonly readValuesAhead: (rows: readonly LeafRow[]) => void;
}

export class Subtrees implements TableReadAhead {
  readonly #nodes: SoundNodes;
  readonly #observer: SalvageObserver;
  readonly #cache = new Map<number, SoundNode>();

  constructor(nodes: SoundNodes, observer: SalvageObserver) {
    this.#nodes = nodes;
    this.#observer = observer;
  }

  /** The rows below a node. @param parts its rows or children, in order */
  span(id: number, parts: readonly KeySpan[]): SalvagedSpan {
    const { first, last } = spanOfAll(parts);
    return { first, last, node: id, rows: () => this.#rows(id), get: (key) => this.#get(id, key) };
  }

  readValuesAhead(rows: readonly LeafRow[]): void {
    this.#nodes.readValuesAhead(rows);
  }

  /** The lookups advance side by side, one level at a time. */
  readKeysAhead(lookups: readonly Lookup[]): void {
    this.#nodes.readAhead(lookups.flatMap(({ node }) => (node === undefined || this.#cache.has(node) ? [] : node)));
    const [below, rows]: [Lookup[], LeafRow[]] = [[], []];
    for (const { key, node: id } of lookups) {
      const node = id === undefined ? undefined : this.#node(id);
      const row = node?.kind === "leaf" && node.get(key);
      if (row) rows.push(row);
      if (node?.kind === "branch") below.push({ key, node: node.childFor(key) });
    }
    this.readValuesAhead(rows);
    if (below.length > 0) this.readKeysAhead(below);
  }

  *#rows(id: number): Generator<LeafRow> {
    const node = this.#node(id);
    if (node?.kind === "leaf") return yield* node.rows();
    const children = node?.children() ?? [];
    this.#nodes.readAhead(children);
    for (const child of children) yield* this.#rows(child);
  }

  #get(id: number | undefined, key: Buffer): LeafRow | undefined {
    const node = id === undefined ? undefined : this.#node(id);
    return node?.kind === "branch" ? this.#get(node.childFor(key), key) : node?.get(key);
  }

  #node(id: number): SoundNode | undefined {
    const node = this.#cache.get(id) ?? this.#nodes.read(id);
    if (this.#cache.size === cachedNodesMax) this.#cache.clear();
    if (node) this.#cache.set(id, node);
    else this.#observer.onLateDamage();
    return node;
  }
}

/** A subtree that no branch leads to. */
export interface Orphan<Owner> extends KeySpan {
  readonly id: number;
  /** 1 for a leaf. */
  readonly level: number;
  readonly rowCount: number;
  readonly owner: Owner;
}

/**
 * Joins unreached nodes into the largest subtrees that are whole and have one owner.
 *
 * @param nodes.childrenOf undefined for a leaf
 */
export function orphansAmong<Owner>(nodes: {
  readonly ids: PageSet;
  readonly childrenOf: (id: number) => readonly number[] | undefined;
  readonly leaf: (id: number) => Omit<Orphan<Owner>, "id" | "level"> | undefined;
}): readonly Orphan<Owner>[] {
  const { ids, childrenOf } = nodes;
  const [withParent, taken] = [new PageSet(), new PageSet()];
  for (const id of ids.from(0)) for (const child of childrenOf(id) ?? []) withParent.add(child);
  const take = (id: number): readonly Orphan<Owner>[] => {
    if (!ids.has(id) || taken.has(id)) return [];
    taken.add(id);
    const children = childrenOf(id);
    if (!children) return [nodes.leaf(id)].flatMap((leaf) => (leaf ? [{ ...leaf, id, level: 1 }] : []));
    const parts = children.flatMap(take);
    const [head] = parts;
    const isWhole = (child: number, index: number): boolean => {
      const part = parts[index];
      return part?.id === child && part.level === head?.level && part.owner === head.owner;
    };
    if (!head || !children.every(isWhole)) return parts;
    const rowCount = parts.reduce((sum, part) => sum + part.rowCount, 0);
    return [{ ...spanOfAll(parts), id, level: head.level + 1, rowCount, owner: head.owner }];
  };
  const orphans: Orphan<Owner>[] = [];
  for (const id of ids.from(0)) if (!withParent.has(id)) for (const orphan of take(id)) orphans.push(orphan);
  return orphans;
}

function spanOfAll(parts: readonly KeySpan[]): KeySpan {
  const [head, tail] = [parts[0], parts.at(-1)];
  assert(head !== undefined && tail !== undefined, "no node is empty");
  return { first: head.first, last: tail.last };
}
