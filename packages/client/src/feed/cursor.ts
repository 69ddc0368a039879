/** The text form of a cursor: `c1`, then a CRC-32 and the message in base64url. The checksum detects truncation. */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { FeedCursor, type ReadChangesResponse } from "@quorumfs/proto";

const format = "c1";
const checksumBytes = 4;

export function formatCursor(cursor: FeedCursor): string {
  const message = FeedCursor.encode(cursor).finish();
  const checksum = Buffer.alloc(checksumBytes);
  checksum.writeUInt32LE(crc32(message));
  return format + Buffer.concat([checksum, message]).toString("base64url");
}

/** @throws QuorumError `invalid_argument` */
export function parseCursor(text: string): FeedCursor {
  const hasFormat = typeof text === "string" && text.startsWith(format);
  const bytes = Buffer.from(hasFormat ? text.slice(format.length) : "", "base64url");
  const message = bytes.subarray(checksumBytes);
  if (message.length > 0 && bytes.readUInt32LE() === crc32(message)) return FeedCursor.decode(message);
  throw invalidArgument("this is not a cursor of the change feed; pass one exactly as a watch reported it");
}

export function cursorExpired(bucket: string, { expired, wentBack }: ReadChangesResponse): QuorumError {
  const caution = wentBack ? "save what only your copy has, " : "";
  return new QuorumError({
    code: "precondition_failed",
    message: `the cursor for bucket ${bucket} has expired: ${expired}; ${caution}take a new cursor, then list the bucket`,
    details: { cursorExpired: true, ...(wentBack !== undefined && { wentBack }) },
  });
}

/**
 * Whether a watch failed because it cannot resume from its cursor, so that a full pass over the bucket is needed. Unless
 * the error's `details.wentBack` is false, the bucket may have lost files that a copy of it still has.
 */
export function isCursorExpired(error: unknown): boolean {
  return error instanceof QuorumError && error.details.cursorExpired === true;
}
