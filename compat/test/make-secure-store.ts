/** Writes `store.tar.gz` and `expected.json` of a release, with the code of that release: see compat/README.md. */
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BucketSettings, QuorumFs } from "@quorumfs/client";
import { localPorts } from "@quorumfs/test-support";
import { packStore } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { recordedPorts } from "./redirect-ports.cjs";
import { askS3, elementIn } from "./s3.js";
import { SecureCluster } from "./secure-cluster.js";
import { allOf, changesSince, listAll } from "./store-checks.js";
import { until, untilInSync } from "./until.js";

const centuryMs = 36_500 * 24 * 3_600_000;

export async function makeSecureStore(release: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-store-"));
  writeFileSync(join(directory, "node.key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  const cluster = new SecureCluster(directory, { basePort: await localPorts(recordedPorts) });
  try {
    await cluster.start();
    writeRecorded(release, "expected.json", await fill(cluster));
  } finally {
    await cluster.close();
  }
  packStore(directory, release);
}

/** One document of each kind. The policy opens `missed` to everybody. */
export function someSettings(bucket: string): BucketSettings {
  const Statement = {
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${bucket}/missed`,
  };
  return {
    policy: JSON.stringify({ Statement }),
    acl: "authenticated-read",
    publicAccessBlock: {
      blockPublicAcls: false,
      ignorePublicAcls: true,
      blockPublicPolicy: false,
      restrictPublicBuckets: false,
    },
    cors: [{ origins: ["https://example.com"], methods: ["GET"] }],
    tags: { team: "web" },
  };
}

/** Files are small, since encrypted content does not compress. */
async function fill(cluster: SecureCluster) {
  const { client } = cluster;
  await client.buckets.create("with.dots");
  const { settings } = await client.buckets.setSettings("with.dots", someSettings("with.dots"));
  await client.buckets.setAudit("files", "all");
  await client.buckets.setFeed("files", centuryMs);
  await client.put("files/before-cursor", "not in the feed");
  const cursor = await client.watchCursor("files");

  // Names and attributes that the first release cannot hold.
  for (const path of ["a//b", "./x/../y", "tab\there", "report", "report/2026.txt"])
    await client.put(`files/${path}`, path);
  const attributes = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`name-${index}`, "v".repeat(120)]));
  await client.put("files/notes.txt", "Bring milk.\n", { attributes });
  await client.put("files/deleted", "gone");
  await client.delete("files/deleted");
  await client.put("files/large", Buffer.alloc(128 * 1024 + 1, "large "));
  await client.setAttributes("files/large", { kind: "changed afterwards" });
  const uploadId = randomBytes(16).toString("hex");
  const content = Buffer.alloc(66_000, "part ");
  const parts = await Promise.all(
    [1, 2].map((number) => client.uploads.part("files/parts", { uploadId, number, content })),
  );
  await client.uploads.complete("files/parts", { uploadId, parts });

  const keys = await makeKeys(client);
  const headers = { "Content-Type": "text/html", "x-amz-meta-author": "Ada", "x-amz-tagging": "kind=page" };
  const object = await askS3(cluster, ["PUT /files/page.html", headers, "<p>Hello</p>"]);
  // Only the last part of an S3 upload may be small, so the first one is left for later.
  const created = await askS3(cluster, ["POST /files/open?uploads", { "x-amz-meta-author": "Grace" }]);
  const upload = { id: elementIn(created.body, "UploadId"), lastPart: "sent before the upgrade" };
  const lastPart = await askS3(cluster, [`PUT /files/open?partNumber=2&uploadId=${upload.id}`, {}, upload.lastPart]);

  const hashes = { "files/parts": createHash("sha256").update(content).update(content).digest("hex") };
  await untilInSync(client);
  await until("every file has all its copies", async () => {
    return (await client.state({ totalsOnly: true }).totals()).underReplicated === 0;
  });
  const changes = await changesSince(client, cursor);
  const audit = await allOf(client.audit.entries());

  // DataNode 3 dies with its last write in its encrypted journal only, and misses one more.
  await client.put("with.dots/journal", "only in the journal of node 3");
  await cluster.servers.get("datanode-3").stop("SIGKILL");
  await client.put("with.dots/missed", "written while node 3 was away");

  const { clusterId, replicas, nodes, buckets, layout: number } = await client.status();
  return {
    ...{ clusterId, replicas, buckets, files: await listAll(client), hashes, deleted: ["files/deleted"] },
    nodes: nodes.map(({ id, zone, role, capacityBytes, incarnation }) => ({
      id,
      zone,
      role,
      capacityBytes,
      incarnation,
    })),
    layout: {
      number,
      shares: (await client.layout.show()).shares,
      partitions: (await client.layout.partitions()).map(({ nodes: holders }) => holders.join("")).join(" "),
      history: await client.layout.history(),
    },
    events: (await client.events({ limit: 1000 })).events,
    ...{ keys, settings, audit, feed: { cursor, changes }, objectEtag: object.headers.etag },
    upload: { ...upload, lastPartEtag: lastPart.headers.etag },
  };
}

async function makeKeys({ keys, security }: QuorumFs) {
  const pair = { accessKey: "QFSREADERREADERREADE", secretKey: randomBytes(20).toString("hex") };
  await keys.create("reader", { allow: ["read:files/report"], pair });
  const create = async (name: string) => {
    const { accessKey, secretKey } = await keys.create(name, { allow: ["all:files"] });
    return { accessKey, secretKey };
  };
  const refused = { disabled: await create("disabled"), revoked: await create("revoked") };
  await keys.disable("disabled");
  await keys.revoke("revoked");
  const { certificate } = await security.createCertificate("reader");
  return {
    reader: pair,
    certificate,
    refused,
    listed: (await keys.list()).map((key) => ({ ...key, lastUsedAt: undefined })),
  };
}
