/** Content that is verified, as it is read, against the size and digests that the client declared. */
import { S3Error } from "../s3-error.js";
import type { ChunkedDecoder } from "./chunked-decoder.js";
import { checksumHeaderOf, type ClaimedDigests } from "./claimed-digests.js";
import { type ContentHashes, contentHashes } from "./content-hashes.js";
import type { BodyDigests, BodyOptions, RequestBody } from "./request-body.js";

export interface CheckedBodyOptions extends Pick<BodyOptions, "isSha256Given" | "checksum"> {
  readonly size: number | undefined;
  /** Called on the first read. Returns undefined if there is no body. */
  readonly openSource: () => ByteSource | undefined;
  /** Undefined if the body has no chunk framing. */
  readonly decoder?: ChunkedDecoder | undefined;
  readonly claimed: ClaimedDigests;
  /** The content's SHA-256 according to the signature. */
  readonly signedSha256?: string | undefined;
  /** The allowed size, for content whose size is not known up front. */
  readonly sizeRange?: SizeRange | undefined;
}

export interface ByteSource {
  /** @returns undefined at the end */
  next(): Promise<readonly Buffer[] | undefined>;
  /** Releases unread data. Idempotent. */
  close(): void;
}

/** In bytes, inclusive. */
export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

export class CheckedBody implements RequestBody {
  readonly size: number | undefined;
  readonly #options: CheckedBodyOptions;
  readonly #hashes: ContentHashes;
  #source: ByteSource | undefined;
  #trailer: ReadonlyMap<string, string> = new Map();
  #bytesRead = 0;
  #state: "unread" | "reading" | "ended" = "unread";

  constructor(options: CheckedBodyOptions) {
    const { size, claimed, signedSha256, isSha256Given = false } = options;
    this.size = size;
    this.#options = options;
    const checksum = claimed.checksum?.algorithm ?? options.checksum;
    const needsSha256 = signedSha256 !== undefined || checksum === "SHA256";
    // With `isSha256Given`, the consumer computes the SHA-256 itself and passes it to `check`.
    this.#hashes = contentHashes({ checksum, sha256: needsSha256 && !isSha256Given });
  }

  async readAll(bytesMax: number): Promise<Uint8Array> {
    if ((this.size ?? 0) > bytesMax) throw documentTooLarge(bytesMax);
    const all: Uint8Array[] = [];
    try {
      for (let pieces = await this.#start(); pieces; pieces = await this.#next()) {
        if (this.#bytesRead > bytesMax) throw documentTooLarge(bytesMax);
        all.push(...pieces);
      }
    } finally {
      this.#source?.close();
    }
    return all.length === 1 && all[0] ? all[0] : Buffer.concat(all);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    // The last piece is held back: a consumer that has all bytes may stop reading, and would miss an error after them.
    let heldBackPiece: Uint8Array | undefined;
    try {
      for (let pieces = await this.#start(); pieces; pieces = await this.#next()) {
        for (const piece of pieces) {
          if (heldBackPiece) yield heldBackPiece;
          if (this.#bytesRead < (this.size ?? 0)) yield piece;
          else heldBackPiece = piece;
        }
      }
    } finally {
      this.#source?.close();
    }
    if (heldBackPiece) yield heldBackPiece;
  }

  async #start(): Promise<readonly Uint8Array[] | undefined> {
    if (this.#state !== "unread") throw new Error("a body can be read only once");
    this.#state = "reading";
    await this.#hashes.load();
    this.#source = this.#options.openSource();
    return this.#next();
  }

  /** Returns more content, or undefined once the body is complete and correctly framed. */
  async #next(): Promise<readonly Uint8Array[] | undefined> {
    const { decoder } = this.#options;
    const bytes = await this.#source?.next();
    if (!bytes) {
      if (decoder) this.#trailer = decoder.end();
      this.#checkSize();
      this.#state = "ended";
      return undefined;
    }
    const pieces = decoder ? bytes.flatMap((each) => decoder.push(each)) : bytes;
    for (const piece of pieces) {
      this.#bytesRead += piece.length;
      this.#hashes.update(piece);
    }
    this.#checkSizeSoFar();
    return pieces;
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
