/**
 * A bucket's public access block also overrides the rules of the key `anonymous`. The rules stay stored, so that they
 * count again without the block. They are left out of the keys that servers and other sites get, so every door
 * follows.
 */
import {
  anonymousName,
  type BucketSettings,
  type CancelSignal,
  noop,
  parseAccessRule,
  type Semaphore,
} from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { AccessKeys } from "./access-keys.js";
import type { StoredKey } from "./access-state.js";

/** Tells whether a bucket keeps the key `anonymous` out. Call the result only while holding the `changes` lock. */
export function blockTestOf(
  state: ClusterState,
  settingsOf: (bucket: Bucket) => BucketSettings,
): (name: string) => boolean {
  // Settings can take megabytes, and a change of any bucket asks again.
  const known = new WeakMap<Bucket, boolean>();
  return (name) => {
    const bucket = state.bucket(name);
    if (!bucket) return false;
    return known.getOrInsertComputed(
      bucket,
      () => settingsOf(bucket).publicAccessBlock?.restrictPublicBuckets === true,
    );
  };
}

export function withoutBlockedRules(stored: StoredKey, blockedBuckets: readonly string[]): StoredKey {
  if (stored.key.name !== anonymousName) return stored;
  const rules = stored.key.rules.filter((rule) => !blockedBuckets.includes(parseAccessRule(rule).bucket));
  return { ...stored, key: { ...stored.key, rules } };
}

/**
 * Catches the blocks that no change of settings has brought: those stored without a row here, of a bucket that is created
 * or deleted, and one whose leader crashed between its two commits. Also ends the rules for buckets that an earlier
 * release has deleted, or that a rebuilt store lacks.
 */
export async function followBlocks(options: {
  readonly state: ClusterState;
  readonly keys: AccessKeys;
  readonly changes: Semaphore;
  readonly stopping: CancelSignal;
}): Promise<void> {
  const { state, keys, changes, stopping } = options;
  const catchUp = async () => {
    // An old copy of the store may lack buckets that exist.
    for (const bucket of state.isOutdated ? [] : keys.state.deletedPublicBuckets())
      await keys.closeToAnonymous(bucket, "the SuperNode, since that bucket no longer exists");
    await keys.state.commitBlocks();
  };
  while (!stopping.aborted) {
    const changed = state.changed.next(stopping);
    // After a failure, the next change tries again.
    if (keys.has(anonymousName)) await changes.run(catchUp).catch(noop);
    await changed;
  }
}
