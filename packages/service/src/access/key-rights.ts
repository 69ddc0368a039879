/**
 * Only a SuperNode hands out secrets. But a server that reaches none must still learn that a key was deleted, disabled
 * or narrowed, so servers pass on everything else about the keys (PROTOCOL.md, "Changes of keys").
 */
import { deflateSync, inflateSync } from "node:zlib";
import { type AccessDocument, type AccessKeySet, type KeyRights, QuorumError } from "@quorumfs/core";
import { accessKeysText, parseAccessKeysText } from "./access-keys-text.js";

/** What fits into one message. */
const packedBytesMax = 4 * 1024 * 1024;
const textBytesMax = 64 * 1024 * 1024;

/** These belong to a revision of their bucket, not to one of the keys. */
const isBucketPolicy = ({ kind }: AccessDocument): boolean => kind === "bucket";

/** @returns undefined if they are too large to be passed on */
export function packRights(set: AccessKeySet): KeyRights | undefined {
  const credentials = set.credentials.map((credential) => ({ ...credential, secretKey: "", dayKeys: undefined }));
  const documents = set.documents?.filter((document) => !isBucketPolicy(document)) ?? [];
  const text = Buffer.from(accessKeysText({ ...set, credentials, documents }));
  const packed = text.length <= textBytesMax ? deflateSync(text) : undefined;
  return packed && packed.length <= packedBytesMax ? { revision: set.revision, packed } : undefined;
}

/**
 * The pairs of `own` that still exist, with their later rights. New pairs are left out, since their secrets are unknown.
 *
 * @throws QuorumError `invalid_argument` if the rights are damaged, or those of another cluster
 */
export function withRights(own: AccessKeySet, rights: KeyRights): AccessKeySet {
  const { clusterId, revision } = own;
  const later = unpack(rights, clusterId);
  const ownPairs = new Map(own.credentials.map((credential) => [credential.accessKey, credential]));
  const credentials = later.credentials.flatMap((credential) => {
    const pair = ownPairs.get(credential.accessKey);
    // A pair that was created anew under the same id has another secret.
    if (!pair || pair.createdAtMs !== credential.createdAtMs) return [];
    const { secretKey, dayKeys, isOfClusterSecret = false } = pair;
    return { ...credential, secretKey, dayKeys, isOfClusterSecret };
  });
  const documents = [...(later.documents ?? []), ...(own.documents?.filter(isBucketPolicy) ?? [])];
  const { anonymousRules, revision: rightsRevision } = later;
  return {
    clusterId,
    revision,
    rightsRevision,
    credentials,
    anonymousRules,
    ...(documents.length > 0 && { documents }),
  };
}

function unpack({ revision, packed }: KeyRights, clusterId: string): AccessKeySet {
  let cause: unknown;
  try {
    const set = parseAccessKeysText(inflateSync(packed, { maxOutputLength: textBytesMax }).toString());
    if (set?.clusterId === clusterId && set.revision === revision) return set;
  } catch (thrown) {
    cause = thrown;
  }
  const message = "the rights of the access keys are damaged, or belong to another cluster";
  throw new QuorumError({ code: "invalid_argument", message, cause });
}
