/** Values that a browser carries, but that only this cluster's consoles can read or change. Each kind has its own key. */
import type { Random } from "@quorumfs/core";
import { decryptGcm, encryptGcm } from "@quorumfs/platform";

const nonceBytes = 12;

export function seal(value: object, key: Uint8Array, random: Random): string {
  const nonce = random.bytes(nonceBytes);
  const parts = [nonce, ...encryptGcm(Buffer.from(JSON.stringify(value)), { key, nonce })];
  return Buffer.concat(parts).toString("base64url");
}

/** @returns undefined unless {@link seal} has made the text with this key */
export function unseal(text: string, key: Uint8Array): unknown {
  const bytes = Buffer.from(text, "base64url");
  const plain = decryptGcm(bytes.subarray(nonceBytes), { key, nonce: bytes.subarray(0, nonceBytes) });
  return plain && JSON.parse(plain.toString());
}
