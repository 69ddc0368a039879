/**
 * What the DataNodes of each release can do. A DataNode reports its level when it joins, as `JoinRequest.file_rules`,
 * and has every feature up to that level. For something that earlier nodes would get wrong, add a row with a level that
 * no release has had, and refuse its use until all nodes have it.
 */
export const featureLevels = {
  // The second release, which also calls itself 0.1.0. The first one has level 0.
  /** Any path, and 128 attributes of 16 KiB. */
  anyPath: 1,
  dottedBucketNames: 1,
  /** The change log and the audit log. */
  bucketLogs: 1,
  severalSuperNodes: 1,

  // 0.2.0
  /** Also versions, Object Lock and quotas. */
  bucketSettings: 2,
  shards: 3,

  // 0.3.0
  /** Earlier nodes take a manifest that keeps its modification time for an expired one. */
  keptManifestTime: 4,
  /** Earlier nodes keep 20 KiB for each bucket, and need calls for each quota. */
  manyBuckets: 4,
  /** Accepts a gateway's shards, and counts them before a vote. */
  shardsAtOnce: 5,
  /** Reports its background jobs, and follows the rate that the operator has set. */
  jobs: 5,
  policies: 6,
  /** Versions that keep the time and the id that they had elsewhere. */
  origins: 6,

  // 0.4.0
  /** Withholds an object that has a data key from callers that would take its ciphertext for content. */
  envelopes: 7,
  /** Also keeps the copy of a second site read-only. */
  snapshots: 8,

  // 0.6.0
  /** Accepts a put whose upload has another id than its mutation. */
  ownUploads: 9,

  // 0.8.0
  /** Decides in the vote whether a put may replace a file that is under a named key. */
  keptEncryption: 10,
} as const;

export type Feature = keyof typeof featureLevels;

export const currentFeatureLevel = Math.max(...Object.values(featureLevels));

/** @param subject a DataNode, or a cluster, whose level is the lowest among its DataNodes */
export function hasFeature(subject: { readonly fileRules: number }, feature: Feature): boolean {
  return subject.fileRules >= featureLevels[feature];
}

/** A released name for the level from which a write may bring its own time and id. */
export const originFileRules = 6;
