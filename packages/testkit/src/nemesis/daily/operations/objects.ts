import { createHash } from "node:crypto";
import { PassThrough } from "node:stream";
import type { PutObjectRequest, S3 } from "@aws-sdk/client-s3";
import { pause } from "@quorumfs/core";
import { volumeBytes } from "../adapters/cluster.js";
import { checkObject } from "../checks/contents.js";
import { expectEqual, expectRefusal, expectThat, isRefused } from "../expect.js";
import type { Bucket, Content } from "../model.js";
import { mebibyte, type User } from "../user.js";

export const wrongEtag = `"${"0".repeat(32)}"`;
export const conditionFailed = "412 PreconditionFailed";

interface Target {
  readonly bucket?: Bucket;
  readonly key?: string;
}

interface Put
  extends Target, Pick<PutObjectRequest, "IfMatch" | "IfNoneMatch" | "ContentMD5" | "ServerSideEncryption"> {
  readonly size?: number;
  readonly s3?: S3;
}

/** Whatever is not given is chosen at random. The model changes only if the write is acknowledged. */
export async function put(user: User, options: Put = {}): Promise<Content> {
  const { bucket = user.bucket(), key = user.key(), s3 = user.s3, size, ...headers } = options;
  const bytes = user.bytes(size);
  const { ETag, VersionId } = await s3.putObject({ Bucket: bucket.name, Key: key, Body: bytes, ...headers });
  const isEncrypted = bucket.encryptsByDefault || headers.ServerSideEncryption !== undefined;
  if (!isEncrypted) expectEqual("the ETag", ETag, `"${createHash("md5").update(bytes).digest("hex")}"`);
  const content = { bytes, etag: ETag, isEncrypted };
  bucket.write(key, content, VersionId);
  return content;
}

export function putEncrypted(user: User, options: Put = {}): Promise<Content> {
  return put(user, { ...options, ServerSideEncryption: user.random.pick(["AES256", "aws:kms"] as const) });
}

/** Writes the file first if there is none. */
export async function existingFile(user: User, { bucket = user.bucket(), key = user.key() }: Target = {}) {
  return { bucket, key, content: bucket.current(key) ?? (await put(user, { bucket, key })) };
}

/** Writes more than a volume holds, long before `--retire-after` has passed. */
export async function overwriteOften(user: User): Promise<void> {
  const [bucket, key, size] = [user.bucket(({ versioning }) => versioning !== "Enabled"), user.key(), 16 * mebibyte];
  for (let written = 0; written < volumeBytes; written += size) {
    await put(user, { bucket, key, size });
    const [, replaced] = bucket.history(key);
    if (replaced) await purge(user, bucket, { key, id: replaced.id });
  }
  await put(user, { bucket, key });
}

export async function get(user: User): Promise<void> {
  const [bucket, key] = [user.bucket(), user.key()];
  const [object, content] = [{ Bucket: bucket.name, Key: key }, bucket.current(key)];
  if (!content?.bytes.length || user.random.chance(0.5)) return checkObject(user, object, content);
  const first = user.random.below(content.bytes.length);
  const last = first + user.random.below(mebibyte);
  const bytes = content.bytes.subarray(first, last + 1);
  await checkObject(user, { ...object, Range: `bytes=${first}-${last}` }, { ...content, bytes });
}

export async function copy(user: User): Promise<void> {
  const [source, bucket, key] = [await existingFile(user), user.bucket(), user.key()];
  const { CopyObjectResult, VersionId } = await user.s3.copyObject({
    Bucket: bucket.name,
    Key: key,
    CopySource: `${source.bucket.name}/${encodeURIComponent(source.key)}`,
    MetadataDirective: "REPLACE",
  });
  const content = { bytes: source.content.bytes, etag: CopyObjectResult?.ETag, isEncrypted: bucket.encryptsByDefault };
  bucket.write(key, content, VersionId);
}

export async function remove(user: User, { bucket = user.bucket(), key = user.key() }: Target = {}): Promise<void> {
  const { VersionId, DeleteMarker = false } = await user.s3.deleteObject({ Bucket: bucket.name, Key: key });
  expectEqual("whether a delete marker was added", DeleteMarker, bucket.versioning !== undefined);
  bucket.write(key, undefined, VersionId);
}

export async function purgeAny(user: User): Promise<void> {
  const bucket = user.bucket(({ versioning, histories }) => versioning !== undefined && histories.size > 0);
  if (bucket.histories.size > 0) await purge(user, bucket, user.random.pick(bucket.versions()));
}

export async function purge(user: User, bucket: Bucket, { key, id }: { key: string; id: string }): Promise<void> {
  await user.s3.deleteObject({ Bucket: bucket.name, Key: key, VersionId: id });
  bucket.purge(key, id);
}

export async function failCondition(user: User): Promise<void> {
  const { bucket, key } = await existingFile(user);
  const request = user.random.pick<() => Promise<unknown>>([
    () => put(user, { bucket, key, IfNoneMatch: "*" }),
    () => put(user, { bucket, key, IfMatch: wrongEtag }),
    () => user.s3.deleteObject({ Bucket: bucket.name, Key: key, IfMatch: wrongEtag }),
  ]);
  await expectRefusal(request(), conditionFailed);
}

/** The loser's condition still holds when its request arrives, so it is refused only after its content is stored. */
export async function race(user: User): Promise<void> {
  const [bucket, key] = [user.bucket(), user.key()];
  const current = bucket.current(key);
  const condition = current ? { IfMatch: current.etag } : { IfNoneMatch: "*" };
  const write = () => isRefused(put(user, { bucket, key, size: mebibyte, ...condition }), conditionFailed);
  const losers = (await Promise.all([write(), write()])).filter(Boolean);
  expectEqual("the losers among two conditional writers", losers.length, 1);
}

export async function putWithWrongChecksum(user: User): Promise<void> {
  await expectRefusal(put(user, { ContentMD5: Buffer.alloc(16).toString("base64") }), "400 BadDigest");
}

/** As with Ctrl-C, after more than a chunk was sent. */
export async function cancelPut(user: User): Promise<void> {
  const [body, cancel] = [new PassThrough(), new AbortController()];
  body.write(user.bytes(9 * mebibyte));
  const request = { Bucket: user.bucket().name, Key: user.key(), Body: body, ContentLength: 10 * mebibyte };
  const answer = user.s3.putObject(request, { abortSignal: cancel.signal });
  const early = await Promise.race([answer, pause(user.clock, 500)]);
  cancel.abort();
  expectThat(early === undefined, "a PUT was acknowledged before its body was complete");
}
