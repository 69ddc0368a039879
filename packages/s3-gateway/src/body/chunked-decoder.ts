/**
 * The framing that S3 clients put around a body whose hash they do not know at its start:
 *
 *     10000;chunk-signature=ad80…      size in hex; the signature only if chunks are signed
 *     <65536 bytes>
 *     0;chunk-signature=b6c6…
 *     x-amz-checksum-crc32c:sOO8/Q==   only with a trailer
 *     x-amz-trailer-signature:d81f…    only if chunks are signed
 *
 * Content is passed on before the end of its chunk, so that memory does not grow with the size of chunks. The consumer
 * must not let it take effect before {@link ChunkedDecoder.end} has returned.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming-trailers.html
 */
import { createHash, type Hash } from "node:crypto";
import type { ChunkSigner } from "../auth/payload-signature.js";
import { isSameText } from "../auth/same-text.js";
import { S3Error } from "../s3-error.js";

// Room for the size, a 64-digit signature, and any extensions that a client adds.
const lineBytesMax = 256;
// A checksum or two and a signature.
const trailerBytesMax = 4096;

const linePattern = /^([0-9a-f]{1,14})(?:;(.*))?$/i;
const signaturePattern = /(?:^|;)\s*chunk-signature=([0-9a-f]{64})(?:;|$)/;
const trailerSignature = "x-amz-trailer-signature";

/** What comes next. `line` is a chunk's header, and `content-end` is the line break after its content. */
type State = "line" | "content" | "content-end" | "trailer";

export interface ChunkedDecoderOptions {
  readonly signer: ChunkSigner | undefined;
  readonly hasTrailer: boolean;
}

export class ChunkedDecoder {
  readonly #signer: ChunkSigner | undefined;
  readonly #hasTrailer: boolean;
  #state: State = "line";
  /** The chunk header or trailer being read, as Latin-1. */
  #text = "";
  #chunkBytesLeft = 0;
  #chunkSignature: string | undefined;
  #chunkHash: Hash | undefined;

  constructor({ signer, hasTrailer }: ChunkedDecoderOptions) {
    this.#signer = signer;
    this.#hasTrailer = hasTrailer;
  }

  /**
   * @returns the content in these bytes, in order, as views of `bytes`
   * @throws S3Error `InvalidRequest`: invalid framing; `SignatureDoesNotMatch`
   */
  push(bytes: Buffer): readonly Buffer[] {
    const content: Buffer[] = [];
    let at = 0;
    while (at < bytes.length) {
      if (this.#state === "content") {
        const fragment = bytes.subarray(at, at + this.#chunkBytesLeft);
        at += fragment.length;
        this.#chunkBytesLeft -= fragment.length;
        this.#chunkHash?.update(fragment);
        content.push(fragment);
        if (this.#chunkBytesLeft === 0) this.#endContent();
      } else if (this.#state === "trailer") {
        this.#text += bytes.toString("latin1", at);
        if (this.#text.length > trailerBytesMax) throw malformed(`its trailer is longer than ${trailerBytesMax} bytes`);
        at = bytes.length;
      } else {
        const newline = bytes.indexOf(0x0a, at);
        const end = newline < 0 ? bytes.length : newline + 1;
        if (this.#text.length + end - at > lineBytesMax) throw malformed("a chunk does not begin with its size");
        this.#text += bytes.toString("latin1", at, end);
        at = end;
        if (newline >= 0) this.#endLine();
      }
    }
    return content;
  }

  /**
   * Call when the body has ended.
   *
   * @returns the trailer, with names in lower case
   * @throws S3Error `IncompleteBody`, `InvalidRequest`, `SignatureDoesNotMatch`
   */
  end(): ReadonlyMap<string, string> {
    if (this.#state !== "trailer") throw new S3Error("IncompleteBody", "The request body ended before its last chunk.");
    const trailer = parseTrailer(this.#text);
    const signature = trailer.get(trailerSignature);
    trailer.delete(trailerSignature);
    if (!this.#hasTrailer && trailer.size > 0) throw malformed("there is data after its last chunk");
    if (this.#signer && this.#hasTrailer) {
      const lines = [...trailer].map(([name, value]) => `${name}:${value}\n`).join("");
      this.#checkSignature(signature, this.#signer.signTrailer(sha256Of(lines)));
    }
    return trailer;
  }

  #endLine(): void {
    const line = this.#text.replace(/\r?\n$/, "");
    this.#text = "";
    if (this.#state === "content-end") {
      if (line !== "") throw malformed("a chunk is longer than its declared size");
      this.#state = "line";
      return;
    }
    const [, size, extension = ""] = linePattern.exec(line) ?? [];
    if (size === undefined) throw malformed("a chunk does not begin with its size");
    this.#chunkBytesLeft = Number.parseInt(size, 16);
    if (this.#signer) {
      this.#chunkSignature = signaturePattern.exec(extension)?.[1];
      this.#chunkHash = createHash("sha256");
    }
    if (this.#chunkBytesLeft > 0) {
      this.#state = "content";
      return;
    }
    this.#checkChunk();
    this.#state = "trailer";
  }

  #endContent(): void {
    this.#checkChunk();
    this.#state = "content-end";
  }

  #checkChunk(): void {
    if (!this.#signer || !this.#chunkHash) return;
    this.#checkSignature(this.#chunkSignature, this.#signer.signChunk(this.#chunkHash.digest("hex")));
  }

  #checkSignature(given: string | undefined, expected: string): void {
    if (given !== undefined && isSameText(given, expected)) return;
    throw new S3Error("SignatureDoesNotMatch", "The signature of a chunk or trailer does not match its content.");
  }
}

/** Lines end in `\r\n` or `\n`, and some clients put an empty one before the signature. */
function parseTrailer(text: string): Map<string, string> {
  const trailer = new Map<string, string>();
  for (const line of text.split("\n").map((each) => each.trim())) {
    if (line === "") continue;
    const colon = line.indexOf(":");
    if (colon <= 0) throw malformed("its trailer has a line without a name");
    const name = line.slice(0, colon).trimEnd().toLowerCase();
    if (trailer.has(name)) throw malformed(`its trailer has ${name} twice`);
    trailer.set(name, line.slice(colon + 1).trimStart());
  }
  return trailer;
}

function sha256Of(text: string): string {
  return createHash("sha256").update(text, "latin1").digest("hex");
}

function malformed(fault: string): S3Error {
  return new S3Error("InvalidRequest", `The request body is not framed as x-amz-content-sha256 says: ${fault}.`);
}
