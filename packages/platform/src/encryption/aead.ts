/** AES-256-GCM under keys that HKDF-SHA-256 derives, one for each purpose and salt. */
import { type CipherGCM, createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import type { Random } from "@quorumfs/core";

export const objectKeyBytes = 32;
export const saltBytes = 16;
export const nonceBytes = 12;
export const tagBytes = 16;
const algorithm = "aes-256-gcm";

export function deriveKey(key: Uint8Array, purpose: string, salt: Uint8Array = new Uint8Array(0)): Buffer {
  return Buffer.from(hkdfSync("sha256", key, salt, `quorumfs object 1 ${purpose}`, objectKeyBytes));
}

interface KeyAndNonce {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  /** Not encrypted, but covered by the tag. */
  readonly context?: Uint8Array;
}

/** For plaintext that comes in fragments. End it with {@link tagOf}. */
export function startCipher({ key, nonce, context }: KeyAndNonce): CipherGCM {
  const cipher = createCipheriv(algorithm, key, nonce);
  return context ? cipher.setAAD(context) : cipher;
}

export function tagOf(cipher: CipherGCM): Buffer {
  cipher.final();
  return cipher.getAuthTag();
}

export function encrypt(plaintext: Uint8Array, keyAndNonce: KeyAndNonce): [text: Buffer, tag: Buffer] {
  const cipher = startCipher(keyAndNonce);
  return [cipher.update(plaintext), tagOf(cipher)];
}

/** @returns undefined unless the tag at the end of `encrypted` is right */
export function decrypt(encrypted: Uint8Array, { key, nonce, context }: KeyAndNonce): Buffer | undefined {
  if (encrypted.length < tagBytes) return undefined;
  const decipher = createDecipheriv(algorithm, key, nonce).setAuthTag(encrypted.subarray(-tagBytes));
  if (context) decipher.setAAD(context);
  const plaintext = decipher.update(encrypted.subarray(0, -tagBytes));
  try {
    decipher.final();
    return plaintext;
  } catch {
    return undefined;
  }
}

/** Encrypts a short value. @returns a random salt, a random nonce, the ciphertext and its tag, in base64 */
export function sealValue(value: Uint8Array, options: { key: Uint8Array; purpose: string; random: Random }): string {
  const [salt, nonce] = [options.random.bytes(saltBytes), options.random.bytes(nonceBytes)];
  const key = deriveKey(options.key, options.purpose, salt);
  return Buffer.concat([salt, nonce, ...encrypt(value, { key, nonce })]).toString("base64");
}

/** @returns undefined if the key or the purpose is another, or the text was changed */
export function openValue(sealed: string, options: { key: Uint8Array; purpose: string }): Buffer | undefined {
  const bytes = Buffer.from(sealed, "base64");
  const key = deriveKey(options.key, options.purpose, bytes.subarray(0, saltBytes));
  const start = saltBytes + nonceBytes;
  return decrypt(bytes.subarray(start), { key, nonce: bytes.subarray(saltBytes, start) });
}
