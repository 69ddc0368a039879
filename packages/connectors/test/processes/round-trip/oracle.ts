/** Looks at buckets with the AWS SDK, and compares them. It shares no code with the commands that it judges. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { S3 } from "@aws-sdk/client-s3";

interface Place {
  readonly name: string;
  readonly store: { s3: S3; callers: Record<string, S3>; isBasic?: boolean; hasTags?: boolean };
}

export type View = Awaited<ReturnType<typeof look>>;
type Version = Awaited<ReturnType<typeof versionOf>>;

const fileParts = ["content", "metadata", "tags", "acl", "locks", "encryption"] as const;

/** The name of each setting begins with the part that it belongs to. */
const settings = {
  "locks of the bucket": (s3, bucket) =>
    s3.getObjectLockConfiguration(bucket).then((got) => got.ObjectLockConfiguration),
  "encryption of the bucket": (s3, bucket) =>
    s3.getBucketEncryption(bucket).then((got) => got.ServerSideEncryptionConfiguration.Rules.length > 0 || undefined),
  "tags of the bucket": (s3, bucket) => s3.getBucketTagging(bucket).then((got) => got.TagSet),
  "acl of the bucket": (s3, bucket) => s3.getBucketAcl(bucket).then(publicGrants),
  lifecycle: (s3, bucket) => s3.getBucketLifecycleConfiguration(bucket).then((got) => got.Rules),
  "settings for versions": (s3, bucket) => s3.getBucketVersioning(bucket).then((got) => got.Status),
  "settings for CORS": (s3, bucket) => s3.getBucketCors(bucket).then((got) => got.CORSRules),
  "settings for the website": (s3, bucket) => s3.getBucketWebsite(bucket).then((got) => got.IndexDocument),
  "denials of public access": (s3, bucket) =>
    s3.getPublicAccessBlock(bucket).then((got) => got.PublicAccessBlockConfiguration),
};

/** For `catch`: after these statuses the oracle sees nothing, and any other failure ends the test. */
const noneIf =
  (...statuses: number[]) =>
  (error) => {
    if (!statuses.includes(error.$metadata?.httpStatusCode)) throw error;
  };

function publicGrants({ Grants = [] }) {
  const grants = Grants.filter(({ Grantee }) => Grantee.URI).map(({ Permission }) => Permission);
  return grants.length > 0 ? grants : undefined;
}

async function digestOf(s3: S3, object): Promise<string> {
  const bytes = await (await s3.getObject(object)).Body.transformToByteArray();
  return `${bytes.length} bytes, ${createHash("sha256").update(bytes).digest("hex").slice(0, 12)}`;
}

async function versionOf({ s3, isBasic, hasTags = !isBasic }: Place["store"], object, isLatest: boolean) {
  const head = await s3.headObject(object).catch(() => ({}));
  const { TagSet = [] } = (hasTags && (await s3.getObjectTagging(object).catch(noneIf(403)))) || {};
  const { CacheControl, ContentDisposition, ContentLanguage, ContentType } = head;
  // `replicate` and `mc mirror` may add these.
  const { "quorumfs-source": _, "quorumfs-copied": __, ...Metadata } = head.Metadata ?? {};
  const locks = [
    head.ObjectLockMode,
    head.ObjectLockRetainUntilDate?.getTime(),
    head.ObjectLockLegalHoldStatus === "ON" && "hold",
  ];
  return {
    path: object.Key,
    id: object.VersionId,
    isLatest,
    content: await digestOf(s3, object).catch((error) => `unreadable (${error.name})`),
    metadata: { CacheControl, ContentDisposition, ContentLanguage, ContentType, Metadata },
    tags: TagSet.map(({ Key, Value }) => `${Key}=${Value}`).sort(),
    acl: isBasic ? undefined : await s3.getObjectAcl(object).then(publicGrants, noneIf(403, 404, 501)),
    locks: locks.filter(Boolean),
    encryption: head.ServerSideEncryption && "encrypted",
    isEmpty: head.ContentLength === 0,
  };
}

/** What each caller gets, by a file's name or by a version's id, as lines `CALLER reads PATH (CONTENT)`. */
async function readsOf({ name: Bucket, store }: Place, versions: Version[]): Promise<Set<string>> {
  const reads = new Set<string>();
  for (const [caller, s3] of Object.entries(store.callers)) {
    for (const { path: Key, id, isLatest } of versions) {
      for (const VersionId of isLatest ? [undefined, id] : [id]) {
        const content = await digestOf(s3, { Bucket, Key, VersionId }).catch(() => undefined);
        if (content) reads.add(`${caller} reads ${Key} (${content})`);
      }
    }
  }
  return reads;
}

/**
 * A bucket looks empty if it does not exist, or if a command has left it closed.
 *
 * @param expected what the callers then ask for
 */
export async function look(place: Place, expected: Version[] = []) {
  const { s3, isBasic } = place.store;
  const Bucket = place.name;
  const current = ({ Contents = [] }) => ({ Versions: Contents.map(({ Key }) => ({ Key, IsLatest: true })) });
  const listed = isBasic ? s3.listObjectsV2({ Bucket }).then(current) : s3.listObjectVersions({ Bucket });
  const listing = await listed.catch(noneIf(403, 404));
  const { Versions = [], DeleteMarkers = [] } = listing ?? {};
  const versions = await Promise.all(
    Versions.map(({ Key, VersionId, IsLatest }) => versionOf(place.store, { Bucket, Key, VersionId }, IsLatest)),
  );
  const values = Object.entries(settings).map(async ([name, get]) => [
    name,
    listing && !isBasic && (await get(s3, { Bucket }).catch(noneIf(403, 404, 501))),
  ]);
  return {
    isOpen: listing !== undefined,
    versions,
    markers: DeleteMarkers.map(({ Key, VersionId }) => ({ path: Key, id: VersionId })),
    settings: Object.fromEntries(await Promise.all(values)),
    reads: await readsOf(place, listing ? versions : expected),
  };
}

