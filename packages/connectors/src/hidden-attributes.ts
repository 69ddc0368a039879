/** Tags can decide who may read a file, so a copy without them may be open to those from whom the original is hidden. */
import { denied } from "@quorumfs/core";

export const hiddenAttributesAdvice =
  "allow it s3:GetObject*Tagging and s3:GetObject*Acl, and exempt it from any Deny of them";

/** @throws QuorumError `permission_denied` if the source has withheld the file's tags or its ACL */
export function requireAllAttributes(path: string, file: { readonly hasHiddenAttributes?: true | undefined }): void {
  if (!file.hasHiddenAttributes) return;
  throw denied(`the source's key may not read the tags or the ACL of ${path}; ${hiddenAttributesAdvice}`);
}
