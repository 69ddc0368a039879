import { invalidArgument, fragmentBytesMax, QuorumError } from "@quorumfs/core";
import { pageBytes, plainBuffers } from "@quorumfs/platform";
import { messageBytesMax } from "./limits.js";

// The header of a gRPC message: a one-byte compression flag and a four-byte length.
export const frameHeaderBytes = 5;

/**
 * Only messages about the size of a chunk fragment use pooled buffers. The others are votes, whose buffers are never
 * returned.
 */
const isPooled = (length: number): boolean => length >= fragmentBytesMax / 2 && length <= fragmentBytesMax + pageBytes;

const noBytes = Buffer.alloc(0);

/**
 * Splits a byte stream into gRPC messages. A message that arrives in one piece is not copied. One that arrives in
 * several is assembled in its own buffer, so that the input buffers can be released at once.
 */
export class FrameReader {
  /** Input that has not been parsed yet. */
  #unparsed: Buffer = noBytes;
  /** An incomplete message, and how many of its bytes have arrived. */
  #partial: Buffer | undefined;
  #filled = 0;

  push(chunk: Buffer): void {
    this.#unparsed = this.#unparsed.length === 0 ? chunk : Buffer.concat([this.#unparsed, chunk]);
  }

  /**
   * Returns the next complete message.
   *
   * @throws QuorumError `resource_exhausted` as soon as a message says that it is larger than {@link messageBytesMax};
   *   `invalid_argument` for a compressed one, since we announce no compression
   */
  next(): Buffer | undefined {
    if (this.#partial !== undefined) return this.#fillPartial(this.#partial);
    if (this.#unparsed.length < frameHeaderBytes) return undefined;
    const length = lengthOf(this.#unparsed);
    const bytes = this.#take(frameHeaderBytes, length);
    if (bytes.length === length) return bytes;
    const partial = isPooled(length) ? plainBuffers.take(length) : Buffer.allocUnsafeSlow(length);
    partial.set(bytes);
    this.#partial = partial;
    this.#filled = bytes.length;
    return undefined;
  }

  #fillPartial(partial: Buffer): Buffer | undefined {
    const bytes = this.#take(0, partial.length - this.#filled);
    partial.set(bytes, this.#filled);
    this.#filled += bytes.length;
    if (this.#filled < partial.length) return undefined;
    this.#partial = undefined;
    return partial;
  }

  /** Skips `skip` bytes of the input, then takes up to `length`. */
  #take(skip: number, length: number): Buffer {
    const end = skip + length;
    const taken = this.#unparsed.subarray(skip, end);
    this.#unparsed = this.#unparsed.length > end ? this.#unparsed.subarray(end) : noBytes;
    return taken;
  }
}

function lengthOf(frame: Buffer): number {
  const length = frame.readUInt32BE(1);
  if (length > messageBytesMax) {
    const message = `a message of ${length} bytes exceeds the limit of ${messageBytesMax}`;
    throw new QuorumError({ code: "resource_exhausted", message });
  }
  if (frame[0] !== 0) {
    throw invalidArgument("messages on this stream must not be compressed");
  }
  return length;
}
