/** Low enough that a busy map is replaced before it survives two minor collections and reaches V8's old generation. */
const deletionsMin = 256;

/**
 * A map whose entries mostly last only as long as one operation.
 *
 * V8 rehashes a Map as entries come and go, and links each discarded table to the next. Once one of them is in the old
 * generation, all later tables and their entries survive until a full collection. Copying the entries to a new Map now
 * and then cuts that chain.
 */
export class TransientMap<Key, Value> {
  #entries = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
  }

  delete(key: Key): void {
    if (!this.#entries.delete(key)) return;
    this.#deletions += 1;
    // At most one entry is copied per deletion, however large the map is.
    if (this.#deletions < Math.max(deletionsMin, this.#entries.size)) return;
    this.#deletions = 0;
    this.#entries = new Map(this.#entries);
  }

  /**
   * The entry that the iterator has just returned may be deleted. Other changes may or may not be visible to the
   * iterator.
   */
  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.#entries.entries();
  }
}
