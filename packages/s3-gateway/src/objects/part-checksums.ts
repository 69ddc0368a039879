/**
 * An object's attributes have room for the checksums of few parts: 48 with SHA-256. Those of a larger object are
 * computed from its content when a client asks. So they need no place in a backup or at a second site. Clients can
 * verify them against the object's checksum, which is always stored.
 */
import type { FileInfo } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type ContentFacts, loadChecksum, runningChecksum } from "@quorumfs/platform";
import { customerKeyOf } from "../encryption/headers.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import type { PartLocation } from "./object-parts.js";
import type { ObjectVersion } from "./object-version.js";
import { readContent } from "./read-content.js";

export interface FoundObject {
  readonly version: ObjectVersion;
  readonly file: FileInfo;
  readonly facts: ContentFacts;
}

/**
 * Reads the part if its checksum is not stored, and the object's cannot be verified without it.
 *
 * @throws S3Error `SlowDown` if the object has been replaced
 */
export async function withChecksum(
  call: Call,
  { version, file, facts }: FoundObject,
  part: PartLocation,
): Promise<PartLocation> {
  const { checksum } = facts;
  if (part.checksum || checksum?.type !== "COMPOSITE") return part;
  await loadChecksum(checksum.algorithm);
  const check = ({ etag }: FileInfo): void => {
    if (etag !== file.etag) throw replacedError();
  };
  const { offset, length } = part;
  const options = { offset, length, check, customerKey: customerKeyOf(call), signal: call.signal };
  const { download } = await readContent(call, version, options).catch((thrown: unknown) => {
    // The SDK refuses an offset past the end.
    throw QuorumError.from(thrown).code === "invalid_argument" ? replacedError(thrown) : thrown;
  });
  const sum = runningChecksum(checksum.algorithm);
  await download.writeTo((bytes) => sum.update(bytes));
  return { ...part, checksum: { ...checksum, value: sum.digest() } };
}

function replacedError(cause?: unknown): S3Error {
  return new S3Error("SlowDown", "The object was replaced while it was read. Please try again.", { cause });
}
