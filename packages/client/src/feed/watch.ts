import { checkBucketName, checkPrefix } from "@quorumfs/core";
import type { FileChange as WireChange } from "@quorumfs/proto";
import { type ChangeBatch, toFileChange, type Watch } from "../model/change.js";
import { required } from "../model/required.js";
import { checkTimeout } from "../operation/call-options.js";
import type { WatchCursorOptions, WatchOptions } from "../options.js";
import { SeenVersions } from "../retry/seen-versions.js";
import { formatCursor, parseCursor } from "./cursor.js";
import { type FeedCallOptions, FeedCalls, type FeedContext } from "./feed-calls.js";

// Once a watch has caught up, each request waits this long on the DataNode for new changes.
const idleWaitMs = 2000;

type Options = WatchOptions & Pick<FeedCallOptions, "client">;

export function watchChanges(context: FeedContext, bucket: string, given: WatchOptions): Watch {
  // The loop may run outside of the request that has begun the watch.
  const options = { ...given, client: context.actsFor?.() };
  return {
    batches: () => batchesOf(context, bucket, options),
    async *[Symbol.asyncIterator]() {
      for await (const { changes } of batchesOf(context, bucket, options)) yield* changes;
    },
  };
}

export async function currentCursor(
  context: FeedContext,
  bucket: string,
  options: WatchCursorOptions,
): Promise<string> {
  const { cursor } = await callsFor(context, bucket, { ...options, follow: false }).read(undefined);
  return formatCursor(required(cursor, "cursor"));
}

async function* batchesOf(context: FeedContext, bucket: string, options: Options): AsyncGenerator<ChangeBatch> {
  const calls = callsFor(context, bucket, options);
  const isNew = options.withHistory ? () => true : duplicateFilter(options);
  let { since } = options;
  for (let waitMs = 0; ;) {
    const response = await calls.read(since === undefined ? undefined : parseCursor(since), waitMs);
    const { caughtUp, gaps } = response;
    for (const gap of gaps?.list ?? []) options.onGap?.(gap);
    const cursor = formatCursor(required(response.cursor, "cursor"));
    // Only the last change carries the new cursor; resuming from an earlier one repeats the batch.
    const changes = response.changes
      .filter(isNew)
      .map((change, index, all) => toFileChange(bucket, change, index < all.length - 1 ? (since ?? cursor) : cursor));
    yield { changes, cursor, caughtUp };
    if (caughtUp && options.follow === false) return;
    since = cursor;
    waitMs = caughtUp ? idleWaitMs : 0;
  }
}

function callsFor(context: FeedContext, bucket: string, options: Options & WatchCursorOptions): FeedCalls {
  checkBucketName(bucket);
  const retriesForever = options.follow !== false && options.timeoutMs === undefined;
  const timeoutMs = retriesForever ? Infinity : checkTimeout(options.timeoutMs);
  const continues = options.continues === undefined ? undefined : parseCursor(options.continues);
  return new FeedCalls(context, {
    ...options,
    continues,
    bucket,
    prefix: checkPrefix(options.prefix ?? ""),
    timeoutMs,
  });
}

/**
 * Drops duplicates among recent changes. Every replica logs a write, and their entries may arrive in different
 * responses.
 */
function duplicateFilter({ everyVersion }: WatchOptions): (change: WireChange) => boolean {
  const seen = new SeenVersions();
  return ({ file, deleted, attributesOnly = false }) => {
    const { path, version, versionId } = required(file, "file");
    // A version that comes late must not be taken for a duplicate of a newer one.
    const name = everyVersion && versionId !== undefined ? `${path}\0${version} ${attributesOnly}` : path;
    // Versions are compared only between consecutive puts or consecutive deletes. A switch from one to the other is
    // never dropped.
    // The type takes the place of the bucket id, since `SeenVersions` starts over for a file when that changes.
    const changeType = Number(deleted);
    if (version <= seen.get(name, changeType)) return false;
    seen.record(name, changeType, version);
    return true;
  };
}
