import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";

/** For a file that had SSE-S3 from another cluster's disks. @returns undefined if this bucket encrypts it too */
export function sseRefusal({ buckets }: QuorumFs, bucket: string): QuorumError | undefined {
  if (buckets.areEncrypted() || buckets.encryptionOf(bucket)) return undefined;
  const message = `it has AES256, and would be plain text in ${bucket}; start the DataNodes with --encrypt-with, give the bucket a default encryption, or add --allow-plaintext`;
  return new QuorumError({ code: "permission_denied", message });
}
