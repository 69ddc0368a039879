/** Content that is verified, as it is read, against the size and digests that the client declared. */
import type { ByteSink, ByteSource } from "@quorumfs/client";
import { S3Error } from "../s3-error.js";
import type { ChunkedDecoder } from "./chunked-decoder.js";
import { checksumHeaderOf, type ClaimedDigests } from "./claimed-digests.js";
import { type ContentHashes, contentHashes } from "./content-hashes.js";
import type { BodySink } from "./incoming-bytes.js";
import type { BodyDigests, BodyOptions, RequestBody } from "./request-body.js";

export interface CheckedBodyOptions extends Pick<BodyOptions, "isSha256Given" | "checksum"> {
  readonly size: number | undefined;
  /** Undefined if there is no body. */
  readonly source: { writeTo(sink: BodySink, options: { readonly freesBytes: boolean }): Promise<void> } | undefined;
  /** Undefined if the body has no chunk framing. */
  readonly decoder?: ChunkedDecoder | undefined;
  readonly claimed: ClaimedDigests;
  /** The content's SHA-256 according to the signature. */
  readonly signedSha256?: string | undefined;
  /** The allowed size, for content whose size is not known up front. */
  readonly sizeRange?: SizeRange | undefined;
}

/** In bytes, inclusive. */
export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

export class CheckedBody implements RequestBody {
  readonly size: number | undefined;
  readonly awaitsSha256: boolean;
  readonly #options: CheckedBodyOptions;
  readonly #hashes: ContentHashes;
  #trailer: ReadonlyMap<string, string> = new Map();
  #bytesRead = 0;
  /** Whether the consumer copies the fragments into chunks, and passes those to the hashes. */
  #isInspected = false;
  #state: "unread" | "reading" | "ended" = "unread";

  constructor(options: CheckedBodyOptions) {
    const { size, claimed, signedSha256, isSha256Given = false } = options;
    this.size = size;
    this.#options = options;
    const checksum = claimed.checksum?.algorithm ?? options.checksum;
    const needsSha256 = signedSha256 !== undefined || checksum === "SHA256";
    // With `isSha256Given`, the consumer computes the SHA-256 itself and passes it to `check`.
    this.awaitsSha256 = needsSha256 && isSha256Given;
    this.#hashes = contentHashes({ checksum, sha256: needsSha256 && !isSha256Given });
  }

