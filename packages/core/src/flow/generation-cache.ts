import { TransientMap } from "./transient-map.js";

/**
 * A bounded cache that approximates LRU at the cost of a plain map. It has two generations. When the young one is full
 * it becomes the old one, whose entries are dropped at the next rotation unless they are used or pinned. True LRU order
 * would cost a deletion and an insertion on every hit.
 */
export class GenerationCache<Key, Value extends object> {
  readonly #generationMax: number;
  readonly #isPinned: ((value: Value) => boolean) | undefined;
  #young = new TransientMap<Key, Value>();
  #old = new TransientMap<Key, Value>();

  /**
   * @param options.entriesMax limit on unpinned entries; at least half that many of the newest are always kept
   * @param options.isPinned whether a value must stay; the caller limits how many are pinned
   */
  constructor(options: { readonly entriesMax: number; readonly isPinned?: (value: Value) => boolean }) {
    this.#isPinned = options.isPinned;
    this.#generationMax = Math.max(1, Math.floor(options.entriesMax / 2));
  }

  get size(): number {
    return this.#young.size + this.#old.size;
  }

  get(key: Key): Value | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old === undefined) return undefined;
    this.#old.delete(key);
    this.set(key, old);
    return old;
  }

  set(key: Key, value: Value): void {
    if (this.#young.size >= this.#generationMax && !this.#young.has(key)) this.#rotate();
    this.#young.set(key, value);
  }

  /** Adds the entry only if there is room, so it never evicts one added by {@link set}. */
  offer(key: Key, value: Value): void {
    if (this.#young.size < this.#generationMax) this.#young.set(key, value);
  }

  delete(key: Key): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  /** Deletes every entry for which `isUnwanted` is true, pinned or not. */
  deleteWhere(isUnwanted: (value: Value, key: Key) => boolean): void {
    for (const generation of [this.#young, this.#old]) {
      for (const [key, value] of generation) if (isUnwanted(value, key)) generation.delete(key);
    }
  }

  *[Symbol.iterator](): Generator<readonly [Key, Value]> {
    yield* this.#young;
    yield* this.#old;
  }

  #rotate(): void {
    const dropped = this.#old;
    this.#old = this.#young;
    this.#young = new TransientMap();
    if (!this.#isPinned) return;
    // Pinned entries go into the old generation, which has no size limit; the young one must have room again.
    for (const [key, value] of dropped) if (this.#isPinned(value) && !this.#old.has(key)) this.#old.set(key, value);
  }
}