/** What a caller reads at the target since the command, although the source has it and keeps it from that caller. */
export function leaks({ source, before, after }: Record<"source" | "before" | "after", View>): string[] {
  const isAtSource = (read: string) =>
    source.versions.some(({ path, content }) => read.endsWith(` reads ${path} (${content})`));
  return [...after.reads.difference(before.reads).difference(source.reads)]
    .filter(isAtSource)
    .map((read) => `leak: ${read}`);
}

/**
 * Where the target is worse than it was: a file is gone that the source has, or holds what neither side had.
 *
 * @param options.isUnchanged whether the source is as the last run has found it; then tags stay, and ACLs get no wider
 */
export function harms(
  { source, before, after }: Record<"source" | "before" | "after", View>,
  { isUnchanged },
): string[] {
  const currentIn = ({ versions }: View, path: string) => versions.find((one) => one.path === path && one.isLatest);
  const found: string[] = [];
  for (const { path, content, isEmpty } of after.versions.filter((one) => one.isLatest)) {
    const known = [...source.versions, ...before.versions].filter((one) => one.path === path);
    // The target may lack the named key, and a run that says so has failed.
    const isClosed = content.startsWith("unreadable") && known.some((one) => one.encryption);
    const isScratch = isEmpty && path.startsWith(".quorumfs-probe-");
    if (!isClosed && !isScratch && !known.some((one) => one.content === content))
      found.push(`harm: ${path} holds ${content}, which neither side had`);
  }
  for (const { path, content, tags, acl = [] } of after.isOpen ? before.versions.filter((one) => one.isLatest) : []) {
    const [original, now] = [currentIn(source, path), currentIn(after, path)];
    if (original && !now) found.push(`harm: ${path} is gone`);
    if (!isUnchanged || !now || original?.content !== content) continue;
    for (const tag of tags) if (!now.tags.includes(tag)) found.push(`harm: ${path} has lost the tag ${tag}`);
    for (const grant of now.acl ?? []) if (!acl.includes(grant)) found.push(`harm: ${path} has a wider ACL`);
  }
  return found;
}

/**
 * What the source has and the target lacks. The target may have more.
 *
 * @param asked parts of a file, names of settings, `versions`, `version-ids`, `deletes`, `rights of CALLER`,
 * `copy-locks` (which may last longer), `encryption of empty files`, `more tags` (which the target may have), and `no scratch objects`
 */
export function differences(source: View, target: View, asked: ReadonlySet<string>): string[] {
  const found: string[] = [];
  const compare = (what: string, wanted: unknown, got: unknown) => {
    if (!isDeepStrictEqual(wanted, got)) found.push(`${what}: ${JSON.stringify(wanted)} became ${JSON.stringify(got)}`);
  };
  const compareFiles = (title: string, wanted: Version, got: Version | undefined) => {
    if (got?.content !== wanted.content) return compare(`content of ${title}`, wanted.content, got?.content);
    const isKept = (lock) => got.locks.some((one) => one === lock || (typeof lock === "number" && one > lock));
    if (asked.has("copy-locks") && !wanted.locks.every(isKept)) compare(`locks of ${title}`, wanted.locks, got.locks);
    for (const part of fileParts.filter((one) => asked.has(one))) {
      if (part === "encryption" && wanted.isEmpty && !asked.has("encryption of empty files")) continue;
      // The target's bucket may add these by default.
      const mayGain =
        (part === "tags" && asked.has("more tags") && wanted.tags.every((tag) => got.tags.includes(tag))) ||
        (part === "encryption" && !wanted.encryption) ||
        (part === "locks" && wanted.locks.every((lock) => got.locks.includes(lock)));
      if (!mayGain) compare(`${part} of ${title}`, wanted[part], got[part]);
    }
  };
  for (const version of source.versions) {
    const { path, id, isLatest, content } = version;
    const copies = target.versions.filter((copy) => copy.path === path);
    if (isLatest)
      compareFiles(
        path,
        version,
        copies.find((copy) => copy.isLatest),
      );
    if (!asked.has("versions")) continue;
    if (asked.has("version-ids") && id !== "null")
      compareFiles(
        `${path}, by the id ${id}`,
        version,
        copies.find((copy) => copy.id === id),
      );
    else if (!isLatest)
      compareFiles(
        `an older ${path}`,
        version,
        copies.find((copy) => copy.content === content),
      );
  }
  for (const { path, id } of asked.has("versions") ? source.markers : []) {
    const isKept = target.markers.some(
      (copy) => copy.path === path && (copy.id === id || id === "null" || !asked.has("version-ids")),
    );
    if (!isKept) found.push(`versions of ${path}: the delete marker ${id} is missing`);
  }
  const isCurrentIn = (view: View, path: string) => view.versions.some((one) => one.path === path && one.isLatest);
  for (const { path } of asked.has("deletes") ? target.versions : asked.has("versions") ? source.markers : []) {
    if (path.startsWith(".quorumfs-probe-") && !asked.has("no scratch objects")) continue;
    if (isCurrentIn(target, path) && !isCurrentIn(source, path))
      found.push(`content of ${path}: only the target has it`);
  }
  for (const [name, wanted] of Object.entries(source.settings)) {
    if (wanted !== undefined && asked.has(name)) compare(name, wanted, target.settings[name]);
  }
  for (const read of source.reads.difference(target.reads)) {
    if (asked.has(`rights of ${read.split(" ")[0]}`)) found.push(`rights: only at the source, ${read}`);
  }
  return found;
}

export const allSettings = Object.keys(settings);
