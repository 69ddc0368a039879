/** A second site through S3 and the command line. The simulator has the failures. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { iteratedSource, systemClock, systemRandom } from "@quorumfs/platform";
import { startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { CliBench } from "@quorumfs/test-support/cli";
import { SiteBucket } from "../../src/site/site-bucket.js";

const Bucket = "photos";
const rule = { ID: "all", Status: "Enabled", Destination: { Bucket: `arn:quorumfs:replication::other:${Bucket}` } };
let a, b;

async function start() {
  const cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  const fs = await cluster.client();
  const key = await fs.keys.create("owner", { allow: ["all:*"] });
  const gateway = await startInProcessGateway(fs);
  const client = gateway.client(key);
  const bench = new CliBench(fs);
  const { endpoints } = cluster;
  return {
    cluster,
    fs,
    site: { name: "other", clusterId: (await fs.status()).clusterId, endpoints },
    s3: (operation, input = {}) => send(client, operation, { Bucket, ...input }),
    url: gateway.url,
    cli: async (line) =>
      (await bench.run(line.split(" "), { connectTo: () => connect({ endpoints }), clock: systemClock() })).out,
    async close() {
      bench.close();
      await gateway.close();
      await cluster.close();
    },
  };
}

beforeAll(async () => {
  [a, b] = [await start(), await start()];
  await Promise.all([a.fs.sites.add(b.site), b.fs.sites.add(a.site)]);
  await a.fs.buckets.create(Bucket, { versioning: "enabled" });
});

afterAll(() => Promise.all([a.close(), b.close()]));

const put = (changed = {}) =>
  a.s3("PutBucketReplication", { ReplicationConfiguration: { Role: "", Rules: [{ ...rule, ...changed }] } });
/** Snapshots take seconds to arrive, so this asks less often than `waitUntil` would. */
const arrival = (path, bucket = Bucket) =>
  b.cluster.waitUntil(`${path} has arrived`, () => b.fs.stat(`${bucket}/${path}`).catch(() => sleep(200, false)));

async function uploadInParts(object, more = {}) {
  const { UploadId } = await a.s3("CreateMultipartUpload", { ...object, ...more });
  const { ETag } = await a.s3("UploadPart", { ...object, UploadId, PartNumber: 1, Body: Buffer.alloc(200_000, "p") });
  const Parts = [{ PartNumber: 1, ETag }];
  return a.s3("CompleteMultipartUpload", { ...object, UploadId, MultipartUpload: { Parts } });
}

test.each([
  [{ Filter: { Prefix: "a/" } }, "NotImplemented"],
  [{ DeleteMarkerReplication: { Status: "Disabled" } }, "NotImplemented"],
  [{ Destination: { Bucket: "arn:aws:s3:::elsewhere" } }, "InvalidArgument"],
  [{ Destination: { Bucket: `arn:quorumfs:replication::unknown:${Bucket}` } }, "InvalidArgument"],
])("a rule with %j is refused", (changed, name) => expect(put(changed)).rejects.toMatchObject({ name }));

test("content that differs from its original's SHA-256 is not stored", async () => {
  const { file } = await a.fs.put("files/original", Buffer.alloc(200_000, "a"));
  const copy = new SiteBucket({ cluster: b.fs, name: "files", state: "unversioned", random: systemRandom(), call: {} });
  const adding = copy.add(copy.versionOf(file), iteratedSource([Buffer.alloc(200_000, "b")]), { expected: {} });
  await expect(adding).rejects.toMatchObject({ code: "corrupt" });
  await expect(b.fs.stat("files/original")).rejects.toMatchObject({ code: "not_found" });
});

describe("with snapshots", () => {
  const Key = "parts";
  const ruined = { Bucket: "ruined", Key };
  const attributes = { "s3:envelope": '{"kind":"customer","wrapped":"a"}', "s3:sealed": "{}" };
  const content = Buffer.alloc(200_000, "e");
  let untagged, whole;

  // All three buckets start at once, so that the tests share the wait for their snapshots.
  beforeAll(async () => {
    await uploadInParts({ Key }, { Metadata: { by: "ada" } });
    untagged = { Bucket: (await a.fs.snapshots.create(Bucket)).readAs, Key };
    await a.s3("PutObjectTagging", { Key, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });

    await a.fs.buckets.create("ruined");
    whole = await uploadInParts(ruined);
    await a.fs.snapshots.create("ruined", { name: "good" });
    await a.fs.put("ruined/parts", "evil");

    await a.fs.buckets.create("secret");
    for (const path of ["kept", "gone"]) await a.fs.put(`secret/${path}`, content, { attributes, ciphertext: true });
    await a.fs.snapshots.create("secret", { name: "s" });
    await a.fs.delete("secret/gone");

    await put();
    for (const bucket of ["ruined", "secret"]) await a.fs.sites.replicate(bucket);
  });

  test("a rule brings a multipart object and its snapshot over as S3 has shown them", async () => {
    expect((await a.s3("GetBucketReplication")).ReplicationConfiguration.Rules).toMatchObject([rule]);
    await arrival(Key);
    await arrival(Key, untagged.Bucket);
    const { $metadata: _, ...head } = await a.s3("HeadObject", { Key, PartNumber: 1 });
    expect(await b.s3("HeadObject", { Key, PartNumber: 1, VersionId: head.VersionId })).toMatchObject(head);
    await b.cluster.waitUntil("the snapshot is whole", async () => (await b.fs.snapshots.list(Bucket)).length > 0);
    expect(await b.s3("GetObjectTagging", untagged)).toMatchObject({ TagSet: [] });
    const { ETag, LastModified, Body } = await b.s3("GetObject", untagged);
    expect([ETag, LastModified, await Body.transformToString()]).toEqual([
      head.ETag,
      head.LastModified,
      "p".repeat(2e5),
    ]);
    await expect(b.s3("DeleteObject", { Key })).rejects.toMatchObject({ name: "AccessDenied" });
  });

  test("the copy restores a multipart object from its own snapshot, and does not advise the undo", async () => {
    await arrival("parts", "ruined--good");
    await a.fs.snapshots.restore("ruined", "good");
    await arrival("parts", "ruined--undo1-good");
    await b.cluster.waitUntil("it is restored", async () => (await b.fs.stat("ruined/parts")).file.isRestored);
    const found = await b.s3("GetObject", ruined);
    expect([found.ETag, await found.Body.transformToString()]).toEqual([whole.ETag, "p".repeat(200_000)]);
    await a.fs.sites.stop("ruined");
    expect(JSON.parse(await b.cli("site promote ruined --force --yes -o json")).newestSnapshot).toBe("good");
    await b.fs.sites.stop("ruined");
  });

  test("an encrypted object arrives, also in a snapshot that alone still has it", async () => {
    await arrival("gone", "secret--s");
    for (const name of ["secret/kept", "secret--s/gone"]) {
      const found = await b.fs.get(name, { ciphertext: true });
      expect([content.equals(found.content), found.file.attributes]).toEqual([true, attributes]);
    }
    await a.fs.sites.stop("secret");
    await b.fs.sites.promote("secret", { force: true });
    await b.fs.sites.stop("secret");
  });
});

