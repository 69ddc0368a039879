/** Computes the ETags that content would have, so that `mirror` need not download an object to compare it. */
import { createHash, type Hash } from "node:crypto";
import type { ByteSource } from "@quorumfs/core";
import { partBytesOf } from "../s3/content.js";

/** The parts of MinIO's `mc`. Ours are the same as those of the `aws` command. */
const minioPartBytes = 16 * 1024 * 1024;

/**
 * @param like a listed ETag, which tells the number of parts
 * @returns the MD5, and the ETag of an upload in that many parts if they can have a usual size
 */
export async function etagsOf(
  content: ByteSource,
  { size, like }: { readonly size: number; readonly like: string },
): Promise<readonly string[]> {
  const count = Number(/-(\d+)$/.exec(like)?.[1]);
  const partBytes = [partBytesOf(size), minioPartBytes].find((bytes) => Math.ceil(size / bytes) === count);
  const [whole, ofParts] = [createHash("md5"), createHash("md5")];
  let part: Hash | undefined;
  let filled = 0;
  await content.writeTo((fragment) => {
    whole.update(fragment);
    if (partBytes === undefined) return;
    for (let at = 0; at < fragment.length;) {
      const bytes = fragment.subarray(at, at + partBytes - filled);
      (part ??= createHash("md5")).update(bytes);
      at += bytes.length;
      filled = (filled + bytes.length) % partBytes;
      if (filled > 0) continue;
      ofParts.update(part.digest());
      part = undefined;
    }
  });
  if (part) ofParts.update(part.digest());
  return [whole.digest("hex"), ...(partBytes === undefined ? [] : [`${ofParts.digest("hex")}-${count}`])];
}
