import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { assert } from "@quorumfs/core";
import { algorithm, type DataKeys, nonceOf, tagBytes } from "./data-keys.js";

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
    const cipher = createCipheriv(algorithm, this.#key, nonceOf(frameNumber));
    const encrypted = cipher.update(plaintext);
    cipher.final();
    return Buffer.concat([encrypted, cipher.getAuthTag()]);
  }

  /** @returns undefined if this was not written with the same key */
  decrypt(encrypted: Uint8Array, frameNumber: number): Buffer | undefined {
    const end = encrypted.length - tagBytes;
    if (end < 0) return undefined;
    const decipher = createDecipheriv(algorithm, this.#key, nonceOf(frameNumber));
    decipher.setAuthTag(encrypted.subarray(end));
    const plaintext = decipher.update(encrypted.subarray(0, end));
    try {
      decipher.final();
      return plaintext;
    } catch {
      return undefined;
    }
  }
}
