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
