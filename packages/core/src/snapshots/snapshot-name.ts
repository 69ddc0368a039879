/** The snapshot `monday` of the bucket `photos` is read as the bucket `photos--monday`, which every S3 client can name. */
import { invalidArgument } from "../errors/invalid-argument.js";
import { quote } from "../file/quote.js";

export interface SnapshotName {
  readonly bucket: string;
  readonly snapshot: string;
}

const separator = "--";
const namePattern = /^[a-z0-9]+(?:-[a-z0-9]+)*$/;
const bucketCharsMax = 63;

/** The name of the read-only bucket that shows a snapshot. */
export function snapshotBucketName({ bucket, snapshot }: SnapshotName): string {
  return bucket + separator + snapshot;
}

/** The snapshot that a bucket's name stands for, unless a real bucket has that name. */
export function parseSnapshotBucket(name: string): SnapshotName | undefined {
  const at = name.lastIndexOf(separator);
  if (at <= 0) return undefined;
  const snapshot = name.slice(at + separator.length);
  return namePattern.test(snapshot) ? { bucket: name.slice(0, at), snapshot } : undefined;
}

/** Whether the name under which it is read is short enough. */
export function fitsBucketName(name: SnapshotName): boolean {
  return snapshotBucketName(name).length <= bucketCharsMax;
}

/** @throws QuorumError `invalid_argument` */
export function checkSnapshotName(name: SnapshotName): void {
  if (!namePattern.test(name.snapshot)) {
    throw invalidArgument(
      `snapshot name ${quote(name.snapshot)} is not valid; use lower-case letters and digits, with single hyphens between them`,
    );
  }
  if (fitsBucketName(name)) return;
  throw invalidArgument(
    `the snapshot would be read as bucket ${quote(snapshotBucketName(name))}, which has more than ${bucketCharsMax} characters; give it a shorter name`,
  );
}
