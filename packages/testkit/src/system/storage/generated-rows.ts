import { Buffer } from "node:buffer";
import { assert, bisect, type TableRange } from "@quorumfs/core";
import { Rows } from "./rows.js";

/** Rows that are computed from their number, in the order of their keys. */
export interface GeneratedTable {
  readonly count: number;
  readonly keyAt: (at: number) => Buffer;
  readonly valueAt: (at: number, key: Buffer) => Buffer;
}

/** A table that has generated rows, which never change, beside those that are written to it. */
export class GeneratedRows extends Rows {
  readonly #generated: GeneratedTable;

  constructor(generated: GeneratedTable, written: Rows) {
    const entries = [...written.entries()];
    super(entries.map(([key]) => key).sort(), new Map(entries));
    this.#generated = generated;
  }

  override get size(): number {
    return super.size + this.#generated.count;
  }

  override get(key: Uint8Array): Buffer | undefined {
    const { count, keyAt, valueAt } = this.#generated;
    const at = this.#firstFrom(key);
    return at < count && keyAt(at).equals(key) ? valueAt(at, keyAt(at)) : super.get(key);
  }

  override *range(range: TableRange): Generator<{ readonly key: Buffer; readonly value: Buffer }> {
    const { count, keyAt, valueAt } = this.#generated;
    const [first, end] = [this.#firstFrom(range.start), range.end ? this.#firstFrom(range.end) : count];
    const step = range.reverse ? -1 : 1;
    const written = super.range(range);
    let next = written.next();
    for (let at = range.reverse ? end - 1 : first; at >= first && at < end; at += step) {
      const key = keyAt(at);
      for (; !next.done && Buffer.compare(next.value.key, key) !== step; next = written.next()) {
        assert(!next.value.key.equals(key), "a generated row is never written");
        yield next.value;
      }
      yield { key, value: valueAt(at, key) };
    }
    for (; !next.done; next = written.next()) yield next.value;
  }

  override clone(): Rows {
    return new GeneratedRows(this.#generated, this);
  }

  #firstFrom(key: Uint8Array): number {
    return bisect(this.#generated.count, (at) => this.#generated.keyAt(at).compare(key) < 0);
  }
}
