/** What a DataNode demands of a put's encryption. It has no named keys, so it goes by the envelope. */
import {
  encryptionFor,
  encryptionIn,
  formatEncryption,
  isBucketEncryption,
  isInternalBucket,
  type KeyGuard,
  type Principal,
  QuorumError,
  s3EncryptionAttribute,
  s3EnvelopeAttribute,
} from "@quorumfs/core";
import { KeepEncryption, type PutRequest } from "@quorumfs/proto";
import { requireFileAccess } from "@quorumfs/security";
import type { BucketView, ClusterView } from "./cluster-view.js";

/** @returns the error for new content without an envelope, if the bucket's default or auto-encryption needs one */
export function plaintextRefusal(put: PutRequest, bucket: BucketView, view: ClusterView): QuorumError | undefined {
  const { name, encryption } = bucket;
  const encryptsByDefault = view.encryptsByDefault && !isInternalBucket(name);
  if ((encryption === undefined && !encryptsByDefault) || !bringsPlaintext(put)) return undefined;
  // One that only a later release knows must not let plaintext in.
  const known = encryption === undefined || isBucketEncryption(encryption) ? encryption : "aws:kms";
  const needed = encryptionFor(
    { encryption: known, encryptsByDefault, areDisksEncrypted: view.areStoresEncrypted },
    put.attributes.has(s3EncryptionAttribute) ? { kind: "s3" } : undefined,
  );
  if (!needed) return undefined;
  return new QuorumError({
    code: "permission_denied",
    message:
      `bucket ${name} takes only encrypted content; use TLS and SuperNodes that have the key, ` +
      `or start the upload through an S3 gateway, as in: mc cp FILE ALIAS/${name}/`,
    details: { neededEncryption: formatEncryption(needed) },
  });
}

/** An empty file hides nothing. A change of attributes in place, and a second site, repeat what is stored already. */
function bringsPlaintext({ content, size, attributes, keepModifiedAt, mutation }: PutRequest): boolean {
  const isInPlace = keepModifiedAt === true && mutation?.condition?.test?.$case === "ifVersion";
  const isRepeat = isInPlace || mutation?.siteTurn !== undefined;
  return content.length + size > 0 && !isRepeat && !attributes.has(s3EnvelopeAttribute);
}

/** Undefined if the put may replace any file. An empty one may not, since the next put would then be plain text. */
export function keyGuardOf(put: PutRequest): KeyGuard | undefined {
  const { path, content, size, attributes, keepEncryption, mutation } = put;
  const isFolder = path.endsWith("/") && content.length + size === 0;
  if (keepEncryption === KeepEncryption.KEEP_ENCRYPTION_NO || isFolder || mutation?.siteTurn !== undefined)
    return undefined;
  if (keepEncryption === KeepEncryption.KEEP_ENCRYPTION_SAME_KEY)
    return { encryption: encryptionIn(attributes), isCondition: true };
  return attributes.has(s3EnvelopeAttribute) ? undefined : plaintextGuard;
}

const plaintextGuard: KeyGuard = { encryption: undefined, isCondition: false };

/**
 * A policy may have allowed a put only for its claim that the disks provide SSE-S3.
 *
 * @throws QuorumError `permission_denied` if so, and they do not
 */
export function checkClaimedEncryption(put: PutRequest, principal: Principal | undefined, view: ClusterView): void {
  if (view.areStoresEncrypted || !put.attributes.has(s3EncryptionAttribute)) return;
  const attributes = new Map([...put.attributes].filter(([name]) => name !== s3EncryptionAttribute));
  requireFileAccess(principal, { $case: "put", value: { ...put, attributes } }, () => false);
}
