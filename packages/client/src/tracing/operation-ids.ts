import type { Random } from "@quorumfs/core";

const idBytes = 16;
const prefixBytes = 10;
// Ids share one buffer, because allocating one each would cost several times as much as the id itself.
const idsPerBuffer = 128;

/** Ids for operations without a request id: a client prefix plus a counter. Used only in logs. */
export class OperationIds {
  readonly #random: Random;
  #prefix: Uint8Array | undefined;
  #buffer = new Uint8Array(0);
  #usedBytes = 0;
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** 16 bytes. */
  next(): Uint8Array {
    if (this.#usedBytes === this.#buffer.length) {
      this.#buffer = new Uint8Array(idBytes * idsPerBuffer);
      this.#usedBytes = 0;
    }
    const id = this.#buffer.subarray(this.#usedBytes, this.#usedBytes + idBytes);
    this.#usedBytes += idBytes;
    id.set((this.#prefix ??= this.#random.bytes(prefixBytes)));
    const count = (this.#count += 1);
    id[12] = count >>> 24;
    id[13] = count >>> 16;
    id[14] = count >>> 8;
    id[15] = count;
    return id;
  }
}
