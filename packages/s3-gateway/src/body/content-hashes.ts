/** The digests that S3 needs: an MD5 and a checksum. Each is computed once, and only if required. */
import { createHash, type Hash } from "node:crypto";
import { assert, type ByteSource } from "@quorumfs/core";
import {
  type ChecksumAlgorithm,
  hashed,
  loadChecksum,
  runningChecksum,
  type RunningChecksum,
  type StreamingHash,
  streamingHash,
} from "@quorumfs/platform";

export interface HashOptions {
  readonly checksum?: ChecksumAlgorithm | undefined;
  /** Whether to compute the SHA-256 as well. Default: false; a caller that computes it passes it in at the end. */
  readonly sha256?: boolean;
}

export interface ContentDigests {
  /** In lower-case hex. */
  readonly md5: string;
  /** In lower-case hex; undefined if it was neither requested nor supplied. */
  readonly sha256: string | undefined;
  readonly checksum: ContentChecksum | undefined;
}

export interface ContentChecksum {
  readonly algorithm: ChecksumAlgorithm;
  /** In base64, as in headers. */
  readonly value: string;
}

export class ContentHashes {
  readonly #algorithm: ChecksumAlgorithm | undefined;
  #md5: StreamingHash | undefined;
  #md5Digest: Buffer | undefined;
  readonly #sha256: Hash | undefined;
  /** Undefined for SHA-256, which reuses the hash above. */
  readonly #checksum: RunningChecksum | undefined;
  #digests: ContentDigests | undefined;

  constructor({ checksum, sha256 = false }: HashOptions) {
    this.#algorithm = checksum;
    this.#sha256 = sha256 ? createHash("sha256") : undefined;
    this.#checksum = checksum === undefined || checksum === "SHA256" ? undefined : runningChecksum(checksum);
  }

  /** Await this before the first {@link update}. */
  load(): Promise<unknown> | undefined {
    return this.#algorithm && loadChecksum(this.#algorithm);
  }

  /** Lets another thread compute the MD5 of large content. Call it first, and await {@link end} before the digest. */
  expect(bytes: number | undefined): Disposable {
    return (this.#md5 = streamingHash("md5", bytes));
  }

  /** @returns a promise only if another thread has yet to finish */
  end(): Promise<unknown> | undefined {
    const digest = this.#md5Digest ?? this.#runningMd5().digest();
    if ("then" in digest) return digest.then((done) => (this.#md5Digest = done));
    this.#md5Digest = digest;
    return undefined;
  }

  #runningMd5(): StreamingHash {
    return (this.#md5 ??= streamingHash("md5"));
  }

  /** @returns see `StreamingHash.update` */
  update(bytes: Uint8Array): Promise<void> | undefined {
    this.#sha256?.update(bytes);
    this.#checksum?.update(bytes);
    return this.#runningMd5().update(bytes);
  }

  /** Hashes the content while passing it through unchanged. */
  through(content: ByteSource): ByteSource {
    return {
      writeTo: async (sink) => {
        await this.load();
        await hashed(content, this).writeTo(sink);
      },
    };
  }

  /**
   * Call after all content.
   * @param givenSha256 the SHA-256 in hex, if the caller has already computed it
   */
  digest(givenSha256?: string): ContentDigests {
    return (this.#digests ??= this.#finish(givenSha256));
  }

  #finish(givenSha256: string | undefined): ContentDigests {
    const sha256 = this.#sha256?.digest("hex") ?? givenSha256;
    const algorithm = this.#algorithm;
    void this.end();
    assert(this.#md5Digest !== undefined, "the MD5 of another thread is awaited first");
    const md5 = this.#md5Digest.toString("hex");
    if (algorithm === undefined) return { md5, sha256, checksum: undefined };
    if (!this.#checksum && sha256 === undefined) throw new Error("the SHA-256 was neither computed nor supplied");
    const value = this.#checksum?.digest() ?? Buffer.from(sha256 ?? "", "hex").toString("base64");
    return { md5, sha256, checksum: { algorithm, value } };
  }
}

export function contentHashes(options: HashOptions): ContentHashes {
  return new ContentHashes(options);
}
