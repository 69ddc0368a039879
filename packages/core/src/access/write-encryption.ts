/** Decides, for every way in, whether a write is encrypted, and under which named key. */
import { envelopeOf } from "../content/envelope.js";
import { type BucketEncryption, keyNameOfDefault, type NamedEncryption } from "./named-keys.js";

interface WriteTarget {
  /** The bucket's default. */
  readonly encryption: BucketEncryption | undefined;
  readonly areDisksEncrypted: boolean;
  /** The cluster's auto-encryption. */
  readonly encryptsByDefault?: boolean | undefined;
  /** That of the file which the write replaces, or renames within its bucket. */
  readonly ofFile?: NamedEncryption | undefined;
}

/**
 * The first of these that asks for encryption decides: the request, the bucket, the file, the cluster. Encrypted disks
 * provide SSE-S3, except in a bucket whose default is SSE-KMS.
 *
 * @returns undefined if the content needs no key of its own
 */
export function encryptionFor(target: WriteTarget, requested?: NamedEncryption): NamedEncryption | undefined {
  const { encryption, areDisksEncrypted, encryptsByDefault, ofFile } = target;
  const ofBucket = encryption && parseEncryption(encryption);
  const doDisksSuffice = areDisksEncrypted && ofBucket?.kind !== "kms";
  if (requested?.kind === "kms") return { ...requested, key: requested.key ?? ofBucket?.key };
  if (requested) return doDisksSuffice ? undefined : requested;
  if (ofBucket) return doDisksSuffice ? ofFile : ofBucket;
  return ofFile ?? (encryptsByDefault ? { kind: "kms" } : undefined);
}

export function parseEncryption(text: BucketEncryption): NamedEncryption {
  return text === "AES256" ? { kind: "s3" } : { kind: "kms", key: keyNameOfDefault(text) };
}

export function formatEncryption({ kind, key }: NamedEncryption): BucketEncryption {
  if (kind === "s3") return "AES256";
  return key === undefined ? "aws:kms" : `aws:kms:${key}`;
}

/** What new content can take over from a file: neither a customer's key nor an encryption context. */
export function encryptionOfFile(file: Parameters<typeof envelopeOf>[0]): NamedEncryption | undefined {
  const { kind, key } = envelopeOf(file) ?? {};
  if (kind === "kms") return { kind, key };
  return kind === "s3" ? { kind } : undefined;
}
