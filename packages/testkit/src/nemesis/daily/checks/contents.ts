/** Compares what S3 lists and returns with the model. */
import type { GetObjectRequest } from "@aws-sdk/client-s3";
import { expectEqual, expectRefusal, expectThat } from "../expect.js";
import type { Bucket, Content } from "../model.js";
import type { User } from "../user.js";

/** Reads every version and every file of a snapshot. */
export async function checkContents(user: User): Promise<void> {
  const { Buckets = [] } = await user.s3.listBuckets({});
  expectEqual(
    "the buckets",
    Buckets.map(({ Name }) => Name),
    user.buckets.map(({ name }) => name).sort(),
  );
  for (const bucket of user.buckets) {
    await checkListings(user, bucket);
    for (const { key, id, content } of bucket.versions())
      if (content) await checkObject(user, { Bucket: bucket.name, Key: key, VersionId: id }, content);
    for (const [name, files] of bucket.snapshots) {
      const readAs = `${bucket.name}--${name}`;
      await checkFiles(user, readAs, files);
      for (const [key, content] of files) await checkObject(user, { Bucket: readAs, Key: key }, content);
    }
  }
}

export async function checkObject(
  { s3 }: Pick<User, "s3">,
  object: GetObjectRequest,
  content: Content | undefined,
): Promise<void> {
  if (!content) return expectRefusal(s3.getObject(object), "404 NoSuchKey");
  const name = `${object.Bucket}/${object.Key}`;
  const { Body, ETag, ServerSideEncryption } = await s3.getObject(object);
  expectThat(Body !== undefined && content.bytes.equals(await Body.transformToByteArray()), `${name} has wrong bytes`);
  expectEqual(`the ETag of ${name}`, ETag, content.etag);
  expectEqual(`whether ${name} is encrypted`, ServerSideEncryption !== undefined, content.isEncrypted);
}

export async function checkListings(user: User, bucket: Bucket): Promise<void> {
  const { name } = bucket;
  await checkFiles(user, name, bucket.files());
  const { Versions = [], DeleteMarkers = [] } = await user.s3.listObjectVersions({ Bucket: name });
  const versions = bucket.versions();
  expectEqual(
    `the versions in ${name}`,
    Versions.map(({ Key, VersionId, IsLatest, Size }) => [Key, VersionId, IsLatest, Size]),
    versions.flatMap(({ key, id, isLatest, content }) => (content ? [[key, id, isLatest, content.bytes.length]] : [])),
  );
  expectEqual(
    `the delete markers in ${name}`,
    DeleteMarkers.map(({ Key, VersionId, IsLatest }) => [Key, VersionId, IsLatest]),
    versions.flatMap(({ key, id, isLatest, content }) => (content ? [] : [[key, id, isLatest]])),
  );
  const { Uploads = [] } = await user.s3.listMultipartUploads({ Bucket: name });
  expectEqual(
    `the uploads in ${name}`,
    Uploads.map(({ Key, UploadId }) => `${Key} ${UploadId}`).sort(),
    [...bucket.uploads].map(({ key, id }) => `${key} ${id}`).sort(),
  );
}

async function checkFiles(user: User, bucket: string, files: ReadonlyMap<string, Content>): Promise<void> {
  const { Contents = [] } = await user.s3.listObjectsV2({ Bucket: bucket });
  expectEqual(
    `the files in ${bucket}`,
    Contents.map(({ Key, Size, ETag }) => [Key, Size, ETag]),
    [...files].map(([key, { bytes, etag }]) => [key, bytes.length, etag]),
  );
}
