/**
 * The ids of uploads that belong to one attempt of a mutation (PROTOCOL.md, "An upload for each attempt"). They are
 * derived from the request id, so that a holder can find the mutation's mark: from all of it if it is final, and
 * otherwise from its first half, its *stem*.
 */
import type { Random } from "../ports/random.js";
import { fileHashOf } from "../sync/record-hash.js";

export const requestStemBytes = 8;
/** Without it, two ordinary uploads with similar ids would look like attempts of each other's mutation. */
const mask = 0xa5;

export function newOwnUpload(requestId: Uint8Array, random: Random, { isFinal = false } = {}): Uint8Array {
  const prefix = isFinal ? hashOf(requestId) : maskedStemOf(requestId);
  return Uint8Array.of(...prefix, ...random.bytes(requestId.length - requestStemBytes));
}

export function isOwnUpload({ upload, requestId }: Readonly<Record<"upload" | "requestId", Uint8Array>>): boolean {
  const beginsWith = (prefix: readonly number[]): boolean => prefix.every((byte, at) => upload[at] === byte);
  return upload.length === requestId.length && (beginsWith(maskedStemOf(requestId)) || beginsWith(hashOf(requestId)));
}

function maskedStemOf(requestId: Uint8Array): number[] {
  return Array.from(requestId.subarray(0, requestStemBytes), (byte) => byte ^ mask);
}

/** A program may number its writes, and their ids then share a stem. */
function hashOf(requestId: Uint8Array): number[] {
  const { high, low } = fileHashOf(requestId);
  return [high, low].flatMap((half) => [24, 16, 8, 0].map((shift) => (half >>> shift) & 0xff));
}
