import { backOffMs, type Clock, pause, QuorumError, type Random } from "@quorumfs/core";
import type { S3ConnectionOptions } from "../s3/adapters/s3-connection.js";
import { S3Client } from "../s3/s3-client.js";
import { unlessMissing } from "../unless-missing.js";

/**
 * A backup's destination, a directory or an S3 bucket. It holds objects with names such as `packs/3f/3f2a…`. Its
 * methods fail with a QuorumError.
 */
export interface Place {
  /** For messages. */
  readonly url: string;
  /** `BUCKET/PREFIX/`, if it is in an S3 store. */
  readonly s3Prefix?: string;
  /** @returns undefined if there is no such object */
  read(name: string): Promise<Buffer | undefined>;
  /** Atomic, and durable when it resolves. */
  write(name: string, bytes: Buffer): Promise<void>;
  /** Succeeds even if the object does not exist. */
  remove(name: string): Promise<void>;
  /** In any order. @param folder empty, or ends with a slash */
  list(folder: string): AsyncIterable<{ readonly name: string; readonly size: number }>;
  close?(): void;
}

// The retries take about half a minute in total, long enough for a store to restart.
const attemptsMax = 8;
const backOff = { firstMs: 300, longestMs: 15_000 };

export interface S3PlaceOptions extends S3ConnectionOptions {
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
}

export function s3Place(options: S3PlaceOptions): Place {
  const { bucket, prefix, clock, random, signal } = options;
  // The signal stops retries but not requests, so that an interrupted run can still remove its lock.
  const s3 = new S3Client({ ...options, signal: new AbortController().signal });
  let hasAnswered = false;
  const waitOrThrow = async (thrown: unknown, failures: number): Promise<void> => {
    // If the store has never answered, the address or certificate is probably wrong, so give up early.
    const shouldGiveUp = failures >= (hasAnswered ? attemptsMax : 2) || signal.aborted;
    if (!QuorumError.from(thrown).retryable || shouldGiveUp) throw thrown;
    await pause(clock, backOffMs(failures, backOff, random), signal);
  };
  const withRetries = async <Result>(request: () => Promise<Result>): Promise<Result> => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        const result = await request();
        hasAnswered = true;
        return result;
      } catch (thrown) {
        await waitOrThrow(thrown, attempt);
      }
    }
  };
  const download = async (key: string): Promise<Buffer> => {
    const pieces: Uint8Array[] = [];
    for await (const piece of await s3.get(key)) pieces.push(piece);
    return Buffer.concat(pieces);
  };
  return {
    url: `s3://${bucket}/${prefix}`,
    s3Prefix: `${bucket}/${prefix}`,
    read: (name) => withRetries(() => unlessMissing(download(prefix + name))),
    write: (name, bytes) => withRetries(() => s3.put(prefix + name, bytes)),
    remove: (name) => withRetries(() => s3.delete(prefix + name)),
    close: () => s3.close(),
    async *list(folder) {
      let after = "";
      // Only failures in a row count, so that a long listing survives any number of short outages.
      let failures = 0;
      for (;;) {
        try {
          for await (const { key, size } of s3.list({ prefix: prefix + folder, after })) {
            hasAnswered = true;
            failures = 0;
            after = key;
            // Web consoles create empty objects as folder markers.
            if (!key.endsWith("/")) yield { name: key.slice(prefix.length), size };
          }
          return;
        } catch (thrown) {
          failures += 1;
          await waitOrThrow(thrown, failures);
        }
      }
    },
  };
}
