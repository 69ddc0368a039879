import type { BucketSettings } from "@quorumfs/core";

/** Every setting of a bucket, with values and parts that the console's dialogs do not offer. */
export function unusualSettings(bucket: string): Required<BucketSettings> {
  const open = (folder: string) => ({
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${bucket}/${folder}/*`,
  });
  return {
    versioning: "enabled",
    objectLock: { defaultRetention: { mode: "governance", years: 2 } },
    quotaBytes: 1_234_567_891,
    policy: JSON.stringify({ Version: "2012-10-17", Statement: ["a", "b", "c"].map(open) }),
    acl: "authenticated-read",
    publicAccessBlock: {
      blockPublicAcls: false,
      ignorePublicAcls: true,
      blockPublicPolicy: false,
      restrictPublicBuckets: false,
    },
    cors: [{ id: "app", origins: ["https://*.example.com/"], methods: ["PUT", "GET"], maxAgeSeconds: 60 }],
    encryption: "aws:kms:app",
    tags: { team: "", "cost center": "a=b" },
    lifecycle: [
      { id: "old", prefix: "log", tags: { kind: "log" }, largerThan: 10, expireDays: 30, expireAllVersions: true },
    ],
    notifications: [
      {
        id: "new",
        prefix: "in",
        target: "indexer",
        events: ["s3:ObjectCreated:Put", "s3:ObjectCreated:Copy"],
        region: "eu",
      },
    ],
    leadingSlash: "drop",
    policyMeaning: "minio",
    website: { index: "index.html", error: "404.html", redirects: [{ prefix: "old/", toPrefix: "new/" }] },
    snapshotSchedule: { every: "36h", keep: 3, lock: "1h" },
  };
}
