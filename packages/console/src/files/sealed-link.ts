/**
 * A share link that the console serves itself. It is stored nowhere: it holds the file's name and the login of whoever
 * made it, encrypted, so that only a console of this cluster can read or change them.
 */
import { createCipheriv, createDecipheriv } from "node:crypto";
import type { KeyPair, Random } from "@quorumfs/core";

export interface SealedLink extends KeyPair {
  /** The name of the access key. */
  readonly key: string;
  readonly bucket: string;
  readonly path: string;
  readonly method: "GET" | "PUT";
  readonly expiresAtMs: number;
}

const cipherName = "aes-256-gcm";
const nonceBytes = 12;
const authTagLength = 16;

export function sealLink(link: SealedLink, linkKey: Uint8Array, random: Random): string {
  const nonce = random.bytes(nonceBytes);
  const cipher = createCipheriv(cipherName, linkKey, nonce, { authTagLength });
  const parts = [nonce, cipher.update(JSON.stringify(link)), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(parts).toString("base64url");
}

/** @returns undefined unless {@link sealLink} has made the text with this key */
export function unsealLink(text: string, linkKey: Uint8Array): SealedLink | undefined {
  const bytes = Buffer.from(text, "base64url");
  if (bytes.length < nonceBytes + authTagLength) return undefined;
  const decipher = createDecipheriv(cipherName, linkKey, bytes.subarray(0, nonceBytes), { authTagLength });
  decipher.setAuthTag(bytes.subarray(-authTagLength));
  try {
    const plain = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -authTagLength)), decipher.final()]);
    return JSON.parse(plain.toString()) as SealedLink;
  } catch {
    return undefined;
  }
}
