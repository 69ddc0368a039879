import { Buffer } from "node:buffer";
import { assert } from "@quorumfs/core";
import { decryptGcm, encryptGcm } from "@quorumfs/platform";
import { type DataKeys, nonceOf } from "./data-keys.js";

/** Encrypts journal frames. The nonce is the frame number, which is unique per salt. */
export class FrameCipher {
  readonly #key: Buffer;

  /**
   * @param options.salt the frames' salt
   * @param options.number the data key's number
   */
  constructor({ keys, number, salt }: { readonly keys: DataKeys; readonly number: number; readonly salt: Uint8Array }) {
    const key = keys.derive(number, "journal", salt);
    assert(key !== undefined, "a data key is kept as long as the journal needs it");
    this.#key = key;
  }

  /** @returns ciphertext of the same length, followed by a tag */
  encrypt(plaintext: Uint8Array, frameNumber: number): Buffer {
    return Buffer.concat(encryptGcm(plaintext, { key: this.#key, nonce: nonceOf(frameNumber) }));
  }

  /** @returns undefined if this was not written with the same key */
  decrypt(encrypted: Uint8Array, frameNumber: number): Buffer | undefined {
    return decryptGcm(encrypted, { key: this.#key, nonce: nonceOf(frameNumber) });
  }
}
