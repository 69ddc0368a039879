import { hash } from "node:crypto";

/** The 32-byte SHA-256 of the content. */
export function etagOf(content: Uint8Array): Uint8Array {
  return hash("sha256", content, "buffer");
}

/**
 * Whether the content matches the etag. The digest is compared as a binary string, because this runs on every read and
 * vote, and allocating a buffer costs as much as the hash.
 */
export function hasEtag(content: Uint8Array, etag: Uint8Array): boolean {
  const digest = hash("sha256", content, "binary");
  if (digest.length !== etag.length) return false;
  for (let index = 0; index < etag.length; index += 1) if (digest.charCodeAt(index) !== etag[index]) return false;
  return true;
}
