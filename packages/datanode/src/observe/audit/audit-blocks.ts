/**
 * Buffers entries in bounded blocks until they are written. Entries are encoded immediately: if they were kept as
 * strings, garbage collection would be the largest cost of auditing.
 */
import { markReturned } from "@quorumfs/platform";

// A few thousand entries, written with one write and one fsync.
const blockBytesMax = 512 * 1024;
// Maximum UTF-8 bytes per UTF-16 code unit.
const bytesPerCharMax = 3;

export interface AuditBlock {
  /** Whole lines. */
  readonly text: Uint8Array;
  readonly entries: number;
}

export class AuditBlocks {
  readonly #finishedBlocks: AuditBlock[] = [];
  #finishedBytes = 0;
  #buffer: Buffer | undefined;
  #length = 0;
  #entries = 0;
  /** The buffer of a finished block, kept for reuse. */
  #spareBuffer: Buffer | undefined;

  get bytes(): number {
    return this.#finishedBytes + this.#length;
  }

  get isEmpty(): boolean {
    return this.#entries === 0 && this.#finishedBlocks.length === 0;
  }

  add(entry: string): void {
    const bytesMax = entry.length * bytesPerCharMax + 1;
    if (this.#buffer && this.#length + bytesMax > this.#buffer.length) this.#finishBlock();
    const buffer = (this.#buffer ??= this.#newBuffer(bytesMax));
    this.#length += buffer.write(entry, this.#length, "utf8");
    this.#length = buffer.writeUInt8(newline, this.#length);
    this.#entries += 1;
  }

  /** Adds a block without entries. Writing it lets an idle log begin a new file. */
  addEmpty(): void {
    this.#finishedBlocks.push({ text: new Uint8Array(0), entries: 0 });
  }

  /** The oldest block. It stays queued until {@link done} is called. */
  next(): AuditBlock | undefined {
    if (this.#finishedBlocks.length === 0 && this.#entries > 0) this.#finishBlock();
    return this.#finishedBlocks[0];
  }

  /** Releases the oldest block. */
  done(): void {
    const text = this.#finishedBlocks.shift()?.text;
    this.#finishedBytes -= text?.length ?? 0;
    if (text?.buffer.byteLength !== blockBytesMax) return;
    markReturned(text.buffer);
    this.#spareBuffer = Buffer.from(text.buffer);
  }

  #newBuffer(bytesMin: number): Buffer {
    const spare = this.#spareBuffer;
    this.#spareBuffer = undefined;
    if (spare && bytesMin <= spare.length) return spare;
    return Buffer.allocUnsafeSlow(Math.max(blockBytesMax, bytesMin));
  }

  #finishBlock(): void {
    if (!this.#buffer) return;
    this.#finishedBlocks.push({ text: this.#buffer.subarray(0, this.#length), entries: this.#entries });
    this.#finishedBytes += this.#length;
    this.#buffer = undefined;
    this.#length = 0;
    this.#entries = 0;
  }
}

const newline = 0x0a;
