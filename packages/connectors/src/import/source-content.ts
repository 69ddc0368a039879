/** Opens one version in the source as it is stored there, and reads its content to the end. */
import { QuorumError } from "@quorumfs/core";
import { free } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import type { SourceVersion } from "../history/version.js";
import type { S3Stream } from "../s3/adapters/s3-connection.js";
import type { SourceBucket } from "./source-bucket.js";
import { etagOf } from "./source-listing.js";

/**
 * Stores such as R2 unpack an object with `Content-Encoding: gzip` unless the request accepts that. But if it does, they
 * also compress other objects. So gzip is accepted only after an answer that does not look like the listed object.
 */
export async function openStored(source: SourceBucket, version: SourceVersion, method: "GET" | "HEAD") {
  const request = { method, headers: { "x-amz-checksum-mode": "ENABLED" } };
  const plain = await source.open(version, request);
  if (plain.headers["content-encoding"] || likenessOf(plain, version) === likeness.certain) return plain;
  const packed = await source.open(version, { ...request, acceptsGzip: true }).catch((thrown: unknown) => {
    plain.discard();
    throw thrown;
  });
  const isStoredPacked = isPacked(packed) && likenessOf(packed, version) >= likenessOf(plain, version);
  (isStoredPacked ? plain : packed).discard();
  return isStoredPacked ? packed : plain;
}

/** How surely an answer has the stored bytes. A weak ETag is a CDN's sign that it may have changed them. */
const likeness = { none: 0, weakEtag: 1, noLength: 2, weakEtagAndLength: 3, certain: 4 };

function likenessOf({ headers }: S3Stream, { size }: SourceVersion): number {
  const [length, isWeak] = [headers["content-length"], headers["etag"]?.startsWith("W/")];
  if (length === undefined) return isWeak ? likeness.weakEtag : likeness.noLength;
  if (Number(length) !== size) return likeness.none;
  return isWeak ? likeness.weakEtagAndLength : likeness.certain;
}

function isPacked({ headers }: S3Stream): boolean {
  return headers["content-encoding"] === "gzip";
}

/** @throws QuorumError `unavailable` if the answer is about another version than the listed one */
export function requireListed({ etag, size, modifiedMs }: SourceVersion, { headers }: S3Stream): void {
  // The header has whole seconds, and stores round in either direction.
  const isOfOtherTime = Math.abs(dateOf(headers["last-modified"] ?? "").getTime() - modifiedMs) > 1000;
  if (etagOf(headers["etag"] ?? "", size) !== etag || isOfOtherTime) throw changedError();
}

export function changedError(cause?: unknown): QuorumError {
  return new QuorumError({ code: "unavailable", message: "the source does not return it as it has listed it", cause });
}

/**
 * Continues a broken download where it stopped, for as long as each attempt makes progress. The first need not, since
 * it may have run into a time limit while it waited for the answers about the version's tags and locks.
 */
export async function* contentOf(
  source: SourceBucket,
  version: SourceVersion,
  first: S3Stream,
): AsyncGenerator<Uint8Array> {
  for (let stream = first, offset = 0; ;) {
    const offsetBefore = offset;
    try {
      for await (const bytes of stream.body) {
        offset += bytes.length;
        yield bytes;
        free(bytes);
      }
      return;
    } catch (thrown) {
      if ((offset === offsetBefore && stream !== first) || offset >= version.size) throw thrown;
      const headers = { range: `bytes=${offset}-`, "if-match": `"${version.etag}"` };
      stream = await source.open(version, { method: "GET", headers, acceptsGzip: isPacked(first) });
      if (stream.status === 206) continue;
      stream.discard();
      throw thrown;
    }
  }
}
