/**
 * Chooses the named key for what a mount writes. If the cluster has named keys, all of it is encrypted.
 *
 * Programs put an encrypted file's content under other names: swap files, backups, and temporary files that they rename
 * later. When such a file is stored, nothing tells it from any other, and at the rename it is too late.
 */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { type BucketEncryption, type Clock, encryptionOfFile, formatEncryption } from "@quorumfs/core";

interface FileKeysOptions {
  readonly cluster: Pick<QuorumFs, "buckets">;
  readonly bucket: string;
  readonly clock: Clock;
}

// An editor makes the new file right after it has moved the old one away. This only has to cover a stalled machine.
const vacatedMs = 60_000;
// Bounds the memory during an `rm -r`.
const vacatedMax = 10_000;

export class FileKeys {
  readonly #options: FileKeysOptions;
  /** The paths that an encrypted file has just left, oldest first. */
  readonly #vacated = new Map<string, { readonly encryption: BucketEncryption; readonly untilMs: number }>();
  #hasHadKeys: boolean;

  constructor(options: FileKeysOptions) {
    this.#options = options;
    this.#hasHadKeys = options.cluster.buckets.canEncrypt();
  }

  /** Whether content must be encrypted, and this client gets no key for it. */
  get areMissing(): boolean {
    return !this.#options.cluster.buckets.canEncrypt() && (this.#isRequired || this.#encryptsAll());
  }

  /**
   * What a write of the whole content has to ask for.
   *
   * @param base the version that it replaces
   * @param inherited the key of the file that a new one stands for
   * @returns undefined if the SDK's own choice is right
   */
  forContent(base: FileInfo | undefined, inherited?: BucketEncryption): BucketEncryption | undefined {
    if (this.#isRequired || (base && encryptionOfFile(base))) return undefined;
    return inherited ?? (this.#encryptsAll() ? "aws:kms" : undefined);
  }

  /** Call when a rename or a delete has taken a file from its path. */
  noteVacated(path: string, file: FileInfo | undefined): void {
    const encryption = file && encryptionOfFile(file);
    this.#vacated.delete(path);
    if (!encryption) return;
    const untilMs = this.#options.clock.nowMs() + vacatedMs;
    this.#vacated.set(path, { encryption: formatEncryption(encryption), untilMs });
    for (const oldest of this.#vacated.keys()) {
      if (this.#vacated.size <= vacatedMax) break;
      this.#vacated.delete(oldest);
    }
  }

  /** The key of the file that has just left this path, for the one that takes its place. */
  ofVacated(path: string): BucketEncryption | undefined {
    const vacated = this.#vacated.get(path);
    const counts = vacated && this.#options.clock.nowMs() < vacated.untilMs && !this.#isRequired;
    return counts ? vacated.encryption : undefined;
  }

  get #isRequired(): boolean {
    const { cluster, bucket } = this.#options;
    return cluster.buckets.encryptionOf(bucket)?.isRequired === true;
  }

  #encryptsAll(): boolean {
    const { cluster, bucket } = this.#options;
    // An editor may still hold what it has read, so a leader that has lost the keys does not end the rule.
    this.#hasHadKeys ||= cluster.buckets.canEncrypt();
    // A bucket's default encrypts everything anyway, if only by encrypted disks.
    return this.#hasHadKeys && !cluster.buckets.known().find(({ name }) => name === bucket)?.encryption;
  }
}
