import type { IncomingMessage } from "node:http";
import type { ByteSource } from "@quorumfs/client";
import type { Clock } from "@quorumfs/core";
import type { ChecksumAlgorithm, ContentFacts } from "@quorumfs/platform";
import type { Authentication } from "../auth/authenticate.js";
import type { PayloadSignature } from "../auth/payload-signature.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { CheckedBody, documentTooLarge } from "./checked-body.js";
import { ChunkedDecoder } from "./chunked-decoder.js";
import { claimedDigestsOf } from "./claimed-digests.js";
import type { ContentChecksum } from "./content-hashes.js";
import { IncomingBytes } from "./incoming-bytes.js";

/**
 * The content that a client sends, without the framing around it. Read it once, by `writeTo` or {@link readAll}. Both
 * may throw an S3Error (`IncompleteBody`, `RequestTimeout`, `SignatureDoesNotMatch` of a chunk), even after the last byte.
 */
export interface RequestBody extends ByteSource {
  /** The content size in bytes; undefined if the client did not declare it. */
  readonly size: number | undefined;
  /** Whether {@link check} must be given the SHA-256, for the signature or for a checksum. */
  readonly awaitsSha256: boolean;
  /**
   * The whole content in one piece.
   *
   * @throws S3Error `EntityTooLarge`: more than `bytesMax`
   */
  readAll(bytesMax: number): Promise<Uint8Array>;
  /**
   * Verifies the content against everything the client declared. Call it after reading the content and before
   * committing it. It may be called repeatedly.
   *
   * @param sha256 in hex, if already computed
   * @throws S3Error `BadDigest`, `IncompleteBody`, `XAmzContentSHA256Mismatch`
   */
  check(sha256?: string): BodyDigests;
}

export interface BodyDigests {
  /** In lower-case hex. */
  readonly md5: string;
  readonly size: number;
  /** The checksum that the client sent, or else the one requested in the options. */
  readonly checksum: ContentChecksum | undefined;
}

export interface BodyOptions {
  readonly clock: Clock;
  /** The consumer passes the SHA-256 to `check`, so that it is not computed here as well. Default: false. */
  readonly isSha256Given?: boolean;
  /** The checksum to compute unless the client sends another. Parts need one to build the object's checksum. */
  readonly checksum?: ChecksumAlgorithm | undefined;
  /** The checksum header describes the object being completed, not the request body. Default: false. */
  readonly isChecksumOfObject?: boolean;
  /** Rejects a request with no declared length instead of treating its body as empty. Default: false. */
  readonly isRequired?: boolean;
  /** Rejects a body that declares a larger size. Default: no limit. */
  readonly bytesMax?: number;
}

/**
 * Reads nothing yet, so a client that waits for `100 Continue` can still be refused.
 *
 * @throws S3Error `InvalidRequest`, `InvalidDigest`, `MissingContentLength`, `EntityTooLarge`
 */
export function openBody(
  request: IncomingMessage,
  head: RequestHead,
  { payload, headers }: Pick<Authentication, "payload" | "headers">,
  options: BodyOptions,
): RequestBody {
  const size = sizeOf(head, payload, options);
  const { bytesMax = Infinity } = options;
  if ((size ?? 0) > bytesMax) throw documentTooLarge(bytesMax);
  const isChunked = payload.kind === "chunked";
  const claimed = claimedDigestsOf(headers);
  return new CheckedBody({
    isSha256Given: options.isSha256Given ?? false,
    checksum: options.checksum,
    size,
    decoder: isChunked ? new ChunkedDecoder(payload) : undefined,
    claimed: options.isChecksumOfObject === true ? { ...claimed, checksum: undefined } : claimed,
    signedSha256: payload.kind === "sha256" ? payload.sha256 : undefined,
    source: size === 0 && !isChunked ? undefined : new IncomingBytes(request, options.clock),
  });
}

/** @throws S3Error `MissingContentLength` */
function sizeOf(
  { headers }: RequestHead,
  { kind }: PayloadSignature,
  { isRequired = false }: BodyOptions,
): number | undefined {
  const size = headers[kind === "chunked" ? "x-amz-decoded-content-length" : "content-length"];
  if (size !== undefined && /^\d{1,15}$/.test(size)) return Number(size);
  // HTTP's own chunked encoding, unlike S3's chunks, does not declare the size in advance.
  if (kind !== "chunked" && headers["transfer-encoding"] !== undefined) return undefined;
  if (kind !== "chunked" && !isRequired) return 0;
  throw new S3Error("MissingContentLength", "You must provide the Content-Length HTTP header.");
}

export function factsOfBody({ md5, checksum }: BodyDigests): ContentFacts {
  return { etag: md5, checksum: checksum && { ...checksum, type: "FULL_OBJECT" } };
}
