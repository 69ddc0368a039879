/**
 * The bodies of MinIO's admin API that may hold secrets are encrypted with the caller's own secret:
 *
 *     salt (32 bytes) | suite (1) | nonce (8) | fragments of 16 KiB, each followed by its tag (16)
 *
 * A fragment's nonce ends in its number, from 1. Its associated data says whether it is the last one, so that a body
 * cannot be cut short, and has the tag of an empty fragment number 0.
 */
import { type CipherGCMTypes, createCipheriv, createDecipheriv, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import type { Random, Sharer } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";
import { argon2Key } from "./adapters/argon2.js";

const saltBytes = 32;
const headBytes = saltBytes + 1 + 8;
const fragmentBytes = 16 * 1024;
const tagBytes = 16;

export interface Sealer {
  readonly secretKey: string;
  readonly sharer: Sharer;
  /** Ends the wait for the key. */
  readonly signal: AbortSignal;
}

/** By number. Clients choose the second on processors without AES, and the third in their builds for FIPS. */
const suites = [
  { cipher: "aes-256-gcm", keyOf: argon2Key },
  { cipher: "chacha20-poly1305", keyOf: argon2Key },
  {
    cipher: "aes-256-gcm",
    keyOf: (secret: string, salt: Uint8Array) => promisify(pbkdf2)(secret, salt, 8192, 32, "sha256"),
  },
];

/** Uses the first suite, which all clients know. */
export async function seal(content: Uint8Array, sealer: Sealer, random: Random): Promise<Uint8Array> {
  const head = Buffer.concat([random.bytes(saltBytes), Uint8Array.of(0), random.bytes(8)]);
  const { cipher, key, nonceOf, associatedOf } = await streamOf(head, sealer);
  const sealed = fragmentsOf(content, fragmentBytes).flatMap((fragment, index, { length }) => {
    const encryption = createCipheriv(cipher, key, nonceOf(index + 1)).setAAD(associatedOf(index === length - 1));
    return [encryption.update(fragment), encryption.final(), encryption.getAuthTag()];
  });
  return Buffer.concat([head, ...sealed]);
}

/** @throws S3Error `InvalidRequest` if the body is damaged, or was encrypted with another secret */
export async function unseal(body: Uint8Array, sealer: Sealer): Promise<Uint8Array> {
  if (body.length < headBytes + tagBytes) throw unreadable();
  const { cipher, key, nonceOf, associatedOf } = await streamOf(body.subarray(0, headBytes), sealer);
  try {
    const fragments = fragmentsOf(body.subarray(headBytes), fragmentBytes + tagBytes);
    const opened = fragments.flatMap((fragment, index) => {
      const decryption = createDecipheriv(cipher, key, nonceOf(index + 1), { authTagLength: tagBytes });
      decryption.setAAD(associatedOf(index === fragments.length - 1)).setAuthTag(fragment.subarray(-tagBytes));
      return [decryption.update(fragment.subarray(0, -tagBytes)), decryption.final()];
    });
    return Buffer.concat(opened);
  } catch (cause) {
    throw unreadable(cause);
  }
}

async function streamOf(head: Uint8Array, sealer: Sealer) {
  const suite = suites[head[saltBytes] ?? -1];
  if (!suite) throw unreadable();
  // Node.js has the same calls for both ciphers, under different types.
  const cipher = suite.cipher as CipherGCMTypes;
  const key = await suite.keyOf(sealer.secretKey, head.subarray(0, saltBytes), sealer);
  const nonceOf = (number: number): Buffer => {
    const nonce = Buffer.concat([head.subarray(saltBytes + 1)], 12);
    nonce.writeUInt32LE(number, 8);
    return nonce;
  };
  const empty = createCipheriv(cipher, key, nonceOf(0));
  empty.final();
  const tag = empty.getAuthTag();
  return {
    cipher,
    key,
    nonceOf,
    associatedOf: (isLast: boolean) => Buffer.concat([Uint8Array.of(isLast ? 0x80 : 0), tag]),
  };
}

/** At least one, which may be empty. */
function fragmentsOf(bytes: Uint8Array, size: number): Uint8Array[] {
  const length = Math.max(1, Math.ceil(bytes.length / size));
  return Array.from({ length }, (_, index) => bytes.subarray(index * size, (index + 1) * size));
}

function unreadable(cause?: unknown): S3Error {
  return new S3Error("InvalidRequest", "The body is not encrypted with the secret that signed the request.", { cause });
}
