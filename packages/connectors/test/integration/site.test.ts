/** A second site through S3 and the command line. The simulator has the failures. */
import { S3Client } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { AccessKeys, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { startCluster } from "@quorumfs/test-support";
import { send } from "@quorumfs/test-support/s3";
import { CliBench } from "@quorumfs/test-support/cli";

const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
const Bucket = "photos";
const rule = { ID: "all", Status: "Enabled", Destination: { Bucket: `arn:quorumfs:replication::other:${Bucket}` } };
let a, b;

async function start(superNodes) {
  const cluster = await startCluster({ nodes: 1, superNodes, superNode: { partitions: 8 } });
  const fs = await cluster.client();
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = await fs.keys.create("owner", { allow: ["all:*"] });
  const credentials = new AccessKeys();
  for await (const keys of fs.keys.watch()) {
    credentials.install(keys);
    break;
  }
  const gateway = await startS3Gateway({ config: s3GatewayConfig({}), fs, credentials, ...ports });
  const where = { endpoint: `http://${gateway.address}`, region: "us-east-1", forcePathStyle: true, maxAttempts: 1 };
  const client = new S3Client({ ...where, credentials: { accessKeyId, secretAccessKey } });
  const bench = new CliBench(fs);
  const { endpoints } = cluster;
  return {
    cluster,
    fs,
    site: { name: "other", clusterId: (await fs.status()).clusterId, endpoints },
    s3: (operation, input = {}) => send(client, operation, { Bucket, ...input }),
    url: where.endpoint,
    cli: async (line) =>
      (await bench.run(line.split(" "), { connectTo: () => connect({ endpoints }), clock: ports.clock })).out,
    async close() {
      bench.close();
      client.destroy();
      await gateway.close();
      await cluster.close();
    },
  };
}

beforeAll(async () => {
  [a, b] = [await start(1), await start(3)];
  await Promise.all([a.fs.sites.add(b.site), b.fs.sites.add(a.site)]);
  await a.fs.buckets.create(Bucket, { versioning: "enabled" });
});

afterAll(() => Promise.all([a.close(), b.close()]));

const put = (changed = {}) =>
  a.s3("PutBucketReplication", { ReplicationConfiguration: { Role: "", Rules: [{ ...rule, ...changed }] } });
const arrival = (path, bucket = Bucket) =>
  b.cluster.waitUntil(`${path} has arrived`, () =>
    b.fs.stat(`${bucket}/${path}`).then(
      () => true,
      () => false,
    ),
  );

test.each([
  [{ Filter: { Prefix: "a/" } }, "NotImplemented"],
  [{ DeleteMarkerReplication: { Status: "Disabled" } }, "NotImplemented"],
  [{ Destination: { Bucket: "arn:aws:s3:::elsewhere" } }, "InvalidArgument"],
  [{ Destination: { Bucket: `arn:quorumfs:replication::unknown:${Bucket}` } }, "InvalidArgument"],
])("a rule with %j is refused", (changed, name) => expect(put(changed)).rejects.toMatchObject({ name }));

test("a rule brings a multipart object and its snapshot over as S3 has shown them", async () => {
  const Key = "parts";
  const { UploadId } = await a.s3("CreateMultipartUpload", { Key, Metadata: { by: "ada" } });
  const part = await a.s3("UploadPart", { Key, UploadId, PartNumber: 1, Body: Buffer.alloc(200_000, "p") });
  await a.s3("CompleteMultipartUpload", {
    Key,
    UploadId,
    MultipartUpload: { Parts: [{ PartNumber: 1, ETag: part.ETag }] },
  });
  const untagged = { Bucket: (await a.fs.snapshots.create(Bucket)).readAs, Key };
  await a.s3("PutObjectTagging", { Key, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
  await put();
  expect((await a.s3("GetBucketReplication")).ReplicationConfiguration.Rules).toMatchObject([rule]);
  await arrival(Key);
  const { $metadata: _, ...head } = await a.s3("HeadObject", { Key, PartNumber: 1 });
  expect(await b.s3("HeadObject", { Key, PartNumber: 1, VersionId: head.VersionId })).toMatchObject(head);
  await b.cluster.waitUntil("the snapshot is whole", async () => (await b.fs.snapshots.list(Bucket)).length > 0);
  expect(await b.s3("GetObjectTagging", untagged)).toMatchObject({ TagSet: [] });
  const { ETag, LastModified, Body } = await b.s3("GetObject", untagged);
  expect([ETag, LastModified, await Body.transformToString()]).toEqual([head.ETag, head.LastModified, "p".repeat(2e5)]);
  await expect(b.s3("DeleteObject", { Key })).rejects.toMatchObject({ name: "AccessDenied" });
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

test("the copy restores a multipart object from its own snapshot, and does not advise the undo", async () => {
  const object = { Bucket: "ruined", Key: "parts" };
  await a.fs.buckets.create("ruined");
  const { UploadId } = await a.s3("CreateMultipartUpload", object);
  const { ETag } = await a.s3("UploadPart", { ...object, UploadId, PartNumber: 1, Body: Buffer.alloc(200_000, "p") });
  const Parts = [{ PartNumber: 1, ETag }];
  const whole = await a.s3("CompleteMultipartUpload", { ...object, UploadId, MultipartUpload: { Parts } });
  await a.fs.snapshots.create("ruined", { name: "good" });
  await a.fs.put("ruined/parts", "evil");
  await a.fs.sites.replicate("ruined");
  await arrival("parts", "ruined--good");
  await a.fs.snapshots.restore("ruined", "good");
  await arrival("parts", "ruined--undo1-good");
  await b.cluster.waitUntil("it is restored", async () => (await b.fs.stat("ruined/parts")).file.isRestored);
  const found = await b.s3("GetObject", object);
  expect([found.ETag, await found.Body.transformToString()]).toEqual([whole.ETag, "p".repeat(200_000)]);
  await a.fs.sites.stop("ruined");
  expect(JSON.parse(await b.cli("site promote ruined --force --yes -o json")).newestSnapshot).toBe("good");
  await b.fs.sites.stop("ruined");
});

test("an encrypted object arrives, also in a snapshot that alone still has it", async () => {
  const [attributes, content] = [
    { "s3:envelope": '{"kind":"customer","wrapped":"a"}', "s3:sealed": "{}" },
    Buffer.alloc(200_000, "e"),
  ];
  await a.fs.buckets.create("secret");
  for (const path of ["kept", "gone"]) await a.fs.put(`secret/${path}`, content, { attributes, ciphertext: true });
  await a.fs.snapshots.create("secret", { name: "s" });
  await a.fs.delete("secret/gone");
  await a.fs.sites.replicate("secret");
  await arrival("gone", "secret--s");
  for (const name of ["secret/kept", "secret--s/gone"]) {
    const found = await b.fs.get(name, { ciphertext: true });
    expect([content.equals(found.content), found.file.attributes]).toEqual([true, attributes]);
  }
  await a.fs.sites.stop("secret");
  await b.fs.sites.promote("secret", { force: true });
  await b.fs.sites.stop("secret");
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

test("the next leader goes on copying", async () => {
  await b.cluster.kill(await b.cluster.leader());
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
