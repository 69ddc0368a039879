import type { FileInfo } from "@quorumfs/client";
import { plaintextSizeOf, QuorumError } from "@quorumfs/core";
import { downloading } from "@quorumfs/platform";
import { type Context, operationOptions } from "../context.js";

export type TailLength = { readonly lines: number } | { readonly bytes: number };

const searchBytes = 256 * 1024;
// A new version counts as an append if it still has this many of the last printed bytes, at the same position.
const overlapBytes = 4096;
/** Ends a download that does not continue what has been printed. */
const rewritten = new Error("the file was rewritten");
const newline = 0x0a;

/** Prints the end of a file, and later what was added. A call that fails can be repeated: nothing is printed twice. */
export class FileTail {
  readonly #context: Context;
  readonly #name: string;
  #position = 0;
  /** The last bytes before the position. */
  #overlap: Buffer = Buffer.alloc(0);
  /** The etag of the last version that was printed to its end. */
  #etag: string | undefined;

  constructor(context: Context, name: string) {
    this.#context = context;
    this.#name = name;
  }

  /** Skips all but the end of the file. */
  async seek(length: TailLength): Promise<void> {
    const size = plaintextSizeOf(await this.#stat());
    const start = "bytes" in length ? Math.max(0, size - length.bytes) : await this.#startOfLines(size, length.lines);
    this.#overlap = await this.#slice(Math.max(0, start - overlapBytes), start);
    this.#position = start;
  }

  /** Makes the next {@link print} start at the beginning. */
  rewind(): void {
    this.#position = 0;
    this.#overlap = Buffer.alloc(0);
    this.#etag = undefined;
  }

  async print(): Promise<void> {
    const { etag } = await this.#stat();
    if (etag === this.#etag || (await this.#printRest())) return;
    this.#context.printer.note(`quorumfs: ${this.#name} was replaced; printing it from the start`);
    this.rewind();
    await this.#printRest();
  }

  /**
   * Checks the overlap and prints the rest, both from the same version.
   *
   * @returns false if that version does not continue what was printed
   */
  async #printRest(): Promise<boolean> {
    const cluster = await this.#context.cluster();
    let expected = this.#overlap;
    const offset = this.#position - expected.length;
    const result = await cluster
      .read(this.#name, { ...operationOptions(this.#context), offset })
      .catch((thrown: unknown) => {
        // The file ends before the offset.
        if (offset > 0 && QuorumError.from(thrown).code === "invalid_argument") return undefined;
        throw thrown;
      });
    if (!result) return false;
    const print = async (bytes: Uint8Array): Promise<void> => {
      const overlapLength = Math.min(expected.length, bytes.length);
      if (!expected.subarray(0, overlapLength).equals(bytes.subarray(0, overlapLength))) throw rewritten;
      expected = expected.subarray(overlapLength);
      await this.#write(bytes.subarray(overlapLength));
    };
    try {
      await downloading(result, (content) =>
        result.file.size < this.#position ? Promise.reject(rewritten) : content.writeTo(print),
      );
    } catch (thrown) {
      if (thrown === rewritten) return false;
      throw thrown;
    }
    this.#etag = result.file.etag;
    return true;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await this.#context.terminal.write(bytes);
    this.#position += bytes.length;
    this.#overlap = Buffer.concat([this.#overlap, bytes.subarray(-overlapBytes)]).subarray(-overlapBytes);
  }

  async #startOfLines(size: number, lines: number): Promise<number> {
    if (lines === 0) return size;
    let newlineCount = 0;
    // A newline in the last byte does not start a line.
    for (let end = size - 1; end > 0; end -= searchBytes) {
      const start = Math.max(0, end - searchBytes);
      const bytes = await this.#slice(start, end);
      for (let at = bytes.length - 1; at >= 0; at -= 1) {
        if (bytes[at] === newline && (newlineCount += 1) === lines) return start + at + 1;
      }
    }
    return 0;
  }

  async #slice(start: number, end: number): Promise<Buffer> {
    if (start === end) return Buffer.alloc(0);
    const cluster = await this.#context.cluster();
    const { content } = await cluster.get(this.#name, {
      ...operationOptions(this.#context),
      offset: start,
      length: end - start,
    });
    return Buffer.from(content);
  }

  async #stat(): Promise<FileInfo> {
    return (await (await this.#context.cluster()).stat(this.#name, operationOptions(this.#context))).file;
  }
}
