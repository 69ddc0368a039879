/** Values that a browser carries, but that only this cluster's consoles can read or change. Each kind has its own key. */
import { createCipheriv, createDecipheriv } from "node:crypto";
import type { Random } from "@quorumfs/core";

const cipherName = "aes-256-gcm";
const nonceBytes = 12;
const authTagLength = 16;

export function seal(value: object, key: Uint8Array, random: Random): string {
  const nonce = random.bytes(nonceBytes);
  const cipher = createCipheriv(cipherName, key, nonce, { authTagLength });
  const parts = [nonce, cipher.update(JSON.stringify(value)), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(parts).toString("base64url");
}

/** @returns undefined unless {@link seal} has made the text with this key */
export function unseal(text: string, key: Uint8Array): unknown {
  const bytes = Buffer.from(text, "base64url");
  if (bytes.length < nonceBytes + authTagLength) return undefined;
  const decipher = createDecipheriv(cipherName, key, bytes.subarray(0, nonceBytes), { authTagLength });
  decipher.setAuthTag(bytes.subarray(-authTagLength));
  try {
    const plain = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -authTagLength)), decipher.final()]);
    return JSON.parse(plain.toString());
  } catch {
    return undefined;
  }
}
