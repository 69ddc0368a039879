import type { FileInfo, OperationOptions, QuorumFs, ReadResult } from "@quorumfs/client";
import { noop, type ListingGap, reliesOnDisks } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";

export interface BucketPrefix {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

/** The files under a prefix in a cluster, by relative path: the source of a replication, or its target. */
export class ClusterBucket {
  readonly client: QuorumFs;
  readonly scope: BucketPrefix;
  readonly call: OperationOptions;

  constructor(client: QuorumFs, scope: BucketPrefix, call: OperationOptions) {
    this.client = client;
    this.scope = scope;
    this.call = call;
  }

  /** An identity that differs for a bucket of the same name that was recreated, or is in another cluster. */
  async identify(): Promise<string> {
    const { clusterId } = await this.client.status(this.call);
    const { id } = await this.client.buckets.info(this.scope.bucket, this.call);
    return `${clusterId}/${id}/${this.scope.prefix}`;
  }

  /** The current position of its change feed. Fails if the bucket has gone back since the cursor `continues`. */
  cursor(continues?: string): Promise<string> {
    return this.client.watchCursor(this.scope.bucket, { ...this.call, prefix: this.scope.prefix, continues });
  }

  nameOf(path: string): string {
    return `${this.scope.bucket}/${this.scope.prefix}${path}`;
  }

  /** Steps over lost files; `stat` refuses them. @param onGap gets whole paths, not relative ones */
  async *list(after: string, onGap: (gap: ListingGap) => void = noop): AsyncGenerator<FileInfo> {
    const { bucket, prefix } = this.scope;
    for await (const entry of this.client.list(bucket, { ...this.call, prefix, after: prefix + after, onGap })) {
      if (entry.kind === "file") yield { ...entry, path: entry.path.slice(prefix.length) };
    }
  }

  async stat(path: string): Promise<FileInfo | undefined> {
    return (await unlessMissing(this.client.stat(this.nameOf(path), this.call)))?.file;
  }

  /** Whether the file has SSE-S3 here, and yet is read as plain text. */
  reliesOnDisks(file: Parameters<typeof reliesOnDisks>[0]): boolean {
    const isAnyDiskEncrypted = this.client.buckets.areEncrypted("some");
    return reliesOnDisks(file, { encryption: this.#known()?.encryption, isAnyDiskEncrypted });
  }

  /** Whether the bucket's policy has a Deny. */
  get denies(): boolean {
    return this.#known()?.policy?.denies === true;
  }

  get hasObjectLock(): boolean {
    return this.#known()?.objectLock !== undefined;
  }

  #known() {
    return this.client.buckets.known().find(({ name }) => name === this.scope.bucket);
  }

  /** An encrypted file is read as it is stored. */
  read(path: string): Promise<ReadResult> {
    return this.client.read(this.nameOf(path), { ...this.call, ciphertext: true });
  }
}
