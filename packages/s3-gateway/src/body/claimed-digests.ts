import { type ChecksumAlgorithm, checksumAlgorithms, parseChecksumAlgorithm } from "@quorumfs/platform";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";

/** The digests that a client declares for its body, apart from the signature. */
export interface ClaimedDigests {
  /** In lower-case hex. */
  readonly md5: string | undefined;
  readonly checksum: ClaimedChecksum | undefined;
}

export interface ClaimedChecksum {
  readonly algorithm: ChecksumAlgorithm;
  /** In base64; undefined means that it comes in the trailer. */
  readonly value: string | undefined;
}

const prefix = "x-amz-checksum-";
// Headers with the same prefix that do not carry a checksum.
const nonChecksumSuffixes = new Set(["algorithm", "mode", "type"]);

/** @throws S3Error `InvalidDigest`, `InvalidRequest` */
export function claimedDigestsOf(headers: RequestHead["headers"]): ClaimedDigests {
  return { md5: claimedMd5(headers["content-md5"]), checksum: claimedChecksum(headers) };
}

function claimedMd5(base64: string | undefined): string | undefined {
  if (base64 === undefined) return undefined;
  const bytes = Buffer.from(base64, "base64");
  if (bytes.length === 16 && bytes.toString("base64") === base64) return bytes.toString("hex");
  throw new S3Error("InvalidDigest", "The Content-MD5 you specified is not valid.");
}

function claimedChecksum(headers: RequestHead["headers"]): ClaimedChecksum | undefined {
  const sdkAlgorithm = headers["x-amz-sdk-checksum-algorithm"];
  // Called only to reject an unsupported algorithm.
  if (sdkAlgorithm !== undefined) algorithmOf(sdkAlgorithm);
  const claims: ClaimedChecksum[] = [];
  for (const header in headers) {
    if (!header.startsWith(prefix)) continue;
    const name = header.slice(prefix.length);
    if (!nonChecksumSuffixes.has(name)) claims.push({ algorithm: algorithmOf(name), value: headers[header] });
  }
  for (const trailer of headers["x-amz-trailer"]?.split(",") ?? []) {
    const name = trailer.trim().toLowerCase();
    if (name.startsWith(prefix)) claims.push({ algorithm: algorithmOf(name.slice(prefix.length)), value: undefined });
  }
  if (claims.length <= 1) return claims[0];
  throw new S3Error(
    "InvalidRequest",
    "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.",
  );
}

/** @throws S3Error `InvalidRequest` */
export function algorithmOf(name: string): ChecksumAlgorithm {
  const algorithm = parseChecksumAlgorithm(name);
  if (algorithm) return algorithm;
  throw new S3Error(
    "InvalidRequest",
    `Checksum algorithm provided is unsupported. Please try again with any of the valid types: [${checksumAlgorithms.join(", ")}]`,
  );
}

export function checksumHeaderOf(algorithm: ChecksumAlgorithm): string {
  return prefix + algorithm.toLowerCase();
}
