/** Writes `store.tar.gz` and `expected.json` for two sites: see compat/README.md. */
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import type { Request } from "../0.9.0/routes.js";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { askS3, elementIn } from "./s3.js";
import { peerEndpoint, Site } from "./site.js";
import { allOf } from "./store-checks.js";
import { until } from "./until.js";

export const ann = { accessKey: "ann", secretKey: "ann-password" };

const sse = "x-amz-server-side-encryption";
const namedKey = (name: string) => ({ [sse]: "aws:kms", [`${sse}-aws-kms-key-id`]: name });
const customerKey = Buffer.alloc(32, "customer");
const withCustomerKey = {
  [`${sse}-customer-algorithm`]: "AES256",
  [`${sse}-customer-key`]: customerKey.toString("base64"),
  [`${sse}-customer-key-md5`]: createHash("md5").update(customerKey).digest("base64"),
};

/** Just too large for a record, since encrypted content does not compress. */
export const large = "large ".repeat(22_000);

/** The objects in the snapshot `audit` of `photos`, with the headers that wrote them and that read them. */
export const objects = [
  { path: "notes.txt", body: "first" },
  { path: "deleted", body: "only in the snapshot" },
  { path: "large", body: large },
  { path: "kms", body: "under the key main", write: namedKey("main") },
  { path: "kms-large", body: large, write: namedKey("other") },
  { path: "sse-s3", body: "under the default key", write: { [sse]: "AES256" } },
  { path: "sse-c", body: "under the client's key", write: withCustomerKey, read: withCustomerKey },
];

export async function contentsOf(client: QuorumFs) {
  const { clusterId, sites } = await client.sites.status();
  const { role, peer, family, generation, withSettings, withUsers } = (await client.buckets.info("photos")).site;
  const settings = {};
  for (const { name } of await client.buckets.list()) settings[name] = (await client.buckets.settings(name)).settings;
  return told({
    clusterId,
    sites,
    settings,
    rule: { role, peer, family, generation, withSettings, withUsers },
    versions: await allOf(client.versions("photos")),
    snapshots: await client.snapshots.list("photos"),
    inSnapshot: await allOf(client.list("photos--audit")),
  });
}

/** @param addMore adds what a later release has brought */
export async function makeSitesStore(
  folder: string,
  addMore?: (sites: { main: Site; backup: Site; directory: string }) => Promise<void>,
  options?: Parameters<typeof Site.pairIn>[1],
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-store-"));
  const keys = ["main", "other"].map((name) => `${name}:${randomBytes(32).toString("base64")}\n`);
  writeFileSync(join(directory, "kms.keys"), keys.join(""), { mode: 0o600 });
  writeFileSync(join(directory, "node.key"), randomBytes(32).toString("hex"), { mode: 0o600 });
  const [main, backup] = await Site.pairIn(directory, options);
  try {
    await Promise.all([main.start(), backup.start()]);
    await fill(main);
    await register({ site: main, at: backup });
    await register({ site: backup, at: main });
    // The files have changed since the snapshot, so the copy's snapshot needs grafts.
    await main.client.sites.replicate("photos", { peer: "backup", withSettings: true, withUsers: true });
    await until("the snapshot and the user have arrived", async () => {
      return (await askS3(backup, ["GET /photos--audit/deleted"], ann)).status === 200;
    });
    await addMore?.({ main, backup, directory });
    const expected = { backup: await contentsOf(backup.client) };
    await backup.stop();
    await main.client.put("photos/missed", "written while the copy was away");
    writeRecorded(folder, "expected.json", { ...expected, main: await contentsOf(main.client) });
  } finally {
    await Promise.all([main.stop(), backup.stop()]);
  }
  packStore(directory, folder);
}

async function fill(site: Site): Promise<void> {
  const { client } = site;
  const send = async (request: Request) => {
    const answer = await askS3(site, request);
    expect(answer).toMatchObject({ status: 200 });
    return answer;
  };
  await client.access.setGroup("staff", { allow: ["read,list:photos"] });
  await client.keys.create("ann", { allow: [], groups: ["staff"], pair: ann });

  await client.buckets.create("photos", { versioning: "enabled" });
  for (const { path, body, write } of objects) await send([`PUT /photos/${path}`, write, body]);
  await client.snapshots.create("photos", { name: "audit", lockedUntil: new Date("2100-01-01") });
  await client.put("photos/notes.txt", "second");
  await client.delete("photos/deleted", { versionId: (await client.stat("photos/deleted")).file.versionId });

  await client.buckets.create("secrets");
  await client.buckets.setSettings("secrets", { encryption: "aws:kms:other" });
  const uploadId = elementIn((await send(["POST /secrets/parts?uploads"])).body, "UploadId");
  const { headers } = await send([`PUT /secrets/parts?partNumber=1&uploadId=${uploadId}`, {}, "in parts"]);
  const part = `<Part><PartNumber>1</PartNumber><ETag>${headers.etag}</ETag></Part>`;
  await send([
    `POST /secrets/parts?uploadId=${uploadId}`,
    {},
    `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`,
  ]);
  await site.quorumfs("backup create ./saved secrets");

  await client.buckets.create("pages");
  await client.buckets.setSettings("pages", {
    website: { index: "index.html", redirects: [{ prefix: "old/", toPrefix: "new/" }] },
    leadingSlash: "drop",
    snapshotSchedule: { every: "1d", keep: 2 },
  });
}

/** As `quorumfs site add` does, but with an address that does not depend on the free ports. */
async function register({ site, at }: { site: Site; at: Site }): Promise<void> {
  const keyName = `site-${at.login.clusterId.slice(0, 16)}`;
  const { accessKey, secretKey } = await site.client.keys.create(keyName, { allow: ["read,list,operate:*"] });
  const { clusterId, authority } = site.login;
  const endpoints = [peerEndpoint];
  const login = { endpoints, clusterId, authority, key: { accessKey, secretKey } };
  await at.client.sites.add({ name: site.name, clusterId, endpoints, login, sharesUsers: true });
}
