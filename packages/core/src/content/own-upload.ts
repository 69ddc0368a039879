/**
 * The ids of uploads that belong to one attempt of a mutation (PROTOCOL.md, "An upload for each attempt"). They are
 * derived from the first half of the request id, its *stem*, so that a holder can find the mutation's mark.
 */
import type { Random } from "../ports/random.js";

export const requestStemBytes = 8;
/** Without it, two ordinary uploads with similar ids would look like attempts of each other's mutation. */
const mask = 0xa5;

export function newOwnUpload(requestId: Uint8Array, random: Random): Uint8Array {
  const stem = Array.from(requestId.subarray(0, requestStemBytes), (byte) => byte ^ mask);
  return Uint8Array.of(...stem, ...random.bytes(requestId.length - requestStemBytes));
}

export function isOwnUpload({ upload, requestId }: Readonly<Record<"upload" | "requestId", Uint8Array>>): boolean {
  const stem = requestId.subarray(0, requestStemBytes);
  return upload.length === requestId.length && stem.every((byte, at) => upload[at] === (byte ^ mask));
}
