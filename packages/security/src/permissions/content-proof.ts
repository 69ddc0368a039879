/**
 * To complete an upload in parts, a client reads back small chunks that it has stored: the parts of a small file, and
 * the checksums of a large part. A key that may only write gets such a chunk if it proves that it knew the content.
 * Neither the upload's id nor the plain SHA-256 would do as the proof, since listings show both.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import { inlineBytesMax } from "@quorumfs/core";

export class ContentProof {
  readonly #hash = createHash("sha256").update("quorumfs content proof\n");
  #bytes = 0;

  /** @returns whether the content is still small enough to have a proof */
  add(fragment: Uint8Array): boolean {
    this.#bytes += fragment.length;
    if (this.#bytes > inlineBytesMax) return false;
    this.#hash.update(fragment);
    return true;
  }

  /** Undefined for content that is empty or too large. */
  get text(): string | undefined {
    return this.#bytes === 0 || this.#bytes > inlineBytesMax ? undefined : this.#hash.copy().digest("base64url");
  }

  matches(claimed: string): boolean {
    const [own, other] = [Buffer.from(this.text ?? ""), Buffer.from(claimed)];
    return own.length > 0 && own.length === other.length && timingSafeEqual(own, other);
  }
}
