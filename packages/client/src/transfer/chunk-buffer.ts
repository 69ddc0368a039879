import { crc32c } from "@quorumfs/platform";

/** The bytes of one chunk being uploaded. All replicas are sent from the same memory. */
export class ChunkBuffer {
  readonly capacity: number;
  readonly #memory: Buffer;
  #size = 0;

  /** @param capacity bytes, up to a chunk */
  constructor(capacity: number) {
    this.capacity = capacity;
    this.#memory = Buffer.allocUnsafeSlow(capacity);
  }

  /** Bytes of content. */
  get size(): number {
    return this.#size;
  }

  clear(): void {
    this.#size = 0;
  }

  /** Takes as many bytes as there is room for. @returns how many */
  append(bytes: Uint8Array): number {
    const taken = Math.min(bytes.length, this.capacity - this.#size);
    this.#memory.set(taken === bytes.length ? bytes : bytes.subarray(0, taken), this.#size);
    this.#size += taken;
    return taken;
  }

  /** Adds `bytes` to the size. @returns the memory for them, which the caller fills */
  extend(bytes: number): Uint8Array {
    this.#size += bytes;
    return this.#memory.subarray(this.#size - bytes, this.#size);
  }

  /** The content; not a copy, so it is valid until the buffer is reused. */
  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#size);
  }

  /** CRC-32C of the content. */
  checksum(): number {
    return crc32c(this.bytes);
  }
}
