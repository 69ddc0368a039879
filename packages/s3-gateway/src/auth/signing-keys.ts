/**
 * Caches SigV4 signing keys. A key is derived from the secret for one day, region and service, which takes four hashes
 * that need not be repeated for each request.
 */
import { createHmac } from "node:crypto";
import type { AccessCredential } from "@quorumfs/core";
import { LRUCache } from "lru-cache";

// The number of keys cached per credential: enough for today and yesterday, in a few regions.
const keysMax = 8;
// A WeakMap, so that the keys are dropped when a credential is replaced or deleted.
const keysOf = new WeakMap<AccessCredential, LRUCache<string, Buffer>>();

/** @param scope `20130524/us-east-1/s3/aws4_request` */
export function signingKeyOf(credential: AccessCredential, scope: string): Buffer {
  return keysOf.get(credential)?.get(scope) ?? deriveKey(credential.secretKey, scope);
}

/** Call only after a valid signature, so that a caller without the secret can neither fill the cache nor evict keys. */
export function cacheSigningKey(credential: AccessCredential, scope: string, key: Buffer): void {
  const keys = keysOf.get(credential) ?? new LRUCache<string, Buffer>({ max: keysMax });
  if (keys.has(scope)) return;
  keysOf.set(credential, keys.set(scope, key));
}

/** Chains an HMAC over each part of the scope. */
function deriveKey(secretKey: string, scope: string): Buffer {
  return scope
    .split("/")
    .reduce((key, part) => createHmac("sha256", key).update(part).digest(), Buffer.from(`AWS4${secretKey}`));
}
