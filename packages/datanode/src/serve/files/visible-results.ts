/** Removes from an operation's result what the caller may not see. */
import { may, type Principal } from "@quorumfs/core";
import type { FileInfo } from "@quorumfs/proto";
import { attributeFilterFor, versionIdAskedBy } from "@quorumfs/security";
import type { FileOperationMessage, FileResult } from "./call.js";

type FileFilter = (file: FileInfo, versionId?: string) => FileInfo;

/** Call this before the operation runs. @returns undefined if the caller may see all */
export function resultFilterFor(
  principal: Principal | undefined,
  operation: FileOperationMessage,
): ((result: FileResult) => FileResult) | undefined {
  if (operation.$case === "delete") return undefined;
  const filter: FileFilter | undefined = isBlindChange(principal, operation)
    ? onlyIdAndLock
    : attributeFilterFor(principal, operation.value.bucket);
  if (!filter) return undefined;
  if (operation.$case === "put") {
    // The version may have kept hidden tags. What the caller has sent itself is no secret.
    const sent = operation.value.attributes;
    const isSent = ([name, value]: [string, string]): boolean => sent.get(name) === value;
    return (result) =>
      filtered(result, (file) => ([...file.attributes].every(isSent) ? file : filter(file)), undefined);
  }
  // Packed files could not be filtered.
  if (operation.$case === "list") operation.value.takesPackedFiles = false;
  const versionId = "versionId" in operation.value ? versionIdAskedBy(operation.value) : undefined;
  return (result) => filtered(result, filter, versionId);
}

/** Whether the caller changes a version that it may neither read nor list. */
function isBlindChange(principal: Principal | undefined, { $case, value }: FileOperationMessage): boolean {
  if ($case !== "changeVersion") return false;
  const { bucket, path } = value;
  return !(["s3:GetObjectVersion", "s3:ListBucketVersions"] as const).some((action) =>
    may(principal, { action, bucket, path }),
  );
}

function onlyIdAndLock(file: FileInfo): FileInfo {
  return { ...file, size: 0, etag: new Uint8Array(0), modifiedAtMs: 0, attributes: new Map() };
}

function filtered(result: FileResult, filter: FileFilter, versionId: string | undefined): FileResult {
  switch (result.$case) {
    case "delete":
      return result;
    case "list":
      return { ...result, value: { ...result.value, files: result.value.files.map((file) => filter(file)) } };
    case "listVersions": {
      const versions = result.value.versions.map((one) => ({
        ...one,
        file: one.file && filter(one.file, one.file.versionId),
      }));
      return { ...result, value: { ...result.value, versions } };
    }
    case "put":
    case "get":
    case "stat":
    case "readVersion":
    case "changeVersion": {
      const { file } = result.value;
      return Object.assign({}, result, { value: { ...result.value, file: file && filter(file, versionId) } });
    }
  }
}
