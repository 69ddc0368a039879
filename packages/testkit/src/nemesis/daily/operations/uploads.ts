/** Multipart uploads. They stay open while other operations run. */
import { checkObject } from "../checks/contents.js";
import { expectEqual, expectRefusal } from "../expect.js";
import type { Bucket, Upload } from "../model.js";
import { mebibyte, type User } from "../user.js";
import { conditionFailed, existingFile, wrongEtag } from "./objects.js";

/** Only the last part may be smaller. */
const partBytesMin = 5 * mebibyte;

interface OpenUpload {
  readonly bucket: Bucket;
  readonly upload: Upload;
}

export async function beginUpload(user: User, bucket = user.bucket()): Promise<OpenUpload> {
  const key = user.key();
  const { UploadId = "" } = await user.s3.createMultipartUpload({ Bucket: bucket.name, Key: key });
  const upload: Upload = { id: UploadId, key, isEncrypted: bucket.encryptsByDefault, parts: [], sentParts: [] };
  bucket.uploads.add(upload);
  if (user.random.chance(0.5)) await sendPart(user, { bucket, upload }, { index: 0, size: partBytesMin });
  await sendPart(user, { bucket, upload }, { index: upload.parts.length });
  return { bucket, upload };
}

export async function repeatPart(user: User): Promise<void> {
  const open = await anyUpload(user);
  const count = open.upload.parts.length;
  const index = user.random.below(count);
  await sendPart(user, open, index < count - 1 ? { index, size: partBytesMin } : { index });
}

/** Sometimes leaves out a part, and sometimes repeats the request, as a client does that has lost the answer. */
export async function completeUpload(user: User): Promise<void> {
  const open = await anyUpload(user);
  const { bucket, upload } = open;
  if (bucket.encryptsByDefault && !upload.isEncrypted && upload.parts.some(({ bytes }) => bytes.length > 0)) {
    await expectRefusal(user.s3.completeMultipartUpload(completionOf(open)), "403 AccessDenied");
    return abort(user, open);
  }
  if (upload.parts.length > 1 && user.random.chance(0.3)) upload.parts.pop();
  const { ETag, VersionId } = await user.s3.completeMultipartUpload(completionOf(open));
  const content = {
    bytes: Buffer.concat(upload.parts.map(({ bytes }) => bytes)),
    etag: ETag,
    isEncrypted: upload.isEncrypted,
  };
  bucket.uploads.delete(upload);
  bucket.write(upload.key, content, VersionId);
  if (user.random.chance(0.5)) {
    const again = await user.s3.completeMultipartUpload(completionOf(open));
    expectEqual("the answer to a repeated completion", [again.ETag, again.VersionId], [ETag, VersionId]);
  }
  await checkObject(user, { Bucket: bucket.name, Key: upload.key }, content);
}

/** The upload stays open, and must keep its parts. */
export async function failCompletion(user: User): Promise<void> {
  const open = await beginUpload(user);
  await existingFile(user, { bucket: open.bucket, key: open.upload.key });
  const condition = user.random.pick([{ IfNoneMatch: "*" }, { IfMatch: wrongEtag }]);
  await expectRefusal(user.s3.completeMultipartUpload({ ...completionOf(open), ...condition }), conditionFailed);
}

export async function abortUpload(user: User): Promise<void> {
  await abort(user, await anyUpload(user));
}

export async function abort(user: User, open: OpenUpload): Promise<void> {
  await user.s3.abortMultipartUpload(targetOf(open));
  open.bucket.uploads.delete(open.upload);
  await expectRefusal(sendPart(user, open, { index: 0 }), "404 NoSuchUpload");
}

async function anyUpload(user: User): Promise<OpenUpload> {
  const bucket = user.bucket(({ uploads }) => uploads.size > 0);
  if (bucket.uploads.size === 0) return beginUpload(user, bucket);
  const open = { bucket, upload: user.random.pick([...bucket.uploads]) };
  const { Parts = [] } = await user.s3.listParts(targetOf(open));
  expectEqual(
    "the parts",
    Parts.map(({ Size, ETag }) => [Size, ETag]),
    open.upload.parts.map(({ bytes, etag }) => [bytes.length, etag]),
  );
  return open;
}

async function sendPart(
  user: User,
  open: OpenUpload,
  { index, size }: { index: number; size?: number },
): Promise<void> {
  const bytes = user.bytes(size);
  const { ETag } = await user.s3.uploadPart({ ...targetOf(open), PartNumber: index + 1, Body: bytes });
  const part = { bytes, etag: ETag, isEncrypted: open.upload.isEncrypted };
  open.upload.parts[index] = part;
  open.upload.sentParts.push(part);
}

function targetOf({ bucket, upload }: OpenUpload) {
  return { Bucket: bucket.name, Key: upload.key, UploadId: upload.id };
}

function completionOf(open: OpenUpload) {
  const Parts = open.upload.parts.map(({ etag }, index) => ({ PartNumber: index + 1, ETag: etag }));
  return { ...targetOf(open), MultipartUpload: { Parts } };
}
