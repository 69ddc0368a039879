/**
 * A SHA-256 whose state can be saved and restored, unlike Node's, so that an append can continue the file's hash. It is
 * slower than Node's, which is why nothing else uses it.
 */
import type { IHasher } from "hash-wasm";
import { toHex } from "../model/hex.js";

let createHasher: (() => Promise<IHasher>) | undefined;

export class SavedSha256 {
  readonly #hasher: IHasher;

  private constructor(hasher: IHasher) {
    this.#hasher = hasher;
  }

  /** Starts an empty hash. */
  static async start(): Promise<SavedSha256> {
    // Loaded on the first append, so that other programs do not pay for it.
    createHasher ??= (await import("hash-wasm")).createSHA256;
    return new SavedSha256((await createHasher()).init());
  }

  /**
   * Restores a saved state.
   *
   * @param etag the hexadecimal SHA-256 of the bytes hashed so far
   * @returns undefined if the state does not match `etag`, or is from another release of the library
   */
  static async resume(state: Uint8Array, etag: string): Promise<SavedSha256 | undefined> {
    if (state.length === 0) return undefined;
    const hash = await SavedSha256.start();
    try {
      hash.#hasher.load(state);
    } catch {
      return undefined;
    }
    return toHex(hash.digest()) === etag ? hash : undefined;
  }

  update(bytes: Uint8Array): void {
    this.#hasher.update(bytes);
  }

  save(): Uint8Array {
    return this.#hasher.save();
  }

  /** The digest so far; hashing can continue afterwards. */
  digest(): Uint8Array {
    const state = this.#hasher.save();
    const digest = this.#hasher.digest("binary");
    this.#hasher.load(state);
    return digest;
  }
}
