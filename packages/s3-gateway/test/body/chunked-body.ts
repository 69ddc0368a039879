import { createHash } from "node:crypto";
import { type ChunkSigner, chunkSignerOf } from "../../src/auth/payload-signature.js";
import { exampleKey } from "../auth/example-key.js";

/** The signer from https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming-trailers.html, with any key. */
export function exampleSigner(): ChunkSigner {
  return chunkSignerOf({
    credential: exampleKey,
    key: Buffer.alloc(32, 7),
    scope: "20130524/us-east-1/s3/aws4_request",
    time: "20130524T000000Z",
    signature: "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
  });
}

export interface ChunkedBodyOptions {
  readonly signer?: ChunkSigner | undefined;
  /** Without line endings. */
  readonly trailer?: readonly string[];
}

/** Frames content the way clients do. */
export function chunkedBody(chunks: readonly string[], { signer, trailer }: ChunkedBodyOptions = {}): string {
  const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
  const framed = [...chunks, ""].map((chunk) => {
    const signature = signer ? `;chunk-signature=${signer.signChunk(sha256(chunk))}` : "";
    return `${chunk.length.toString(16)}${signature}\r\n${chunk}${chunk === "" ? "" : "\r\n"}`;
  });
  const lines = [...(trailer ?? [])];
  if (signer && trailer) {
    lines.push(`x-amz-trailer-signature:${signer.signTrailer(sha256(trailer.map((line) => `${line}\n`).join("")))}`);
  }
  return `${framed.join("")}${lines.map((line) => `${line}\r\n`).join("")}\r\n`;
}
