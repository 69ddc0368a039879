/** What an S3 client can see of a bucket's objects, in a form that is the same for every store. */
import { createHash, randomBytes } from "node:crypto";
import type { CreateMultipartUploadCommandInput, S3 } from "@aws-sdk/client-s3";

export async function objectsOf(s3: S3, Bucket: string) {
  const { Versions = [], DeleteMarkers = [], IsTruncated } = await s3.listObjectVersions({ Bucket });
  if (IsTruncated) throw new Error(`${Bucket} has more than a page of versions`);
  const listed = ({ Key, VersionId, IsLatest, LastModified }: (typeof DeleteMarkers)[number]) => ({
    Key,
    VersionId,
    IsLatest,
    LastModified,
  });
  const versions = [];
  for (const version of Versions) {
    const { Key, VersionId, ETag, Size, StorageClass } = version;
    const object = await s3.getObject({ Bucket, Key, VersionId, ChecksumMode: "ENABLED" });
    const content = createHash("sha256").update((await object.Body?.transformToByteArray()) ?? "");
    const headers = Object.entries(object).filter(([name]) =>
      /^(Content(?!Range)|Cache|Expires|Metadata|ETag|LastModified|Checksum(?!Type)|ObjectLock(Mode|Retain))/.test(
        name,
      ),
    );
    const { TagSet = [] } = object.TagCount ? await s3.getObjectTagging({ Bucket, Key, VersionId }) : {};
    const part = ETag?.includes("-") ? await s3.headObject({ Bucket, Key, VersionId, PartNumber: 2 }) : undefined;
    versions.push({
      ...listed(version),
      ...{ ETag, Size, StorageClass, content: content.digest("hex"), headers: Object.fromEntries(headers) },
      isHeld: object.ObjectLockLegalHoldStatus === "ON",
      tags: Object.fromEntries(TagSet.map((tag) => [tag.Key, tag.Value])),
      secondPart: part && { size: part.ContentLength, of: part.PartsCount },
    });
  }
  return { versions, markers: DeleteMarkers.map(listed) };
}

/** @param sizes of the parts */
export async function putInParts(
  s3: S3,
  upload: CreateMultipartUploadCommandInput,
  sizes = [5_250_000, 17],
): Promise<void> {
  const { Bucket, Key, ChecksumAlgorithm = "CRC32", ChecksumType } = upload;
  const { UploadId } = await s3.createMultipartUpload({ ...upload, ChecksumAlgorithm });
  const Parts = [];
  for (const [index, size] of sizes.entries()) {
    const PartNumber = index + 1;
    const part = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber, ChecksumAlgorithm, Body: randomBytes(size) });
    const sum = `Checksum${ChecksumAlgorithm}` as const;
    Parts.push({ PartNumber, ETag: part.ETag, [sum]: part[sum] });
  }
  await s3.completeMultipartUpload({ Bucket, Key, UploadId, ChecksumType, MultipartUpload: { Parts } });
}
