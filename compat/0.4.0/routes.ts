import type { Request } from "../0.1.0/routes.js";

const file = "bucket=photos&path=notes.txt";
const snapshot = "bucket=pages&name=page";

/** The routes that this release has added to the console. An operator sends them to the main machine in `sites/`. */
export const requests: readonly Request[] = [
  ["POST /api/snapshots?bucket=pages", {}, { name: "page" }],
  ["PUT /api/files/content?bucket=pages&path=added", {}, "Hello"],
  ["GET /api/snapshots?bucket=photos"],
  ["GET /api/snapshots/space?bucket=photos"],
  [`GET /api/snapshots/diff?${snapshot}`],
  [`POST /api/snapshots/restore?${snapshot}`, {}, { prefix: "" }],
  [`POST /api/snapshots/lock?${snapshot}`, {}, { untilMs: Date.UTC(2100, 0) }],
  ["DELETE /api/snapshots?bucket=pages&name=undo1-page"],
  ["GET /api/files?bucket=photos&past=versions"],
  [`GET /api/files/preview?${file}`],
  ["POST /api/access/group/enabled", {}, { name: "staff", enabled: true }],
  // Refused for their bodies, which shows only that the routes exist.
  ["POST /api/files/purge", {}, { unknown: 1 }],
  [`POST /api/files/legal-hold?${file}`, {}, { unknown: 1 }],
];

/** Those that a user sends for itself. */
export const accountRequests: readonly Request[] = [
  ["POST /api/account/keys", {}, { label: "laptop" }],
  ["GET /api/account"],
  ["DELETE /api/account/keys?accessKey=none"],
  ["POST /api/account/password", {}, { current: "ann-password", password: "another-password" }],
];

const documents = {
  website: "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument></WebsiteConfiguration>",
  encryption:
    "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm>" +
    "<KMSMasterKeyID>main</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>",
  replication:
    "<ReplicationConfiguration><Role></Role><Rule><ID>all</ID><Status>Enabled</Status><Destination>" +
    "<Bucket>arn:quorumfs:replication::backup:fresh</Bucket></Destination></Rule></ReplicationConfiguration>",
};

/** Requests for what it has added to the S3 gateway, in order. */
export const s3Requests: readonly Request[] = [
  ["PUT /fresh"],
  ["PUT /fresh/tree/a", { "x-amz-server-side-encryption": "aws:kms" }, "hello"],
  ["HEAD /fresh/tree/a"],
  ["DELETE /fresh/tree", { "x-minio-force-delete": "true" }],
  ["GET /fresh/tree/a"],
  ["GET /photos--audit?list-type=2"],
  ["PUT /photos--audit/a", {}, "refused"],
  ...Object.entries(documents).flatMap(([name, document]): Request[] => [
    [`PUT /fresh?${name}`, {}, document],
    [`GET /fresh?${name}`],
    [`DELETE /fresh?${name}`],
  ]),
];
