import { checkManifest, invalidArgument, type ReplicaState, type Value } from "@quorumfs/core";
import { decodeManifest } from "@quorumfs/rpc";
import { hasEtag } from "./content-etag.js";

/**
 * Whether a value's content, if present, is intact. Inline bytes must match the value's SHA-256; a manifest must match
 * its own checksum and add up to the value's size.
 */
export function isContentIntact({ content, etag, size }: Value): boolean {
  switch (content.kind) {
    case "inline":
      return hasEtag(content.bytes, etag);
    case "manifest":
      return isManifestOf(content.bytes, size);
    case "omitted":
    case "none":
      return true;
  }
}

/**
 * Checks content on arrival, so that data corrupted by the network or the sender's memory is never stored.
 *
 * @throws QuorumError `invalid_argument`
 */
export function checkContentIntact(value: Value): void {
  if (isContentIntact(value)) return;
  throw invalidArgument("the content does not match its checksum; send it again");
}

function isManifestOf(bytes: Uint8Array, size: number): boolean {
  try {
    checkManifest(decodeManifest(bytes), size);
    return true;
  } catch {
    return false;
  }
}

/** Size in the record. For a large file, that is the size of its manifest. */
export function contentBytesOf({ content }: Value): number {
  return content.kind === "inline" || content.kind === "manifest" ? content.bytes.byteLength : 0;
}

/**
 * Whether the content in a reply matches its value's checksum. A mismatch means that the content was damaged in
 * transit, or in a way that the record's checksum missed.
 */
export function contentMatches(reply: ReplicaState): boolean {
  return reply.value === undefined || isContentIntact(reply.value);
}
