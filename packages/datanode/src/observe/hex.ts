/** Converts bytes to hex lazily, so that a suppressed log line costs nothing. */
export class Hex {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  toJSON(): string {
    return this.#bytes.toHex();
  }
}
