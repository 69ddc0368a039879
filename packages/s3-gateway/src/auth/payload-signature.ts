import { createHash, createHmac } from "node:crypto";
import type { VerifiedSignature } from "./signature-v4.js";
/** How a request's signature covers its body, as declared by `x-amz-content-sha256`. */
export type PayloadSignature =
  /** The body is the raw content, protected only by checksums. */
  | { readonly kind: "unsigned" }
  /** The body is the content, and has this SHA-256, in lower-case hex. */
  | { readonly kind: "sha256"; readonly sha256: string }
  /** The content is sent in chunks, each with a header line. Chunks and trailer are signed if there is a signer. */
  | { readonly kind: "chunked"; readonly hasTrailer: boolean; readonly signer: ChunkSigner | undefined };

/** Signs the chunks of one body in order, chaining each signature to the previous one. */
export interface ChunkSigner {
  /** Returns the signature in lower-case hex. @param sha256 the hash of the chunk's content, in hex */
  signChunk(sha256: string): string;
  /** Call after the last chunk. @param sha256 the hash of the lines `name:value\n`, in hex */
  signTrailer(sha256: string): string;
}

const emptySha256 = createHash("sha256").digest("hex");

/**
 * Each signature covers the previous one, starting with the request's, so chunks cannot be reordered, dropped or
 * repeated.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming.html
 */
export function chunkSignerOf({ key, scope, time, signature }: VerifiedSignature): ChunkSigner {
  const context = `${time}\n${scope}`;
  let previous = signature;
  const sign = (text: string): string => {
    previous = createHmac("sha256", key).update(text).digest("hex");
    return previous;
  };
  return {
    signChunk: (sha256) => sign(`AWS4-HMAC-SHA256-PAYLOAD\n${context}\n${previous}\n${emptySha256}\n${sha256}`),
    signTrailer: (sha256) => sign(`AWS4-HMAC-SHA256-TRAILER\n${context}\n${previous}\n${sha256}`),
  };
}
