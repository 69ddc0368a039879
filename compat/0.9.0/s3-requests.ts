/** One request for each operation of the S3 gateway, in order. */
import type { Request } from "./routes.js";

const tags = "<Tagging><TagSet><Tag><Key>kind</Key><Value>page</Value></Tag></TagSet></Tagging>";
const part = "<Part><PartNumber>1</PartNumber><ETag>5d41402abc4b2a76b9719d911017c592</ETag></Part>";
const retention = "<Mode>GOVERNANCE</Mode><RetainUntilDate>2100-01-01T00:00:00Z</RetainUntilDate>";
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
const siteDocuments = {
  website: "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument></WebsiteConfiguration>",
  encryption:
    "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm>" +
    "<KMSMasterKeyID>main</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>",
  replication:
    "<ReplicationConfiguration><Role></Role><Rule><ID>all</ID><Status>Enabled</Status><Destination>" +
    "<Bucket>arn:quorumfs:replication::backup:fresh</Bucket></Destination></Rule></ReplicationConfiguration>",
};

/** Puts, gets and deletes each of these settings. */
const settingRequests = (bucket: string, settings: Readonly<Record<string, string>>) =>
  Object.entries(settings).flatMap(([name, document]): Request[] => [
    [`PUT /${bucket}?${name}`, {}, document],
    [`GET /${bucket}?${name}`],
    [`DELETE /${bucket}?${name}`],
  ]);

/** UPLOAD stands for the id of the upload that was created last. */
export const s3Requests: readonly Request[] = [
  ["PUT /site"],
  ["HEAD /site"],
  ["GET /"],
  ["GET /site?location"],
  ["PUT /site/a/page", { "If-None-Match": "*", "Content-Type": "text/html", "x-amz-meta-author": "Ada" }, "hello"],
  ["PUT /site/a/page", { "If-Match": '"other"' }, "too late"],
  ["PUT /site/a/page?tagging", {}, tags],
  ["GET /site/a/page?tagging"],
  ["DELETE /site/a/page?tagging"],
  ["HEAD /site/a/page"],
  ["GET /site/a/page", { Range: "bytes=0-1" }],
  ["GET /site/a/page", { "If-None-Match": "*" }],
  ["GET /site/a/page?attributes", { "x-amz-object-attributes": "ETag,ObjectSize,StorageClass" }],
  ["GET /site/nothing"],
  ["PUT /site/copy", { "x-amz-copy-source": "site/a/page" }],
  ["GET /site?delimiter=/"],
  ["GET /site?list-type=2&max-keys=1&encoding-type=url"],
  ["GET /site?versions"],
  ["POST /site/parts?uploads"],
  ["PUT /site/parts?partNumber=1&uploadId=UPLOAD", {}, "hello"],
  ["PUT /site/parts?partNumber=2&uploadId=UPLOAD", { "x-amz-copy-source": "site/copy" }],
  ["GET /site/parts?uploadId=UPLOAD"],
  ["GET /site?uploads"],
  ["POST /site/parts?uploadId=UPLOAD", {}, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`],
  ["POST /site/aborted?uploads"],
  ["DELETE /site/aborted?uploadId=UPLOAD"],
  ["POST /site?delete", {}, "<Delete><Object><Key>copy</Key></Object><Object><Key>parts</Key></Object></Delete>"],
  ["DELETE /site"],
  ["DELETE /site/a/page"],
  ["PUT /vault", { "x-amz-bucket-object-lock-enabled": "true" }],
  ["PUT /vault?versioning", {}, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"],
  ...["versioning", "object-lock", "acl", "notification", "encryption"].map((name): Request => [`GET /vault?${name}`]),
  ...settingRequests("vault", documents),
  ["PUT /vault/a", {}, "hello"],
  ["PUT /vault/a?retention", {}, `<Retention>${retention}</Retention>`],
  ["PUT /vault/a?legal-hold", {}, "<LegalHold><Status>ON</Status></LegalHold>"],
  ...["retention", "legal-hold", "acl"].map((name): Request => [`GET /vault/a?${name}`]),
  ["HEAD /vault/a"],
  ["DELETE /vault/a"],
  ["GET /vault/a"],
  ["GET /vault?versions"],
];

/** These need the named keys, the snapshot and the second site of the main machine in `0.4.0/sites`. */
export const siteS3Requests: readonly Request[] = [
  ["PUT /fresh"],
  ["PUT /fresh/tree/a", { "x-amz-server-side-encryption": "aws:kms" }, "hello"],
  ["HEAD /fresh/tree/a"],
  ["DELETE /fresh/tree", { "x-minio-force-delete": "true" }],
  ["GET /fresh/tree/a"],
  ["GET /photos--audit?list-type=2"],
  ["PUT /photos--audit/a", {}, "refused"],
  ...settingRequests("fresh", siteDocuments),
];
