import { type Clock, QuorumError, type Random } from "@quorumfs/core";
import type { S3ConnectionOptions } from "../s3/adapters/s3-connection.js";
import { S3Client } from "../s3/s3-client.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { S3Retries } from "../s3/s3-retries.js";
import { unlessMissing } from "../unless-missing.js";

/**
 * A backup's destination, a directory or an S3 bucket. It holds objects with names such as `packs/3f/3f2a…`. Its
 * methods fail with a QuorumError.
 */
export interface Backend {
  /** For messages. */
  readonly url: string;
  /** `BUCKET/PREFIX/`, if it is in an S3 store. */
  readonly s3Prefix?: string;
  /** @returns a buffer that is the caller's; undefined if there is no such object */
  read(name: string): Promise<Buffer | undefined>;
  /** Atomic, and durable when it resolves. @throws QuorumError `resource_exhausted` if the backend is full */
  write(name: string, bytes: Buffer): Promise<void>;
  /** Succeeds even if the object does not exist. */
  remove(name: string): Promise<void>;
  /** In any order. @param folder empty, or ends with a slash */
  list(folder: string): AsyncIterable<{ readonly name: string; readonly size: number }>;
  /** Why the bytes of removed objects may still take room, and what to do. Undefined if they do not. */
  whyKeepsRemoved?(): Promise<string | undefined>;
  close?(): void;
}

export interface S3BackendOptions extends S3ConnectionOptions {
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
}

export function s3Backend(options: S3BackendOptions): Backend {
  const { bucket, prefix } = options;
  // The signal stops retries but not requests, so that an interrupted run can still remove its lock.
  const s3 = new S3Client({ ...options, retries: new S3Retries(options), signal: new AbortController().signal });
  return {
    url: `s3://${bucket}/${prefix}`,
    s3Prefix: `${bucket}/${prefix}`,
    read: (name) => unlessMissing(s3.read(prefix + name)),
    write: (name, bytes) =>
      s3.put(prefix + name, bytes).catch((cause: unknown) => {
        if (!S3Refusal.of(cause)?.isFull) throw cause;
        throw new QuorumError({ code: "resource_exhausted", message: QuorumError.from(cause).message, cause });
      }),
    remove: (name) => s3.delete(prefix + name),
    whyKeepsRemoved: () =>
      s3.isVersioned().then(
        (isVersioned) =>
          isVersioned
            ? "the bucket keeps older versions; give it a lifecycle rule that expires noncurrent versions"
            : undefined,
        (thrown: unknown) => {
          const refusal = S3Refusal.of(thrown);
          if (refusal?.isDenial)
            return "the bucket may keep older versions; to tell, this key needs s3:GetBucketVersioning";
          if (!refusal || QuorumError.from(thrown).retryable) throw thrown;
          return undefined;
        },
      ),
    close: () => s3.close(),
    async *list(folder) {
      // Web consoles create empty objects as folder markers.
      for await (const { key, size } of s3.list({ prefix: prefix + folder }))
        if (!key.endsWith("/")) yield { name: key.slice(prefix.length), size };
    },
  };
}
