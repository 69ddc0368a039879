/**
 * Encrypts audit entries on nodes that encrypt their data. The log has its own key, stored next to it and wrapped with
 * a data key of the node. Rotating the data key only rewraps this key, so the hash chain is unaffected.
 */
import { assert } from "@quorumfs/core";
import { decryptGcm, encryptGcm } from "@quorumfs/platform";
import type { KeyRing } from "@quorumfs/storage";
import type { AuditCipher } from "./audit-files.js";

type DataKeys = KeyRing["keys"];

const keyBytes = 32;
// Nonces are random. At five blocks a second, a collision takes millions of years.
const nonceBytes = 12;
const saltBytes = 16;
const purpose = "audit key";

/** Returns fresh random bytes. */
export type RandomBytes = (length: number) => Uint8Array;

export function newAuditKey(randomBytes: RandomBytes): Uint8Array {
  return randomBytes(keyBytes);
}

/** Encrypts the key with the current data key, and returns the line to store. */
export function wrapAuditKey(key: Uint8Array, keys: DataKeys, randomBytes: RandomBytes): string {
  const { number } = keys.current;
  const salt = Buffer.from(randomBytes(saltBytes));
  const wrappingKey = keys.derive(number, purpose, salt);
  assert(wrappingKey !== undefined, "a node has its current data key");
  return `${number} ${salt.toString("hex")} ${encrypt(wrappingKey, key, randomBytes)}\n`;
}

/** @returns undefined if the line is damaged, or its data key is gone */
export function unwrapAuditKey(
  line: string,
  keys: DataKeys,
): { readonly key: Uint8Array; readonly isOutdated: boolean } | undefined {
  const [number = "", salt = "", wrapped = ""] = line.trim().split(" ");
  const wrappingKey = keys.derive(Number(number), purpose, Buffer.from(salt, "hex"));
  const key = wrappingKey && decrypt(wrappingKey, wrapped);
  return key && { key, isOutdated: Number(number) !== keys.current.number };
}

export function auditCipher(key: Uint8Array, randomBytes: RandomBytes): AuditCipher {
  return {
    key,
    encrypt: (text) => encrypt(key, text, randomBytes),
    decrypt: (text) => decrypt(key, text)?.toString("utf8"),
  };
}

function encrypt(key: Uint8Array, plain: Uint8Array, randomBytes: RandomBytes): string {
  const nonce = randomBytes(nonceBytes);
  return Buffer.concat([nonce, ...encryptGcm(plain, { key, nonce })]).toString("base64");
}

function decrypt(key: Uint8Array, text: string): Buffer | undefined {
  const bytes = Buffer.from(text, "base64");
  return decryptGcm(bytes.subarray(nonceBytes), { key, nonce: bytes.subarray(0, nonceBytes) });
}
