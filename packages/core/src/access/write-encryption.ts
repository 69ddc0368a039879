/** Decides, for every way in, whether a write is encrypted, and under which named key. */
import { envelopeOf, s3EnvelopeAttribute } from "../content/envelope.js";
import { QuorumError } from "../errors.js";
import type { Value } from "../register/value.js";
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

/** Keeps a put from replacing a file that is under a named key, unless the new content is under the same one. */
export interface KeyGuard {
  /** That of the new content; undefined for plain text. */
  readonly encryption: BucketEncryption | undefined;
  /** The caller has asked for this check as a condition, and will write again under the file's key. */
  readonly isCondition: boolean;
}

/** @returns the encryption of `current`, if the guard keeps the put from replacing it */
export function guardedEncryption(
  guard: KeyGuard | undefined,
  current: Value | undefined,
): BucketEncryption | undefined {
  const present = guard && current?.kind === "live" ? encryptionIn(current.attributes) : undefined;
  return present === guard?.encryption ? undefined : present;
}

/** Undefined unless these are the attributes of content under a named key. */
export function encryptionIn(attributes: ReadonlyMap<string, string>): BucketEncryption | undefined {
  const envelope = attributes.get(s3EnvelopeAttribute);
  const named = envelope && encryptionOfFile({ attributes: { [s3EnvelopeAttribute]: envelope } });
  return named ? formatEncryption(named) : undefined;
}

/** The error of a put that has failed in its vote; undefined unless its guard is the reason. */
export function keyGuardError(
  file: string,
  guard: KeyGuard | undefined,
  current: Value | undefined,
): QuorumError | undefined {
  const neededEncryption = guardedEncryption(guard, current);
  if (!neededEncryption) return undefined;
  return new QuorumError({
    code: guard?.isCondition ? "precondition_failed" : "permission_denied",
    message:
      `${file} is encrypted (${neededEncryption}), and this write would not keep that; write it with a client that ` +
      "has TLS and the named keys, or give up its encryption with: quorumfs put --encryption default",
    details: { neededEncryption },
  });
}