test("the configuration comes back as it was put", async () => {
  const Destination = { Bucket: `arn:aws:s3:::${Bucket}` };
  const ReplicationConfiguration = {
    Role: "arn:aws:iam::1:role/a&b",
    Rules: [{ ...rule, Priority: 7, Filter: {}, DeleteMarkerReplication: { Status: "Enabled" }, Destination }],
  };
  await a.s3("PutBucketReplication", { ReplicationConfiguration });
  await a.fs.sites.replicate(Bucket);
  expect((await a.s3("GetBucketReplication")).ReplicationConfiguration).toMatchObject(ReplicationConfiguration);
});

test("a copied policy that allows everything lets nobody delete or configure the copy", async () => {
  const Resource = ["arn:aws:s3:::open", "arn:aws:s3:::open/*"];
  const policy = JSON.stringify({ Statement: [{ Effect: "Allow", Principal: "*", Action: "s3:*", Resource }] });
  const unsigned = async (site, query, init = {}) => {
    const response = await fetch(`${site.url}/open${query}`, init);
    await response.text();
    return response.status;
  };
  await a.fs.buckets.create("open");
  await a.fs.buckets.setSettings("open", { policy });
  await a.fs.sites.replicate("open", { withSettings: true });
  await b.cluster.waitUntil("everybody can list the copy", async () => (await unsigned(b, "")) === 200);
  const notify = { method: "PUT", body: "<NotificationConfiguration/>" };
  expect(await unsigned(b, "?notification", notify)).toBe(403);
  expect(await unsigned(b, "", { method: "DELETE" })).toBe(403);
  await a.fs.sites.stop("open");
  await b.fs.sites.promote("open", { force: true });
  await b.fs.sites.stop("open");
  await b.cluster.waitUntil("all of it counts", async () => (await unsigned(b, "?notification", notify)) === 200);
});

test("a SuperNode that has crashed goes on copying", async () => {
  await b.cluster.kill("supernode");
  await b.cluster.restart("supernode");
  await a.fs.put(`${Bucket}/later`, "later");
  await arrival("later");
  expect(await b.cli("status")).toContain("bucket photos is a read-only copy from site other");
  expect(await b.cli("site follow photos --site other --yes")).toContain("read-only copy");
});

test("at the copy, a schedule takes snapshots of its own, and a backup reads live", async () => {
  expect(await b.cli("doctor -o json")).toContain("takes no snapshots of its own");
  await b.cli("snapshot schedule photos --every 1d --keep 1");
  expect(await b.cli("snapshot schedule photos")).toContain("every 1d, keeping 1");
  expect(await b.cli("doctor -o json")).not.toContain("takes no snapshots of its own");
  expect(await b.cli(`backup create ${b.cluster.dataDir}/backup photos -o json`)).toContain("read-only copy");
  expect(await b.fs.status()).not.toHaveProperty("failingSchedules");
  await b.cluster.waitUntil("it has one", async () => (await b.fs.snapshots.list(Bucket)).some(({ own }) => own));
});

test("the copy reports that its rule is gone, and can go its own way", async () => {
  await a.s3("DeleteBucketReplication");
  await expect(a.s3("GetBucketReplication")).rejects.toMatchObject({ name: "ReplicationConfigurationNotFoundError" });
  await b.cluster.waitUntil("it is noticed", async () =>
    (await b.fs.buckets.replications(Bucket))[0].problem?.includes("does not replicate"),
  );
  expect(await b.cli("doctor -o json")).toContain("site other does not replicate this bucket");
  await b.cli("site promote photos --force --yes");
  await b.cluster.waitUntil("its schedule runs", async () =>
    (await b.fs.snapshots.list(Bucket)).some(({ scheduled, own }) => scheduled && !own),
  );
  expect(await b.cli("site stop photos")).toContain("is not replicated");
  expect(await b.cli("site remove other")).toContain("no other site");
});

test("a site tells which nodes of another it cannot reach", async () => {
  expect(await a.fs.sites.check("other")).toEqual([]);
  const [{ id, address }] = await b.fs.nodes();
  await b.cluster.kill(id);
  expect(await a.fs.sites.check("other")).toEqual([{ node: id, reason: expect.stringContaining(address) }]);
});
