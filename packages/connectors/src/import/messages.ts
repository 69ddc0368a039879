/** What the plan, the copy and the comparison all have to say. */
import type { Lack } from "./finding.js";

export const clientKeyMessage =
  "it is encrypted with its owner's key (SSE-C), and cannot be read; an older version may be current in its place";
export const conflictMessage =
  "the cluster has a version of this key that was not imported from this URL, so the key is left alone; " +
  "to import it, remove it with quorumfs rm --all-versions";
export const hiddenKeysMessage =
  "it does not list a key such as a/b while the object a exists, so such keys can be neither copied nor compared";
export const passedMessage =
  "it cannot be added, because the cluster has newer versions; " +
  "to import the key again, remove it with quorumfs rm --all-versions";
export const plaintextMessage =
  "it is encrypted in the source, and would be plaintext here; give the import the gateways' keys " +
  "with --kms-key-file, QUORUMFS_KMS_SECRET_KEY or --kms-vault";
export const autoEncryptionMessage =
  "the cluster has auto-encryption; give the import the gateways' keys " +
  "(--kms-key-file, QUORUMFS_KMS_SECRET_KEY or --kms-vault)";
export const plaintextCopyMessage =
  "it is encrypted in the source, but was imported as plaintext; remove it with quorumfs rm --all-versions, " +
  "and import --again with the gateways' keys";
export const diskKeysMessage =
  "it has the keys of the DataNodes here in place of its named key, for lack of --kms-key-file or --kms-vault";

export const newIdLoss: Lack = {
  part: "version-ids",
  message: "it has a new id here, because the cluster cannot keep the source's",
};
export const longRetentionLoss: Lack = {
  part: "metadata",
  message: "it is retained for 100 years from the import, which is the most here, and longer in the source",
};
