import { encryptionFor, isBucketEncryption, type Principal, QuorumError, s3EncryptionAttribute } from "@quorumfs/core";
import type { PutRequest } from "@quorumfs/proto";
import { requireFileAccess } from "@quorumfs/security";
import type { BucketView, ClusterView } from "./cluster-view.js";

/** DataNodes have no named keys. @returns the error for new content without an envelope, if the bucket needs one */
export function plaintextRefusal({ name, encryption }: BucketView, view: ClusterView): QuorumError | undefined {
  // One that only a later release knows must not let plaintext in.
  const known = encryption === undefined || isBucketEncryption(encryption) ? encryption : "aws:kms";
  if (!encryptionFor({ encryption: known, areDisksEncrypted: view.areStoresEncrypted })) return undefined;
  return new QuorumError({
    code: "permission_denied",
    message:
      `bucket ${name} takes only encrypted content; use a client of 0.6.0 or later, TLS, and SuperNodes that have the key, ` +
      `or start the upload through an S3 gateway, as in: mc cp FILE ALIAS/${name}/`,
  });
}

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
