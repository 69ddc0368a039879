import type { Request } from "../0.1.0/routes.js";

const file = "bucket=pages&path=a";

/** The routes that this release has added to the console. */
export const requests: readonly Request[] = [
  ["POST /api/buckets", {}, { name: "pages", versioned: true }],
  ["POST /api/bucket/audit?bucket=pages", {}, { audit: "writes" }],
  [`PUT /api/files/content?${file}`, {}, "Hello"],
  ["GET /api/buckets/summaries"],
  ["GET /api/bucket?bucket=pages"],
  ["GET /api/bucket/usage?bucket=pages"],
  ["GET /api/bucket/folders?bucket=pages"],
  [`GET /api/files/versions?${file}`],
  ["GET /api/audit?bucket=pages&limit=1"],
  ["POST /api/bucket/store-plan?bucket=pages", {}, { scheme: "2+1" }],
  ["POST /api/keys", {}, { name: "page", rules: [{ rights: ["read"], bucket: "pages" }] }],
  ["POST /api/keys/change", {}, { name: "page", validMs: 3_600_000 }],
  ["POST /api/keys/rotate", {}, { name: "page", graceMs: 0 }],
  ["POST /api/keys/enabled", {}, { name: "page", enabled: false }],
  ["GET /api/keys"],
  ["DELETE /api/keys?name=page"],
  // Refused for their bodies, which shows only that the routes exist.
  ...["settings", "store", "lifecycle-preview"].map((name): Request => [
    `POST /api/bucket/${name}?bucket=pages`,
    {},
    { unknown: 1 },
  ]),
  ...["metadata", "share", "restore", "move"].map((name): Request => [
    `POST /api/files/${name}?${file}`,
    {},
    { unknown: 1 },
  ]),
];

const statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::vault/*" };
const documents = {
  policy: JSON.stringify({ Statement: statement }),
  tagging: "<Tagging><TagSet><Tag><Key>team</Key><Value>web</Value></Tag></TagSet></Tagging>",
  cors: "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
  lifecycle:
    "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter>" +
    "<Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>",
  publicAccessBlock:
    "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>",
};
const retention = "<Mode>GOVERNANCE</Mode><RetainUntilDate>2100-01-01T00:00:00Z</RetainUntilDate>";

/** Requests for the operations that it has added to the S3 gateway, in order. */
export const s3Requests: readonly Request[] = [
  ["PUT /vault", { "x-amz-bucket-object-lock-enabled": "true" }],
  ["PUT /vault?versioning", {}, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"],
  ...["versioning", "object-lock", "acl", "notification", "encryption"].map((name): Request => [`GET /vault?${name}`]),
  ...Object.entries(documents).flatMap(([name, document]): Request[] => [
    [`PUT /vault?${name}`, {}, document],
    [`GET /vault?${name}`],
    [`DELETE /vault?${name}`],
  ]),
  ["PUT /vault/a", {}, "hello"],
  ["PUT /vault/a?retention", {}, `<Retention>${retention}</Retention>`],
  ["PUT /vault/a?legal-hold", {}, "<LegalHold><Status>ON</Status></LegalHold>"],
  ...["retention", "legal-hold", "acl"].map((name): Request => [`GET /vault/a?${name}`]),
  ["HEAD /vault/a"],
  ["DELETE /vault/a"],
  ["GET /vault/a"],
  ["GET /vault?versions"],
];
