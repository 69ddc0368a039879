import { isDeepStrictEqual } from "node:util";
import { checkListings } from "../checks/contents.js";
import { expectEqual } from "../expect.js";
import type { Bucket } from "../model.js";
import type { User } from "../user.js";
import { remove } from "./objects.js";

interface Restore {
  readonly restored: number;
  readonly deleted: number;
  readonly undo?: { readonly name: string };
}

export async function takeSnapshot(user: User, bucket = user.bucket()): Promise<void> {
  const name = `s${user.random.bits()}`;
  await user.quorumfs("snapshot", "create", bucket.name, name);
  bucket.snapshots.set(name, bucket.files());
}

export async function deleteSnapshot(user: User, bucket = user.bucket(hasSnapshots)): Promise<void> {
  const [name] = await anySnapshot(user, bucket);
  await user.quorumfs("snapshot", "delete", bucket.name, name);
  bucket.snapshots.delete(name);
}

export async function restoreSnapshot(user: User, bucket = user.bucket(hasSnapshots)): Promise<void> {
  const [name, wanted] = await anySnapshot(user, bucket);
  // The mishap that calls for a restore.
  if (wanted.size > 0) await remove(user, { bucket, key: user.random.pick([...wanted.keys()]) });
  const before = bucket.files();
  const differences = await user.quorumfs<readonly { path: string }[]>("snapshot", "diff", bucket.name, name);
  const changed = differences.map(({ path }) => path);
  for (const key of new Set([...wanted.keys(), ...before.keys(), ...changed])) {
    const [then, now] = [wanted.get(key), before.get(key)];
    const isEqual = isDeepStrictEqual(then, now);
    // A file that reads the same may count as changed if it was written again, or rewrapped.
    if (isEqual && (then !== now || now?.isEncrypted)) continue;
    expectEqual(`whether ${key} has changed`, changed.includes(key), !isEqual);
  }
  const { restored, deleted, undo } = await user.quorumfs<Restore>("snapshot", "restore", bucket.name, name, "--yes");
  expectEqual("the restored and the deleted files", restored + deleted, changed.length);
  if (undo) bucket.snapshots.set(undo.name, before);
  const ids = await latestVersionIds(user, bucket);
  for (const key of changed) bucket.write(key, wanted.get(key), ids.get(key));
  await checkListings(user, bucket);
}

/** By key. Commands do not print the ids of the versions that they add. */
export async function latestVersionIds(user: User, bucket: Bucket) {
  const { Versions = [], DeleteMarkers = [] } = await user.s3.listObjectVersions({ Bucket: bucket.name });
  const latest = [...Versions, ...DeleteMarkers].filter(({ IsLatest }) => IsLatest);
  return new Map(latest.map(({ Key, VersionId }) => [Key, VersionId]));
}

async function anySnapshot(user: User, bucket: Bucket) {
  if (!hasSnapshots(bucket)) await takeSnapshot(user, bucket);
  return user.random.pick([...bucket.snapshots]);
}

function hasSnapshots({ snapshots }: Bucket): boolean {
  return snapshots.size > 0;
}
