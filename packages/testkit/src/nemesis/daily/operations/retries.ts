/** Connections break under an SDK that retries. Each call must succeed, and take effect once. */
import type { S3 } from "@aws-sdk/client-s3";
import { overBrokenLink } from "../adapters/broken-link.js";
import { checkListings, checkObject } from "../checks/contents.js";
import { expectEqual } from "../expect.js";
import type { Bucket } from "../model.js";
import { mebibyte, type User } from "../user.js";
import { existingFile, put, putEncrypted, remove } from "./objects.js";

interface Write {
  readonly bucket: Bucket;
  readonly key: string;
  readonly bytes: Buffer;
  readonly send: (s3: S3) => Promise<{ readonly ETag?: string | undefined; readonly VersionId?: string | undefined }>;
}

/** The connection breaks after more than a chunk. */
export async function dropConnection(user: User): Promise<void> {
  const [bucket, key, write] = [user.bucket(), user.key(), user.random.pick([put, putEncrypted])];
  const fault = { kind: "request", afterBytes: 5 * mebibyte } as const;
  user.note(`the connection breaks during a PUT of ${bucket.name}/${key}`);
  const content = await overBrokenLink(
    () => user.server,
    fault,
    (s3) => write(user, { bucket, key, s3, size: 6 * mebibyte }),
  );
  await checkObject(user, { Bucket: bucket.name, Key: key }, content);
}

export function losePutAnswer(user: User): Promise<void> {
  const [bucket, key, bytes] = [user.bucket(), user.key(), user.bytes()];
  const current = bucket.current(key);
  const condition = user.random.pick([{}, current ? { IfMatch: current.etag } : { IfNoneMatch: "*" }]);
  const ServerSideEncryption = user.random.chance(0.5) ? user.random.pick(["AES256", "aws:kms"] as const) : undefined;
  const request = { Bucket: bucket.name, Key: key, Body: bytes, ServerSideEncryption, ...condition };
  return loseAnswer(user, { bucket, key, bytes, send: (s3) => s3.putObject(request) });
}

export async function loseCopyAnswer(user: User): Promise<void> {
  const source = await existingFile(user);
  // Never onto itself: once its source has changed, a copy is another write.
  const [bucket, key] = [user.bucket((other) => other !== source.bucket), user.key()];
  const CopySource = `${source.bucket.name}/${encodeURIComponent(source.key)}`;
  const send = async (s3: S3) => {
    const { CopyObjectResult, VersionId } = await s3.copyObject({ Bucket: bucket.name, Key: key, CopySource });
    return { ETag: CopyObjectResult?.ETag, VersionId };
  };
  await loseAnswer(user, { bucket, key, bytes: source.content.bytes, send });
}

/** Before the retry, somebody else may overwrite or delete the object. */
async function loseAnswer(user: User, { bucket, key, bytes, send }: Write): Promise<void> {
  const object = { Bucket: bucket.name, Key: key };
  const interfere = user.random.chance(0.7) ? user.random.pick([put, remove]) : undefined;
  const isVersioned = bucket.versioning === "Enabled";
  let expected: Awaited<ReturnType<Write["send"]>> = {};
  const meanwhile = async (): Promise<void> => {
    const { ETag, VersionId, ServerSideEncryption } = await user.s3.headObject(object);
    const content = { bytes, etag: ETag, isEncrypted: ServerSideEncryption !== undefined };
    await checkObject(user, object, content);
    bucket.write(key, content, VersionId);
    await interfere?.(user, { bucket, key });
    // Such an ETag depends on the data key, which has gone with the version.
    const isEtagGone = ServerSideEncryption === "aws:kms" && interfere && !isVersioned;
    expected = { ETag: isEtagGone ? undefined : ETag, VersionId };
  };
  user.note(`the answer to a write of ${bytes.length} bytes to ${bucket.name}/${key} is lost`);
  const { ETag, VersionId } = await overBrokenLink(() => user.server, { kind: "answer", meanwhile }, send);
  if (expected.ETag !== undefined) expectEqual("the retry's ETag", ETag, expected.ETag);
  if (isVersioned) expectEqual("the retry's version", VersionId, expected.VersionId);
  await checkObject(user, object, bucket.current(key));
  await checkListings(user, bucket);
}
