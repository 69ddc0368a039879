import { fileBytesMax, invalidArgument, QuorumError } from "@quorumfs/core";
import type { FileContent } from "../../model/file.js";

/** Reads the caller's content once, piece by piece. */
export class ContentReader {
  readonly #name: string;
  readonly #iterator: Iterator<unknown> | AsyncIterator<unknown>;
  /** The expected length, if it was given or can be determined. */
  readonly size: number | undefined;
  /** Whether pieces from {@link next} stay unchanged until the transfer ends; other sources may reuse their memory. */
  readonly keepsPieces: boolean;
  #bytesRead = 0;
  #ended = false;

  /**
   * @param options.size the length that the caller declared
   * @throws QuorumError `invalid_argument`
   */
  constructor(name: string, content: FileContent, options: { readonly size?: number | undefined } = {}) {
    this.#name = name;
    const actualSize = lengthOf(content);
    const { size = actualSize } = options;
    if (size !== undefined) this.#checkSize(size);
    if (actualSize !== undefined && actualSize !== size) throw this.#sizeMismatch(actualSize, size);
    this.size = size;
    this.keepsPieces = actualSize !== undefined;
    try {
      this.#iterator = iteratorOf(name, content);
    } catch (cause) {
      // The stream already has another reader.
      throw unreadableError(name, cause);
    }
  }

  /**
   * The next non-empty piece, or undefined at the end. The source owns it and may overwrite it later.
   *
   * @throws QuorumError `invalid_argument` if the length is not as declared, or what the source has thrown, as `cause`
   */
  async next(): Promise<Uint8Array | undefined> {
    while (!this.#ended) {
      const result = await this.#nextFromSource();
      if (result.done === true) {
        this.#ended = true;
        if (this.size !== undefined && this.#bytesRead !== this.size)
          throw this.#sizeMismatch(this.#bytesRead, this.size);
        return undefined;
      }
      const piece = this.#checkPiece(result.value);
      if (piece.length > 0) return piece;
    }
    return undefined;
  }

  async #nextFromSource(): Promise<IteratorResult<unknown>> {
    try {
      return await this.#iterator.next();
    } catch (cause) {
      this.#ended = true;
      throw unreadableError(this.#name, cause);
    }
  }

  #checkPiece(piece: unknown): Uint8Array {
    if (!(piece instanceof Uint8Array)) {
      throw invalidArgument(`the content of ${this.#name} must consist of Uint8Array, not ${typeof piece}`);
    }
    this.#bytesRead += piece.length;
    this.#checkSize(this.#bytesRead);
    if (this.size !== undefined && this.#bytesRead > this.size)
      throw this.#sizeMismatch(`${this.#bytesRead} or more`, this.size);
    return piece;
  }

  #checkSize(size: number): void {
    if (Number.isSafeInteger(size) && size >= 0 && size <= fileBytesMax) return;
    throw invalidArgument(`${this.#name} would be ${size} bytes; the limit is ${fileBytesMax} bytes (5 TiB)`);
  }

  #sizeMismatch(actual: number | string, size: number | undefined): QuorumError {
    return invalidArgument(`the content of ${this.#name} has ${actual} bytes, not the declared ${size}`);
  }

  /** Releases the source if it has not ended, without waiting for it. Idempotent. */
  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    void this.#closeSource();
  }

  async #closeSource(): Promise<void> {
    try {
      await this.#iterator.return?.();
    } catch {
      // Ignored: the transfer already has its error.
    }
  }
}

function lengthOf(content: FileContent): number | undefined {
  if (content instanceof Uint8Array) return content.length;
  if (content instanceof Blob) return content.size;
  return typeof content === "string" ? Buffer.byteLength(content) : undefined;
}

function iteratorOf(name: string, content: FileContent): Iterator<unknown> | AsyncIterator<unknown> {
  if (typeof content === "string") return [Buffer.from(content)].values();
  if (content instanceof Uint8Array) return [content].values();
  if (content instanceof Blob) return content.stream()[Symbol.asyncIterator]();
  if (Symbol.asyncIterator in content) return content[Symbol.asyncIterator]();
  if (Symbol.iterator in content) return content[Symbol.iterator]();
  throw invalidArgument(`the content of ${name} must be bytes, text, a Blob, a stream or an iterable of Uint8Array`);
}

function unreadableError(name: string, cause: unknown): QuorumError {
  const code = cause instanceof QuorumError ? cause.code : "invalid_argument";
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new QuorumError({ code, message: `the content of ${name} could not be read: ${reason}`, cause });
}
