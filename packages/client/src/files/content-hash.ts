import { hash } from "node:crypto";
import { corrupt, partsEtagPrefixBytes, type Random } from "@quorumfs/core";
import type { FileInfo } from "../model/file.js";

export function sha256(bytes: Uint8Array): Uint8Array {
  // Buffer.from takes memory from Node's pool. Allocating a buffer would cost as much as hashing a small file.
  return Buffer.from(hash("sha256", bytes, "binary"), "latin1");
}

/**
 * Verifies the content and copies it for the caller.
 * @throws QuorumError `corrupt` if it does not match its hash
 */
export function verifiedContent(file: FileInfo, content: Uint8Array): Uint8Array {
  if (content.length !== file.size || hash("sha256", content, "hex") !== file.etag) {
    throw corrupt(`the content of ${file.name} that was received does not match its SHA-256`);
  }
  // Copy it: the content is a view into a batch of up to a megabyte, which it would otherwise keep alive.
  return Uint8Array.prototype.slice.call(content);
}

/** For content whose SHA-256 is not known. It has the form of an etag of parts, so nobody compares it with a hash. */
export function randomEtag(random: Random): Uint8Array {
  return Uint8Array.from(random.bytes(32)).fill(0, 0, partsEtagPrefixBytes);
}
