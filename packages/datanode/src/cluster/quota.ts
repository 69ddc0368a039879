import { QuorumError } from "@quorumfs/core";

/**
 * Call before accepting new content from a client. Clients would retry `resource_exhausted` until their deadline, so
 * the code is one that every release treats as final.
 *
 * @throws QuorumError `permission_denied`
 */
export function checkQuota({ name, full }: { readonly name: string; readonly full?: boolean | undefined }): void {
  if (full) throw quotaError(name);
}

export function quotaError(name: string): QuorumError {
  return new QuorumError({
    code: "permission_denied",
    message: `bucket ${name} has reached its quota; delete files or older versions, or raise the quota`,
    details: { quotaExceeded: true },
  });
}
