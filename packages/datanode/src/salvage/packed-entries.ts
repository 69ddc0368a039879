import { Buffer } from "node:buffer";

/** With twenty million entries, a lookup passes over five thousand. */
const binCount = 4096;
const growth = 1.25;

/** Millions of entries of one length, in little more memory than their bytes. Each must begin with a hash. */
export class PackedEntries {
  readonly #entryBytes: number;
  readonly #bins = new Map<number, { bytes: Buffer; length: number }>();

  constructor(entryBytes: number) {
    this.#entryBytes = entryBytes;
  }

  add(entry: Buffer): void {
    const bin = this.#bins.get(binOf(entry)) ?? { bytes: Buffer.alloc(0), length: 0 };
    const end = bin.length + this.#entryBytes;
    if (end > bin.bytes.length) bin.bytes = Buffer.concat([bin.bytes], Math.ceil(end * growth));
    bin.bytes.set(entry, bin.length);
    bin.length = end;
    this.#bins.set(binOf(entry), bin);
  }

  /** @returns views, through which the entries can be changed until the next {@link add} */
  beginningWith(hash: Buffer): Buffer[] {
    const bin = this.#bins.get(binOf(hash));
    if (!bin) return [];
    const entries: Buffer[] = [];
    for (let at = bin.bytes.indexOf(hash); at >= 0 && at < bin.length; at = bin.bytes.indexOf(hash, at + 1))
      if (at % this.#entryBytes === 0) entries.push(bin.bytes.subarray(at, at + this.#entryBytes));
    return entries;
  }

  *all(): Generator<Buffer> {
    for (const { bytes, length } of this.#bins.values())
      for (let at = 0; at < length; at += this.#entryBytes) yield bytes.subarray(at, at + this.#entryBytes);
  }
}

function binOf(hash: Buffer): number {
  return hash.readUInt16LE() % binCount;
}
