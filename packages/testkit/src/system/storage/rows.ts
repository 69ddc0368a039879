import { Buffer } from "node:buffer";
import { bisect, type TableRange } from "@quorumfs/core";

/** The rows of a table, sorted by key. Keys are strings with one character per byte, so they sort in byte order. */
export class Rows {
  readonly #keys: string[];
  readonly #values: Map<string, Buffer>;
  /** Counts key insertions and removals, so that a scan can tell when its position has shifted. */
  #changes = 0;

  constructor(keys: string[] = [], values = new Map<string, Buffer>()) {
    this.#keys = keys;
    this.#values = values;
  }

  get size(): number {
    return this.#keys.length;
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.#values.get(textOf(key));
  }

  /** @param value stored without copying; undefined removes the key */
  set(key: string, value: Buffer | undefined): void {
    const keyExists = this.#values.has(key);
    if (value === undefined) {
      if (!keyExists) return;
      this.#values.delete(key);
      this.#keys.splice(this.#lowerBound(key), 1);
      this.#changes += 1;
      return;
    }
    this.#values.set(key, value);
    if (keyExists) return;
    const last = this.#keys.at(-1);
    if (last === undefined || last < key) this.#keys.push(key);
    else this.#keys.splice(this.#lowerBound(key), 0, key);
    this.#changes += 1;
  }

  *range({ start, end, reverse = false }: TableRange): Generator<{ readonly key: Buffer; readonly value: Buffer }> {
    const [low, high] = [textOf(start), end && textOf(end)];
    let changes = this.#changes;
    let index = reverse ? (high === undefined ? this.#keys.length : this.#lowerBound(high)) - 1 : this.#lowerBound(low);
    for (;;) {
      const key = this.#keys[index];
      if (key === undefined || (reverse ? key < low : high !== undefined && key >= high)) return;
      yield { key: Buffer.from(key, "latin1"), value: Buffer.from(this.#values.get(key) ?? []) };
      // If keys were added or removed during the yield, find the one that now follows `key` in the scan's direction.
      if (changes !== this.#changes) {
        changes = this.#changes;
        index = this.#lowerBound(key) - (reverse ? 1 : this.#values.has(key) ? -1 : 0);
      } else index += reverse ? -1 : 1;
    }
  }

  entries(): Iterable<readonly [string, Buffer]> {
    return this.#values;
  }

  keyAt(index: number): string | undefined {
    return this.#keys[index];
  }

  clone(): Rows {
    return new Rows([...this.#keys], new Map(this.#values));
  }

  /** The index of the first key that is not less than `key`. */
  #lowerBound(key: string): number {
    return bisect(this.#keys.length, (at) => (this.#keys[at] ?? key) < key);
  }
}

export function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}
