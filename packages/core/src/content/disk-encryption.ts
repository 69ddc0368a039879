import { hasEnvelope } from "./envelope.js";
import { s3EncryptionAttribute } from "./s3-facts.js";

/**
 * Whether a file has SSE-S3, by its upload or by its bucket's default, and only the disks provide that. Readers get it
 * as plain text, so whatever stores it elsewhere must encrypt it again. A DataNode that joins without
 * encryption does not end that duty.
 */
export function reliesOnDisks(
  file: { readonly size: number; readonly attributes: Readonly<Record<string, string>> },
  bucket: { readonly encryption: string | undefined; readonly isAnyDiskEncrypted: boolean },
): boolean {
  if (!bucket.isAnyDiskEncrypted || file.size === 0 || hasEnvelope(file)) return false;
  return s3EncryptionAttribute in file.attributes || bucket.encryption === "AES256";
}
