/** What both the operations and the checks of access ask about a stored object. */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { ignore, isPublicAcl, type PublicAcl, s3AclAttribute } from "@quorumfs/core";

export async function currentFile(fs: Pick<QuorumFs, "stat">, name: string): Promise<FileInfo | undefined> {
  return (await fs.stat(name).catch(ignore("not_found")))?.file;
}

/** @returns undefined if the object is private */
export function aclOf({ attributes }: Pick<FileInfo, "attributes">): PublicAcl | undefined {
  const acl = attributes[s3AclAttribute];
  return isPublicAcl(acl) ? acl : undefined;
}

/** @returns undefined if there is no such version */
export async function storedFile(
  fs: Pick<QuorumFs, "stat">,
  name: string,
  versionId: string | undefined,
): Promise<FileInfo | undefined> {
  // The operation reports a malformed name or id, if the caller gets that far.
  const found = await fs.stat(name, versionId ? { versionId } : {}).catch(ignore("not_found", "invalid_argument"));
  return found?.file;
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
  return (await fs.stat(name, { versionId }).catch(ignore("not_found")))?.file ?? written;
}
