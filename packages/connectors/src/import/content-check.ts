/** Checks a version's content against the source's ETag and checksum while it passes by. */
import { createHash } from "node:crypto";
import { inlineBytesMax, noop, s3EncryptionAttribute } from "@quorumfs/core";
import {
  type Checksum,
  type ContentFacts,
  loadChecksum,
  partRunsOf,
  partSumsOf,
  type RunningChecksum,
  runningChecksum,
  type StreamingHash,
  streamingHash,
} from "@quorumfs/platform";
import type { Description } from "./source-object.js";
import type { SourceVersion } from "../history/version.js";

/** An object that has no known parts counts as one. */
interface Part {
  readonly md5: StreamingHash | undefined;
  readonly sum: RunningChecksum | undefined;
  missingBytes: number;
}

export class ContentCheck implements Disposable {
  readonly #version: SourceVersion;
  readonly #description: Description;
  readonly #needsMd5: boolean;
  readonly #whole: RunningChecksum | undefined;
  #part: Part | undefined;
  /** Of the parts that have ended. Another thread may still work on an MD5. */
  readonly #md5s: Promise<Buffer>[] = [];
  readonly #sums: string[] = [];
  #endedParts = 0;
  #matchesEtag: boolean | undefined;
  /** The reading of the source's checksum that the content has. */
  #matchedChecksum: Checksum | undefined;

  private constructor(version: SourceVersion, description: Description, needsMd5: boolean) {
    const { partSizes, checksums } = description;
    this.#version = version;
    this.#description = description;
    this.#needsMd5 = needsMd5 && (partSizes ? /^[\da-f]{32}-\d+$/i : /^[\da-f]{32}$/i).test(version.etag);
    this.#whole = checksums[0]?.type === "FULL_OBJECT" && (partSizes?.length ?? 1) > 1 ? this.#newSum() : undefined;
  }

  static async begin(version: SourceVersion, description: Description, { needsMd5 = true } = {}) {
    if (description.checksums[0]) await loadChecksum(description.checksums[0].algorithm);
    return new ContentCheck(version, description, needsMd5);
  }

  /** A sink for the content. The bytes must stay unchanged until a returned promise has settled. */
  readonly update = (bytes: Uint8Array): Promise<void> | undefined => {
    this.#whole?.update(bytes);
    const hashing: Promise<void>[] = [];
    for (let rest = bytes, part = this.#openPart(); rest.length > 0 && part; part = this.#openPart()) {
      const fragment = rest.subarray(0, part.missingBytes);
      const waiting = part.md5?.update(fragment);
      if (waiting) hashing.push(waiting);
      part.sum?.update(fragment);
      part.missingBytes -= fragment.length;
      rest = rest.subarray(fragment.length);
      if (part.missingBytes === 0) this.#endPart(part);
    }
    return hashing.length > 1 ? Promise.all(hashing).then(noop) : hashing[0];
  };

  /** Call it once all content has passed. @returns `unchecked` if there is nothing to check it against */
  async end(): Promise<"intact" | "damaged" | "unchecked"> {
    for (let part = this.#openPart(); part; part = this.#openPart()) this.#endPart(part);
    this.#matchesEtag = this.#needsMd5 ? this.#compareEtag(Buffer.concat(await Promise.all(this.#md5s))) : undefined;
    const outcomes = [this.#matchesEtag, this.#compareChecksum()];
    if (outcomes.includes(false)) return "damaged";
    return outcomes.includes(true) ? "intact" : "unchecked";
  }

  /** The checksums of the parts are known only after {@link end}. */
  facts(): ContentFacts {
    const { checksums, partSizes, attributes } = this.#description;
    const checksum = this.#matchedChecksum ?? checksums.at(-1);
    return {
      etag: this.#version.etag,
      // For small content, computing the MD5 again costs less than storing this.
      isEtagChecked: this.#matchesEtag === true && this.#version.size > inlineBytesMax,
      checksum,
      parts: partSizes && partRunsOf(partSizes),
      partSums: partSizes && checksum && partSumsOf(this.#sums, attributes),
    };
  }

  [Symbol.dispose](): void {
    this.#part?.md5?.[Symbol.dispose]();
  }

  #newSum(): RunningChecksum | undefined {
    const [checksum] = this.#description.checksums;
    return checksum && runningChecksum(checksum.algorithm);
  }

  /** @returns undefined after the last part */
  #openPart(): Part | undefined {
    const size = (this.#description.partSizes ?? [this.#version.size])[this.#endedParts];
    if (size === undefined) return undefined;
    return (this.#part ??= {
      md5: this.#needsMd5 ? streamingHash("md5", size) : undefined,
      sum: this.#newSum(),
      missingBytes: size,
    });
  }

  #endPart({ md5, sum }: Part): void {
    if (md5) this.#md5s.push(Promise.resolve(md5.digest()));
    // Nobody waits for it if the transfer fails.
    this.#md5s.at(-1)?.catch(noop);
    if (sum) this.#sums.push(sum.digest());
    this.#endedParts += 1;
    this.#part = undefined;
  }

  #compareEtag(md5s: Buffer): boolean | undefined {
    const etag = this.#version.etag.toLowerCase();
    const { partSizes, attributes } = this.#description;
    const ofContent = partSizes
      ? `${createHash("md5").update(md5s).digest("hex")}-${partSizes.length}`
      : md5s.toString("hex");
    if (ofContent === etag) return true;
    // The ETag of encrypted content need not be an MD5, and stores add `-1` to others that are none.
    return s3EncryptionAttribute in attributes || etag.endsWith("-1") ? undefined : false;
  }

  #compareChecksum(): boolean | undefined {
    const { checksums, partSizes } = this.#description;
    const composite = this.#newSum();
    if (!composite) return undefined;
    for (const sum of this.#sums) composite.update(Buffer.from(sum, "base64"));
    const values = {
      FULL_OBJECT: this.#whole?.digest() ?? this.#sums[0],
      COMPOSITE: partSizes && `${composite.digest()}-${partSizes.length}`,
    };
    this.#matchedChecksum = checksums.find(({ type, value }) => value === values[type]);
    if (this.#matchedChecksum) return true;
    return checksums.some(({ type }) => values[type] === undefined) ? undefined : false;
  }
}