  async readAll(bytesMax: number): Promise<Uint8Array> {
    if ((this.size ?? 0) > bytesMax) throw documentTooLarge(bytesMax);
    const all: Uint8Array[] = [];
    const keep = (fragment: Uint8Array): void => {
      if (this.#bytesRead > bytesMax) throw documentTooLarge(bytesMax);
      all.push(fragment);
    };
    await this.#read(keep, { freesBytes: false });
    return all.length === 1 && all[0] ? all[0] : Buffer.concat(all);
  }

  inspectChunks(): ByteSink {
    this.#isInspected = true;
    return (chunk) => this.#hashes.update(chunk);
  }

  writeTo(sink: ByteSink): Promise<void> {
    return this.#read(sink, { freesBytes: true });
  }

  async #read(sink: ByteSink, options: { readonly freesBytes: boolean }): Promise<void> {
    if (this.#state !== "unread") throw new Error("a body can be read only once");
    this.#state = "reading";
    const { source, decoder } = this.#options;
    const loading = this.#hashes.load();
    if (loading) await loading;
    using _hashing = this.#hashes.expect(this.size);
    const pass: BodySink = (bytes) => (decoder ? this.#passAll(decoder.push(bytes), sink) : this.#pass(bytes, sink));
    await source?.writeTo(pass, options);
    if (decoder) this.#trailer = decoder.end();
    this.#checkSize();
    const hashing = this.#hashes.end();
    if (hashing) await hashing;
    this.#state = "ended";
  }

  #pass(fragment: Uint8Array, sink: ByteSink): void | Promise<void> {
    this.#bytesRead += fragment.length;
    this.#checkSizeSoFar();
    const hashing = this.#isInspected ? undefined : this.#hashes.update(fragment);
    return hashing ? hashing.then(() => sink(fragment)) : sink(fragment);
  }

  #passAll(fragments: readonly Uint8Array[], sink: ByteSink): Promise<void> | undefined {
    for (const [index, fragment] of fragments.entries()) {
      const busy = this.#pass(fragment, sink);
      if (busy) return busy.then(() => this.#passAll(fragments.slice(index + 1), sink));
    }
    return undefined;
  }

  #checkSizeSoFar(): void {
    const { size, sizeRange } = this.#options;
    if (size !== undefined && this.#bytesRead > size) throw wrongSize(size);
    if (sizeRange && this.#bytesRead > sizeRange.max) throw tooLarge(sizeRange.max);
  }

  #checkSize(): void {
    const { size, sizeRange } = this.#options;
    if (size !== undefined && this.#bytesRead !== size) throw wrongSize(size);
    if (!sizeRange || this.#bytesRead >= sizeRange.min) return;
    throw new S3Error("EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size", {
      elements: { ProposedSize: String(this.#bytesRead), MinSizeAllowed: String(sizeRange.min) },
    });
  }

  check(givenSha256?: string): BodyDigests {
    if (this.#state !== "ended") throw new S3Error("IncompleteBody", "The request body has not been read to its end.");
    const { claimed, signedSha256 } = this.#options;
    const { md5, sha256, checksum } = this.#hashes.digest(givenSha256);
    if (claimed.md5 !== undefined && claimed.md5 !== md5) {
      throw new S3Error("BadDigest", "The Content-MD5 you specified did not match what we received.");
    }
    if (signedSha256 !== undefined && signedSha256 !== sha256) {
      throw new S3Error(
        "XAmzContentSHA256Mismatch",
        "The provided 'x-amz-content-sha256' header does not match what was computed.",
        { elements: { ClientComputedContentSHA256: signedSha256, S3ComputedContentSHA256: sha256 ?? "" } },
      );
    }
    this.#checkChecksum(checksum?.value);
    return { md5, size: this.#bytesRead, checksum };
  }

  #checkChecksum(computed: string | undefined): void {
    const claimed = this.#options.claimed.checksum;
    if (!claimed) return;
    const header = checksumHeaderOf(claimed.algorithm);
    const value = claimed.value ?? this.#trailer.get(header);
    if (value === undefined) {
      throw new S3Error("InvalidRequest", `The trailer lacks ${header}, which x-amz-trailer announced.`);
    }
    if (value === computed) return;
    throw new S3Error("BadDigest", `The ${claimed.algorithm} you specified did not match the calculated checksum.`);
  }
}

function wrongSize(size: number): S3Error {
  return new S3Error("IncompleteBody", `The request body does not have the declared length of ${size} bytes.`);
}

export function documentTooLarge(bytesMax: number): S3Error {
  return tooLarge(bytesMax, `The request body is too large: this operation accepts up to ${bytesMax} bytes.`);
}

function tooLarge(bytesMax: number, message = "Your proposed upload exceeds the maximum allowed size"): S3Error {
  return new S3Error("EntityTooLarge", message, {
    elements: { MaxSizeAllowed: String(bytesMax) },
  });
}

/** Content that is in the cluster already, as the body of a new object or part. */
export function bodyOfSource(
  content: ByteSource,
  options: Pick<CheckedBodyOptions, "size" | "isSha256Given" | "checksum">,
): RequestBody {
  return new CheckedBody({
    ...options,
    claimed: { md5: undefined, checksum: undefined },
    source: {
      writeTo: (sink) =>
        content.writeTo((fragment) => sink(Buffer.from(fragment.buffer, fragment.byteOffset, fragment.length))),
    },
  });
}
