import { volumeBytes } from "../adapters/cluster.js";
import { checkListings } from "../checks/contents.js";
import { expectEqual, expectRefusal, isRefused } from "../expect.js";
import { Bucket, bytesOf, storedBytes } from "../model.js";
import type { User } from "../user.js";
import { existingFile, purge, put, remove } from "./objects.js";
import { deleteCopy, replicate } from "./sites.js";
import { deleteSnapshot, latestVersionIds } from "./snapshots.js";
import { abort, beginUpload } from "./uploads.js";

/** With this much, and what one operation adds, a volume has no reason to refuse a write. */
const heldBytesMax = volumeBytes / 3;
/** More than encryption adds to the sizes in a bucket. */
const quotaSlackBytes = 64 * 1024;
const quotaExceeded = "403 QuotaExceeded";

export async function switchVersioning(user: User, bucket = user.bucket()): Promise<void> {
  bucket.versioning = bucket.versioning === "Enabled" ? "Suspended" : "Enabled";
  await user.s3.putBucketVersioning({ Bucket: bucket.name, VersioningConfiguration: { Status: bucket.versioning } });
}

export async function switchEncryption(user: User, bucket = user.bucket()): Promise<void> {
  bucket.encryptsByDefault = !bucket.encryptsByDefault;
  const encryption = bucket.encryptsByDefault ? user.random.pick(["aws:kms:main", "AES256"]) : "none";
  await user.quorumfs("bucket", "set", bucket.name, "--encryption", encryption);
  if (bucket.encryptsByDefault) return;
  // A gateway goes on encrypting until it has fetched the settings, which may take a second.
  for (const { name, s3 } of user.servers)
    await user.eventually(async () =>
      (await isRefused(s3.getBucketEncryption({ Bucket: bucket.name }), "404")) ? [] : [`${name} still encrypts`],
    );
}

/** A day cannot pass in a run, so the rule names a date in the past. */
export async function expireFiles(user: User): Promise<void> {
  const { bucket } = await existingFile(user, { key: "logs/1" });
  await applyRule(user, `${bucket.name}/logs/`, ["--expire", "2020-01-01"]);
  const ids = await latestVersionIds(user, bucket);
  for (const { key, id, content, isLatest } of bucket.versions()) {
    if (!isLatest || !key.startsWith("logs/")) continue;
    if (content) bucket.write(key, undefined, ids.get(key));
    else if (bucket.history(key).length === 1) bucket.purge(key, id);
  }
  await checkListings(user, bucket);
}

export async function expireOlderVersions(user: User): Promise<void> {
  const bucket = user.bucket(({ versioning }) => versioning !== undefined);
  await applyRule(user, bucket.name, ["--keep", "1"]);
  for (const [key, [, ...older]] of bucket.histories) {
    const kept = older.findIndex(({ content }) => content !== undefined);
    if (kept >= 0) for (const { id } of older.slice(kept + 1)) bucket.purge(key, id);
  }
  await checkListings(user, bucket);
}

async function applyRule(user: User, where: string, action: readonly string[]): Promise<void> {
  const [bucket = ""] = where.split("/");
  await user.quorumfs("lifecycle", "add", where, ...action);
  await user.quorumfs("lifecycle", "run", bucket);
  await user.s3.deleteBucketLifecycle({ Bucket: bucket });
}

/** A quota just above what the bucket holds admits a write. One that its files reach admits only deletes. */
export async function reachQuota(user: User): Promise<void> {
  const bucket = user.bucket();
  const quota = storedBytes([...bucket.contents(), ...bucket.mayAlsoHold()]) + quotaSlackBytes;
  const setQuota = (value: number | "none") => user.quorumfs("bucket", "set", bucket.name, "--quota", String(value));
  await setQuota(quota);
  // What deleted snapshots held is freed in the background.
  await user.eventually(async () => {
    const isFull = await isRefused(put(user, { bucket, size: quotaSlackBytes }), quotaExceeded);
    return isFull ? [`${bucket.name} holds less than its quota of ${quota} bytes, but refuses writes`] : [];
  });
  await setQuota(bytesOf(bucket.files().values()));
  await expectRefusal(put(user, { bucket }), quotaExceeded);
  await remove(user, { bucket });
  await setQuota("none");
  await put(user, { bucket });
}

/** Deletes a bucket that has an open upload, and creates another of the same name. */
export async function replaceBucket(user: User): Promise<void> {
  const { bucket } = await existingFile(user);
  await beginUpload(user, bucket);
  await expectRefusal(user.s3.deleteBucket({ Bucket: bucket.name }), "409 BucketNotEmpty");
  await deleteBucket(user, bucket);
  const successor = await createBucket(user, bucket.name);
  await replicate(user, successor);
  await checkListings(user, successor);
}

export async function createBucket(user: User, name: string): Promise<Bucket> {
  await user.s3.createBucket({ Bucket: name });
  const bucket = new Bucket(name);
  user.buckets.push(bucket);
  return bucket;
}

export async function deleteBucket(user: User, bucket: Bucket): Promise<void> {
  while (bucket.snapshots.size > 0) await deleteSnapshot(user, bucket);
  const Objects = bucket.versions().map(({ key, id }) => ({ Key: key, VersionId: id }));
  if (Objects.length > 0) {
    const { Errors = [] } = await user.s3.deleteObjects({ Bucket: bucket.name, Delete: { Objects } });
    expectEqual("the errors of DeleteObjects", Errors, []);
  }
  await deleteCopy(user, bucket);
  await user.s3.deleteBucket({ Bucket: bucket.name });
  user.buckets.splice(user.buckets.indexOf(bucket), 1);
  await expectRefusal(user.s3.listObjectsV2({ Bucket: bucket.name }), "404 NoSuchBucket");
}

/** Deletes until what can be reached fits the volume easily. Getting that space back is up to the cluster. */
export async function tidyUp(user: User): Promise<void> {
  while (user.buckets.reduce((sum, bucket) => sum + bucket.heldBytes(), 0) > heldBytesMax) {
    const bucket = user.bucket((one) => one.heldBytes() > heldBytesMax / user.buckets.length);
    await user.random.pick([
      ...bucket.versions().map((version) => () => purge(user, bucket, version)),
      ...[...bucket.uploads].map((upload) => () => abort(user, { bucket, upload })),
      ...[...bucket.snapshots].map(() => () => deleteSnapshot(user, bucket)),
    ])();
  }
}
