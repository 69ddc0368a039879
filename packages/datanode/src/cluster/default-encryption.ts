import { QuorumError } from "@quorumfs/core";
import type { BucketView, ClusterView } from "./cluster-view.js";

/** DataNodes have no named keys. @returns the error for new content without an envelope, if the bucket needs one */
export function plaintextRefusal({ name, encryption }: BucketView, view: ClusterView): QuorumError | undefined {
  if (encryption === undefined || (encryption === "AES256" && view.areStoresEncrypted)) return undefined;
  return new QuorumError({
    code: "permission_denied",
    message:
      `bucket ${name} takes only encrypted content; use a client of 0.6.0 or later, TLS, and SuperNodes that have the key, ` +
      `or start the upload through an S3 gateway, as in: mc cp FILE ALIAS/${name}/`,
  });
}
