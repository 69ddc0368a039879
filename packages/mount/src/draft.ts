/**
 * The unsaved changes to a file's content: the written ranges, in a sparse scratch file, on top of the stored version.
 * So opening a large file for writing downloads nothing, and scratch space is used only for what was written.
 */
import { bisect, type ByteSource } from "@quorumfs/core";
import { fileSource } from "@quorumfs/platform";

/** Local space for unsaved changes. */
export interface Scratch {
  /** Creates an anonymous file, which disappears when it is closed. */
  create(): ScratchFile;
  /** Durably saves content that could not be stored. @returns the path of the local file */
  keep(name: string, content: ByteSource): Promise<string>;
}

export interface ScratchFile {
  write(offset: number, bytes: Uint8Array): void;
  read(offset: number, into: Uint8Array): void;
  truncate(size: number): void;
  close(): void;
}

/** Reads from the stored version. */
export type ReadBase = (range: { offset: number; length: number }) => Promise<Uint8Array>;

interface Range {
  readonly start: number;
  readonly end: number;
}

// The disk space that a written range may take beyond its length.
const rangeOverheadBytes = 4096;

export class Draft {
  readonly #scratch: Scratch;
  #file: ScratchFile | undefined;
  /** Sorted by offset. Ranges never overlap or touch. */
  #written: Range[] = [];
  /** How much of the stored version has not been truncated away. */
  #baseBytes: number;
  size: number;
  scratchBytes = 0;
  /** Whether the file started empty, and every write has appended to it. */
  isSequential: boolean;

  constructor(scratch: Scratch, baseBytes: number) {
    this.#scratch = scratch;
    this.#baseBytes = baseBytes;
    this.size = baseBytes;
    this.isSequential = baseBytes === 0;
  }

  /** Whether the first `bytes` bytes still equal those of the stored version. */
  isUnchangedUpTo(bytes: number): boolean {
    return this.#baseBytes >= bytes && (this.#written[0]?.start ?? Infinity) >= bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    (this.#file ??= this.#scratch.create()).write(offset, bytes);
    if (offset !== this.size) this.isSequential = false;
    const end = offset + bytes.length;
    const first = this.#firstEndingAtOrAfter(offset);
    let after = first;
    while ((this.#written[after]?.start ?? Infinity) <= end) after += 1;
    const touched = this.#written.slice(first, after);
    const merged = {
      start: Math.min(offset, touched[0]?.start ?? offset),
      end: Math.max(end, touched.at(-1)?.end ?? 0),
    };
    this.#written.splice(first, touched.length, merged);
    this.scratchBytes += diskBytes([merged]) - diskBytes(touched);
    this.size = Math.max(this.size, end);
  }

  truncate(size: number): void {
    if (size < this.size) this.#file?.truncate(size);
    if (size !== this.size) this.isSequential = size === 0;
    this.#written = this.#written
      .filter(({ start }) => start < size)
      .map(({ start, end }) => ({ start, end: Math.min(end, size) }));
    this.scratchBytes = diskBytes(this.#written);
    this.#baseBytes = Math.min(this.#baseBytes, size);
    this.size = size;
  }

  /** Fills `into`, which must end within the file. */
  async read(offset: number, into: Uint8Array, readBase: ReadBase): Promise<Uint8Array> {
    const end = offset + into.length;
    let index = this.#firstEndingAtOrAfter(offset + 1);
    let range = this.#written[index];
    if (!range || range.start > offset || range.end < end) {
      const length = Math.max(0, Math.min(end, this.#baseBytes) - offset);
      if (length > 0) into.set(await readBase({ offset, length }));
      into.fill(0, length);
    }
    for (; range && range.start < end; range = this.#written[++index]) {
      const start = Math.max(range.start, offset);
      this.#file?.read(start, into.subarray(start - offset, Math.min(range.end, end) - offset));
    }
    return into;
  }

  /** The content from `offset` to `end`. */
  source(readBase: ReadBase, offset = 0, end = this.size): ByteSource {
    const read = async (buffer: Uint8Array, _start: number, length: number, position: number) => {
      await this.read(position, buffer.subarray(0, length), readBase);
      return { bytesRead: length };
    };
    return fileSource({ read }, { offset, length: end - offset });
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
    this.#written = [];
  }

  /** The index of the first range that ends at `offset` or later. */
  #firstEndingAtOrAfter(offset: number): number {
    return bisect(this.#written.length, (at) => (this.#written[at]?.end ?? Infinity) < offset);
  }
}

function diskBytes(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start + rangeOverheadBytes, 0);
}
