/** Version ids in requests and responses, and the rights needed to access a specific version. */
import type { FileInfo } from "@quorumfs/client";
import { type ActionRequest, parseVersionId, QuorumError } from "@quorumfs/core";
import { onVersionId } from "../auth/authorize.js";
import type { AnswerHeaders } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";

export interface ObjectVersion {
  /** The object's name in the cluster. */
  readonly name: string;
  /** Undefined means the current version. */
  readonly versionId?: string | undefined;
}

/** The version in the request's query. @throws S3Error `NoSuchBucket`, and the same errors as {@link resolveVersion} */
export async function requestedVersion(call: Call): Promise<ObjectVersion> {
  if (!call.knownBucket) await call.bucketInfo();
  const versionId = call.parameter("versionId");
  if (!versionId) return { name: `${call.bucket}/${call.key}` };
  return resolveVersion(call, versionId, call.access.request());
}

/**
 * Resolves a version id. A version needs an action of its own, such as `s3:GetObjectVersion`, so that overwriting a
 * public object makes its old content private.
 *
 * @param request what the caller asks for, apart from the version. It is checked only if there is a `versionId`
 * @throws S3Error `AccessDenied`, `NoSuchVersion`
 */
export async function resolveVersion(
  call: Call,
  versionId: string | undefined,
  request: ActionRequest,
): Promise<ObjectVersion> {
  const { bucket = "", path } = request;
  const name = `${bucket}/${path}`;
  if (!versionId) return { name };
  // A snapshot lists each file as `null`, but also answers to the id that the file had.
  const hasIds = call.access.originalOf(bucket) ? versionId !== "null" : await call.context.buckets.isVersioned(bucket);
  if (!hasIds) {
    if (versionId !== "null") throw noSuchVersion(versionId);
    await call.access.require(request);
    return { name };
  }
  await call.access.require(onVersionId(request, versionId));
  try {
    parseVersionId(versionId);
  } catch {
    // Report a malformed id as missing: another store may have given it to the version before a migration.
    throw noSuchVersion(versionId);
  }
  return { name, versionId };
}

/** Runs an SDK call on a version. @throws S3Error `NoSuchVersion`; `MethodNotAllowed` if it names a delete marker */
export async function onVersion<Result>(
  { name, versionId }: ObjectVersion,
  run: (name: string, version: { readonly versionId?: string }) => Promise<Result>,
): Promise<Result> {
  if (versionId === undefined) return run(name, {});
  try {
    return await run(name, { versionId });
  } catch (thrown) {
    const { code, details } = QuorumError.from(thrown);
    if (code !== "not_found") throw thrown;
    if (details.deleteMarker === undefined) throw noSuchVersion(versionId);
    throw new S3Error("MethodNotAllowed", "The specified method is not allowed against this resource.", {
      elements: { ResourceType: "DeleteMarker" },
      headers: { Allow: "DELETE", "x-amz-delete-marker": "true", "x-amz-version-id": versionId },
    });
  }
}

export function statVersion({ fs, access, signal }: Call, version: ObjectVersion): Promise<FileInfo> {
  return onVersion(version, async (name, versionOption) => {
    const { file } = await fs.stat(name, { ...versionOption, signal });
    access.checkTags(version, file);
    return file;
  });
}

export function versionHeaders({ versionId }: Pick<FileInfo, "versionId">): AnswerHeaders {
  return { "x-amz-version-id": versionId };
}

/** The version header for the response to a write; omitted while versioning is suspended. */
export function newVersionHeaders(file: Pick<FileInfo, "versionId">): AnswerHeaders {
  return file.versionId === "null" ? {} : versionHeaders(file);
}

function noSuchVersion(versionId: string): S3Error {
  return new S3Error("NoSuchVersion", "The specified version does not exist.", { elements: { VersionId: versionId } });
}
