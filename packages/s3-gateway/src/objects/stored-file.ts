/** What both the operations and the checks of access ask about a stored object. */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { isPublicAcl, type PublicAcl, QuorumError, s3AclAttribute } from "@quorumfs/core";

export async function currentFile(fs: Pick<QuorumFs, "stat">, name: string): Promise<FileInfo | undefined> {
  try {
    return (await fs.stat(name)).file;
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "not_found") return undefined;
    throw thrown;
  }
}

/** @returns undefined if the object is private */
export function aclOf({ attributes }: Pick<FileInfo, "attributes">): PublicAcl | undefined {
  const acl = attributes[s3AclAttribute];
  return isPublicAcl(acl) ? acl : undefined;
}

/** @returns undefined if there is no such version */
export async function storedAttributes(
  fs: Pick<QuorumFs, "stat">,
  name: string,
  versionId: string | undefined,
): Promise<FileInfo["attributes"] | undefined> {
  try {
    return (await fs.stat(name, versionId ? { versionId } : {})).file.attributes;
  } catch (thrown) {
    // The operation reports a malformed name or id, if the caller gets that far.
    if (["not_found", "invalid_argument"].includes(QuorumError.from(thrown).code)) return undefined;
    throw thrown;
  }
}

/**
 * What a write has really stored. If another attempt has made its version, and that is no longer the current one, the
 * write's result repeats its own request instead.
 *
 * @returns `written` if that version cannot be read any more
 */
export async function storedVersion(fs: Pick<QuorumFs, "stat">, written: FileInfo): Promise<FileInfo> {
  const { name, versionId } = written;
  if (versionId === undefined || versionId === "null") return written;
  try {
    return (await fs.stat(name, { versionId })).file;
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "not_found") return written;
    throw thrown;
  }
}
