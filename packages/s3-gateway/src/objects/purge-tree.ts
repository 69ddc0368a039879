/** MinIO's forced delete (`mc rm --purge --force`): an object and all below its name, with every version. */
import { pathBytesMax, sharerOf } from "@quorumfs/core";
import { onVersionId } from "../auth/authorize.js";
import { isPresignedV2 } from "../auth/signature-v2.js";
import { type Answer, noContent } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { removeObject } from "./delete-object.js";
import { requireNoSlashedPath } from "./leading-slash.js";

const conditionHeaders = ["if-match", "x-amz-if-match-size", "x-amz-if-match-last-modified-time"];

interface Doomed {
  readonly key: string;
  /** Undefined in a bucket without versions. */
  readonly versionId: string | undefined;
  readonly isLatest: boolean;
}

export async function purgeTree(call: Call): Promise<Answer> {
  await call.bucketInfo();
  if (call.parameter("versionId") || conditionHeaders.some((name) => call.header(name) !== undefined)) {
    throw new S3Error("InvalidArgument", "A forced delete takes neither a version nor a condition.");
  }
  const isVersioned = await call.context.buckets.isVersioned(call.bucket);
  // Clients that purge expect all or nothing, which a lock on any version would prevent.
  if (isVersioned && (await call.context.buckets.latest(call.bucket))?.objectLock) {
    throw new S3Error("InvalidRequest", "A bucket with Object Lock allows no forced delete. Delete single versions.");
  }
  if (call.address.hadLeadingSlash) await requireNoSlashedPath(call);
  await purgeObjects(call, { isVersioned });
  return noContent;
}

/**
 * Purges the tree below the request's key or, without a key, the whole bucket. Deletes nothing unless the caller may
 * delete everything. After a failure, the same request does the rest.
 */
export async function purgeObjects(call: Call, { isVersioned }: { readonly isVersioned: boolean }): Promise<void> {
  // Otherwise the holder of a link for a plain delete could add the header.
  if (isPresignedV2(call.head)) throw new S3Error("AccessDenied", "A forced delete needs Signature Version 4.");
  call.allowSilence();
  const requireRight = ({ key, versionId }: Doomed): Promise<void> =>
    call.access.require(onVersionId({ action: "s3:DeleteObject", bucket: call.bucket, path: key }, versionId));
  let steps = 0;
  const remove = async (doomed: Doomed): Promise<void> => {
    const mutation = call.step((steps += 1));
    // It may have been written since the rights were checked.
    await requireRight(doomed);
    await removeObject(call, { ...doomed, ifMatch: undefined, size: undefined, lastModified: undefined, mutation });
  };
  const forEach = (visit: (doomed: Doomed) => Promise<void>) =>
    call.context.fanOuts.run(sharerOf(call.identity), treeOf(call, isVersioned), visit);
  await forEach(requireRight);
  // Older versions go first, so that none becomes current if the request ends early.
  if (isVersioned) await forEach(async (one) => (one.isLatest ? undefined : remove(one)));
  await forEach(remove);
}

/** `a` covers `a` and `a/b`, but not `ab`. */
async function* treeOf({ fs, bucket, key, signal }: Call, isVersioned: boolean): AsyncGenerator<Doomed> {
  const isFolder = key === "" || key.endsWith("/");
  const entriesOf = (prefix: string) => fs[isVersioned ? "versions" : "list"](bucket, { prefix, signal });
  const doomedOf = (entry: { path: string; versionId?: string | undefined; isLatest?: boolean }): Doomed => ({
    key: entry.path,
    versionId: isVersioned ? (entry.versionId ?? "null") : undefined,
    isLatest: entry.isLatest ?? true,
  });
  for await (const entry of entriesOf(key)) {
    // The object itself comes first among the names that begin with its own.
    if (!isFolder && entry.path !== key) break;
    yield doomedOf(entry);
  }
  if (isFolder || Buffer.byteLength(key) >= pathBytesMax) return;
  for await (const entry of entriesOf(`${key}/`)) yield doomedOf(entry);
}
