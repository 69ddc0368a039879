/**
 * Chooses the named key for what a mount writes. If the cluster has named keys, all of it is encrypted.
 *
 * Programs put an encrypted file's content under other names: swap files, backups, and temporary files that they rename
 * later. When such a file is stored, nothing tells it from any other, and at the rename it is too late.
 */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { type BucketEncryption, encryptionOfFile, formatEncryption } from "@quorumfs/core";

interface FileKeysOptions {
  readonly cluster: Pick<QuorumFs, "buckets">;
  readonly bucket: string;
}

export function keyOf(file: FileInfo | undefined): BucketEncryption | undefined {
  const encryption = file && encryptionOfFile(file);
  return encryption && formatEncryption(encryption);
}

export class FileKeys {
  readonly #options: FileKeysOptions;
  #hasHadKeys: boolean;

  constructor(options: FileKeysOptions) {
    this.#options = options;
    this.#hasHadKeys = options.cluster.buckets.canEncrypt();
  }

  /**
   * What a write of the whole content has to ask for.
   *
   * @param base the version that it replaces
   * @param inherited the key of the file that a new one stands for
   * @returns undefined if the SDK's own choice is right
   */
  forContent(base: FileInfo | undefined, inherited?: BucketEncryption): BucketEncryption | undefined {
    if (this.#isRequired || keyOf(base)) return undefined;
    return inherited ?? (this.#encryptsAll() ? "aws:kms" : undefined);
  }

  /** Like {@link forContent}, but a rename encrypts only a file that takes the place of an encrypted one. */
  forRename(inherited: BucketEncryption | undefined): BucketEncryption | undefined {
    return this.#isRequired ? undefined : inherited;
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
