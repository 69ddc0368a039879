/**
 * Encrypts the content that only the cluster's disks had encrypted, under the backup's own key. It has the format of
 * an encrypted object's part, whose random salt gives each file a key of its own.
 */
import { type ByteSource, QuorumError, type Random } from "@quorumfs/core";
import { deriveKey, encrypted, lendOnce, RangeDecryption } from "@quorumfs/platform";
import type { Entry } from "./format.js";

const fingerprintBytes = 6;

export class ContentKey {
  readonly fingerprint: string;
  readonly #key: Uint8Array;

  constructor(secretsKey: Uint8Array) {
    this.#key = deriveKey(secretsKey, "backup content");
    this.fingerprint = deriveKey(secretsKey, "backup fingerprint").toString("hex", 0, fingerprintBytes);
  }

  seal(plaintext: ByteSource, size: number, random: Random): ByteSource {
    return encrypted(plaintext, { dataKey: this.#key, number: 0, size, random });
  }

  open({ path, size }: Entry, stored: ByteSource): ByteSource {
    const object = { name: path, dataKey: this.#key, parts: [{ size, count: 1, step: 0 }] };
    const decryption = new RangeDecryption(object, { offset: 0, length: size });
    return { writeTo: (sink) => stored.writeTo((fragment) => lendOnce(decryption.push(fragment), sink)) };
  }
}

/** @returns undefined unless the entry needs a key, and this is not the one */
export function keyRefusal({ sealed }: Entry, key: ContentKey | undefined): QuorumError | undefined {
  if (!sealed || sealed.key === key?.fingerprint) return undefined;
  const advice = key ? "--secrets-key is not the key that it was saved with" : "add --secrets-key FILE";
  return new QuorumError({ code: "permission_denied", message: `it is encrypted in the backup; ${advice}` });
}

/** Call it only if there is no {@link keyRefusal}. */
export function openedContent(entry: Entry, stored: ByteSource, key: ContentKey | undefined): ByteSource {
  return entry.sealed && key ? key.open(entry, stored) : stored;
}
