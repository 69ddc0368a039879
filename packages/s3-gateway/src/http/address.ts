/** The bucket and key that a request targets, in path style or virtual-hosted style. */
import { pathBytesMax } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";
import { decodePercent, type RequestHead } from "./request-head.js";

export interface Address {
  /** Undefined for a service-level request. */
  readonly bucket: string | undefined;
  /** Undefined for a bucket-level request. */
  readonly key: string | undefined;
  /** The client has sent the key with a leading slash, which its bucket drops. */
  readonly hadLeadingSlash?: boolean;
  /** Whether the bucket is in the host name instead of the path. */
  readonly isBucketInHost: boolean;
}

/**
 * @param domains in lower case; `BUCKET.DOMAIN` names a bucket
 * @throws S3Error `InvalidBucketName`, `InvalidURI`, `KeyTooLongError`
 */
export function addressOf({ path, headers }: RequestHead, domains: readonly string[]): Address {
  const bucket = bucketOfHost(headers["host"] ?? "", domains);
  const rest = path.slice(1);
  if (bucket !== undefined) {
    return { bucket, key: keyOf(rest), isBucketInHost: true };
  }
  const slash = rest.indexOf("/");
  // Some clients list the buckets at `//`. With more after it, the request is not meant for the service.
  if (slash === 0 && rest !== "/") {
    throw new S3Error("InvalidBucketName", "The path begins with two slashes, so it names no bucket. Remove one.");
  }
  const name = decodePercent(slash < 0 ? rest : rest.slice(0, slash));
  return {
    bucket: name === "" ? undefined : name,
    key: slash < 0 ? undefined : keyOf(rest.slice(slash + 1)),
    isBucketInHost: false,
  };
}

/**
 * Like {@link addressOf}, but returns only the bucket, even if the key is invalid; empty if there is none.
 * @throws S3Error `InvalidURI`
 */
export function bucketOf(head: RequestHead, domains: readonly string[]): string {
  return bucketOfHost(head.headers["host"] ?? "", domains) ?? decodePercent(head.path.split("/")[1] ?? "");
}

function keyOf(encoded: string): string | undefined {
  return encoded === "" ? undefined : checkKey(decodePercent(encoded));
}

/** @throws S3Error `KeyTooLongError` */
export function checkKey(key: string): string {
  // Each UTF-16 code unit takes at most three bytes in UTF-8.
  if (key.length * 3 <= pathBytesMax || Buffer.byteLength(key) <= pathBytesMax) return key;
  throw new S3Error("KeyTooLongError", "Your key is too long", {
    elements: { Size: String(Buffer.byteLength(key)), MaxSizeAllowed: String(pathBytesMax) },
  });
}

/**
 * The longest domain wins: given `s3.example.com` and `example.com`, `photos.s3.example.com` is the bucket `photos`,
 * and `s3.example.com` is not a bucket.
 */
export function bucketOfHost(host: string, domains: readonly string[]): string | undefined {
  const name = host.replace(/:\d+$/, "").toLowerCase();
  if (domains.includes(name)) return undefined;
  let bucket: string | undefined;
  for (const domain of domains) {
    if (!name.endsWith(`.${domain}`)) continue;
    const candidate = name.slice(0, -domain.length - 1);
    if (bucket === undefined || candidate.length < bucket.length) bucket = candidate;
  }
  return bucket;
}
