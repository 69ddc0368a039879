/** Checks a version's content against the source's ETag and checksum while it passes by. */
import { createHash } from "node:crypto";
import { s3EncryptionAttribute } from "@quorumfs/core";
import {
  type ContentFacts,
  loadChecksum,
  partRunsOf,
  partSumsOf,
  type RunningChecksum,
  runningChecksum,
} from "@quorumfs/platform";
import type { Description } from "./source-object.js";
import type { SourceVersion } from "../history/version.js";

export class ContentCheck {
  readonly #version: SourceVersion;
  readonly #description: Description;
  /** The digests of the parts that have ended. An object that has no known parts counts as one. */
  readonly #md5s: Buffer[] = [];
  readonly #sums: string[] = [];
  #wholeSum: string | undefined;

  constructor(version: SourceVersion, description: Description) {
    this.#version = version;
    this.#description = description;
  }

  async *through(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { checksum, partSizes = [] } = this.#description;
    if (checksum) await loadChecksum(checksum.algorithm);
    const newSum = (): RunningChecksum | undefined => checksum && runningChecksum(checksum.algorithm);
    const whole = partSizes.length > 1 && checksum?.type === "FULL_OBJECT" ? newSum() : undefined;
    const roomOf = (index: number): number => (index < partSizes.length - 1 ? partSizes[index] : undefined) ?? Infinity;
    const beginPart = () => ({ md5: createHash("md5"), sum: newSum(), room: roomOf(this.#md5s.length) });
    let part = beginPart();
    const endPart = (): void => {
      this.#md5s.push(part.md5.digest());
      if (part.sum) this.#sums.push(part.sum.digest());
    };
    for await (const bytes of content) {
      whole?.update(bytes);
      for (let rest = bytes; rest.length > 0;) {
        const piece = rest.subarray(0, part.room);
        part.md5.update(piece);
        part.sum?.update(piece);
        part.room -= piece.length;
        rest = rest.subarray(piece.length);
        if (part.room > 0) continue;
        endPart();
        part = beginPart();
      }
      yield bytes;
    }
    endPart();
    this.#wholeSum = whole?.digest() ?? this.#sums[0];
  }

  /** Call it once all content has passed. @returns `unchecked` if the source has nothing to check it against */
  verdict(): "intact" | "damaged" | "unchecked" {
    const outcomes = [this.#matchesEtag(), this.#matchesChecksum()];
    if (outcomes.includes(false)) return "damaged";
    return outcomes.includes(true) ? "intact" : "unchecked";
  }

  /** The checksums of the parts are known only once all content has passed. */
  facts(): ContentFacts {
    const { checksum, partSizes, attributes } = this.#description;
    return {
      etag: this.#version.etag,
      checksum,
      parts: partSizes && partRunsOf(partSizes),
      partSums: partSizes && checksum && partSumsOf(this.#sums, attributes),
    };
  }

  #matchesEtag(): boolean | undefined {
    const etag = this.#version.etag.toLowerCase();
    const { partSizes, attributes } = this.#description;
    if (!(partSizes ? /^[\da-f]{32}-\d+$/ : /^[\da-f]{32}$/).test(etag)) return undefined;
    const md5s = Buffer.concat(this.#md5s);
    const ofContent = partSizes
      ? `${createHash("md5").update(md5s).digest("hex")}-${partSizes.length}`
      : md5s.toString("hex");
    if (ofContent === etag) return true;
    // The ETag of encrypted content need not be an MD5, and stores add `-1` to others that are none.
    return s3EncryptionAttribute in attributes || etag.endsWith("-1") ? undefined : false;
  }

  #matchesChecksum(): boolean | undefined {
    const { checksum, partSizes } = this.#description;
    if (checksum?.type !== "COMPOSITE") return checksum && checksum.value === this.#wholeSum;
    if (!partSizes) return undefined;
    const composite = runningChecksum(checksum.algorithm);
    for (const sum of this.#sums) composite.update(Buffer.from(sum, "base64"));
    return checksum.value === `${composite.digest()}-${partSizes.length}`;
  }
}
