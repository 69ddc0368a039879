import type { DeleteResult } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { secondsOfDate } from "../http/adapters/http-date.js";
import { type Answer, noContent } from "../http/answer.js";
import type { Call, RepeatableMutation } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { statForChange, retryOnConflict } from "./change-attributes.js";
import { preconditionFailed } from "./conditions.js";
import { requireNoSlashedPath } from "./leading-slash.js";
import { bypassesGovernance } from "./object-lock.js";
import { resolveVersion, versionHeaders } from "./object-version.js";
import { checkWriteConditions, type DeleteConditions, runConditional, type WriteOptions } from "./write-condition.js";

export async function deleteObject(call: Call): Promise<Answer> {
  await call.bucketInfo();
  if (call.address.hadLeadingSlash) await requireNoSlashedPath(call);
  const removed = await removeObject(call, {
    key: call.key,
    versionId: call.parameter("versionId"),
    ifMatch: call.header("if-match"),
    size: call.header("x-amz-if-match-size"),
    lastModified: call.header("x-amz-if-match-last-modified-time"),
    mutation: call.mutation(),
  });
  const headers = { ...versionHeaders(removed), ...(removed.deleteMarker && { "x-amz-delete-marker": "true" }) };
  return { headers, ...noContent };
}

export interface Removal {
  readonly key: string;
  readonly versionId: string | undefined;
  readonly ifMatch: string | undefined;
  /** Conditions on the object, as the client sent them. */
  readonly size: string | undefined;
  readonly lastModified: string | undefined;
  readonly mutation: RepeatableMutation;
}

/** The version that was purged, or the delete marker that was created. */
export type RemovalResult = Pick<DeleteResult, "versionId" | "deleteMarker">;

/** Also succeeds if the object does not exist, unless `ifMatch` requires it. */
export async function removeObject(call: Call, removal: Removal): Promise<RemovalResult> {
  const { key: path, ifMatch, mutation } = removal;
  const { name, versionId } = await resolveVersion(call, removal.versionId, {
    action: "s3:DeleteObject",
    bucket: call.bucket,
    path,
  });
  if (versionId !== undefined) return purgeVersion(call, { name, versionId }, removal);
  const run = async (writeOptions: WriteOptions): Promise<RemovalResult> => {
    // `runConditional` has found no object, so there is nothing to delete.
    if (writeOptions.ifAbsent) return {};
    try {
      // `evenIfAbsent` gives a missing object a delete marker, but only in a versioned bucket. In other buckets, the
      // delete fails with `not_found`.
      return await call.fs.delete(name, { evenIfAbsent: true, ...writeOptions });
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "not_found" || ifMatch !== undefined) throw thrown;
      return {};
    }
  };
  return runConditional(call, {
    name,
    ifMatch,
    ifNoneMatch: undefined,
    mutation,
    isRepeatable: true,
    run,
    ...conditionsOf(removal),
  });
}

/** Also succeeds if the version does not exist. Conditions refer to that version; a delete marker fails them all. */
async function purgeVersion(
  call: Call,
  version: { readonly name: string; readonly versionId: string },
  removal: Removal,
): Promise<RemovalResult> {
  const { name, versionId } = version;
  const { key, ifMatch, size, lastModified, mutation } = removal;
  const options = { versionId, requestId: mutation.requestId, bypassGovernance: bypassesGovernance(call, key) };
  try {
    if ((ifMatch ?? size ?? lastModified) === undefined) return await call.fs.delete(name, options);
    const conditions = { ifMatch, ifNoneMatch: undefined, ...conditionsOf(removal) };
    return await retryOnConflict(async () => {
      const { file, ifUnchanged } = await statForChange(call, version);
      checkWriteConditions(file, conditions);
      return call.fs.delete(name, { ...options, ...ifUnchanged });
    });
  } catch (thrown) {
    const { code } = S3Error.from(thrown);
    if (code === "NoSuchKey" || code === "NoSuchVersion") return { versionId };
    // `MethodNotAllowed` means that the version is a delete marker.
    throw code === "MethodNotAllowed" ? preconditionFailed("If-Match") : thrown;
  }
}

/** A malformed condition is rejected, because ignoring it would make the delete unconditional. */
function conditionsOf({ size, lastModified }: Removal): DeleteConditions {
  if (size !== undefined && !/^\d+$/.test(size)) {
    throw new S3Error("InvalidArgument", "The size in the condition is not a number of bytes.");
  }
  const ifModifiedSecond = lastModified === undefined ? undefined : secondsOfDate(lastModified);
  if (lastModified !== undefined && ifModifiedSecond === undefined) {
    throw new S3Error("InvalidArgument", "The time in the condition is not a valid date.");
  }
  return { ifSize: size === undefined ? undefined : Number(size), ifModifiedSecond };
}
