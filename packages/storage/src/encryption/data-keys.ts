/**
 * The keys that encrypt a node's data. They are never used directly: each file and each process run derives its own key
 * from a random salt, so a nonce can be a simple counter and never repeats under one key.
 */
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { assert } from "@quorumfs/core";

export const dataKeyBytes = 32;
export const saltBytes = 16;

/** AES-256-GCM everywhere, with Node's default tag length. */
export const algorithm = "aes-256-gcm";
export const tagBytes = 16;
export const nonceBytes = 12;

export interface DataKey {
  /** The key's number, which starts at 1 and grows with each rotation. */
  readonly number: number;
  readonly bytes: Uint8Array;
}

export class DataKeys {
  /** The data keys, oldest first. There are several while data under older keys is being re-encrypted. */
  readonly all: readonly DataKey[];
  /** The key for all new writes. */
  readonly current: DataKey;

  constructor(all: readonly DataKey[]) {
    const current = all.at(-1);
    assert(current !== undefined, "a node that encrypts has a key");
    this.all = all;
    this.current = current;
  }

  /** @returns undefined if there is no such key (any more) */
  derive(number: number, purpose: string, salt: Uint8Array): Buffer | undefined {
    const key = this.all.find((candidate) => candidate.number === number);
    return key && derivedKey(key.bytes, purpose, salt);
  }
}

/** HMAC-SHA-256 as a pseudo-random function: 32 bytes that reveal nothing about `key` or other derived keys. */
export function derivedKey(key: Uint8Array, purpose: string, salt: Uint8Array): Buffer {
  return createHmac("sha256", key).update(`quorumfs ${purpose}\0`).update(salt).digest();
}

/** The nonce for the block or frame with this number. */
export function nonceOf(number: number): Buffer {
  const nonce = Buffer.alloc(nonceBytes);
  nonce.writeUIntLE(number, 0, 6);
  return nonce;
}
