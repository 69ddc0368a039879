/** A bucket at each limit that S3 documents, and its copies by import, backup and a second site. */
import { hash } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { attributeOfFacts, systemClock } from "@quorumfs/platform";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";

const Bucket = "limits";
const times = (length, make) => Array.from({ length }, (_, index) => make(index));
const long = (index, length, letter = "x") => String(index).padStart(4, "0").padEnd(length, letter);
const tagsOf = (count) => times(count, (at) => ({ Key: long(at, 128, "键"), Value: long("a+b=", 256, "值") }));
const sha256 = (bytes) => hash("sha256", bytes, "base64");

const Rules = times(1000, (at) => ({
  ID: long(at, 255),
  Status: "Enabled",
  Filter: { Prefix: long(at, 1024) },
  Expiration: { Days: 30 },
  NoncurrentVersionExpiration: { NoncurrentDays: 7 },
}));
const CORSRules = times(100, (at) => ({
  ID: long(at, 255),
  AllowedMethods: ["GET"],
  AllowedOrigins: [`https://${long(at, 280)}.test`],
}));
const RoutingRules = times(50, (at) => ({
  Condition: { KeyPrefixEquals: long(at, 1024) },
  Redirect: { ReplaceKeyWith: long(at, 1024, "y") },
}));
const statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${Bucket}/a` };
const policyWith = (Sid) => JSON.stringify({ Version: "2012-10-17", Statement: [{ Sid, ...statement }] });
const Policy = policyWith(long(0, 20 * 1024 - policyWith("").length));
const Key = long("key", 1024);
const Metadata = Object.fromEntries(times(64, (at) => [long(at, 8), long(at, 24)]));
/** Real parts have 5 MiB, so these are stored as a completion would describe them. */
const parts = times(10_000, (at) => long(at, 8));

let source, other;

async function start() {
  const cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  const fs = await cluster.client();
  const key = await fs.keys.create("owner", { allow: ["all:*"] });
  const gateway = await startInProcessGateway(fs);
  const [client, bench] = [gateway.client(key), new CliBench(fs)];
  return {
    ...{ cluster, fs, key, bench, url: gateway.url },
    site: { name: "other", clusterId: (await fs.status()).clusterId, endpoints: cluster.endpoints },
    s3: (operation, input = {}) => send(client, operation, { Bucket, ...input }),
    async cli(args, environment = {}) {
      const result = await bench.run(args, { connectTo: () => cluster.client(), clock: systemClock(), environment });
      expect(result).toEqual(expect.objectContaining({ code: 0 }));
    },
    async close() {
      bench.close();
      await gateway.close();
      await cluster.close();
    },
  };
}

function putParts(name, count) {
  const sums = Buffer.concat(parts.slice(0, count).map((part) => hash("sha256", part, "buffer")));
  const md5s = Buffer.concat(parts.slice(0, count).map((part) => hash("md5", part, "buffer")));
  const checksum = { algorithm: "SHA256", type: "COMPOSITE", value: `${sha256(sums)}-${count}` };
  const facts = { etag: `${hash("md5", md5s)}-${count}`, checksum, parts: [{ size: 8, count }] };
  return source.fs.put(name, parts.slice(0, count).join(""), {
    attributes: ({ etag }) => attributeOfFacts(etag, facts),
  });
}

beforeAll(async () => {
  [source, other] = [await start(), await start()];
  const { s3 } = source;
  await s3("CreateBucket");
  await s3("PutBucketLifecycleConfiguration", { LifecycleConfiguration: { Rules } });
  await s3("PutBucketCors", { CORSConfiguration: { CORSRules } });
  await s3("PutBucketWebsite", { WebsiteConfiguration: { IndexDocument: { Suffix: "index.html" }, RoutingRules } });
  await s3("PutBucketPolicy", { Policy });
  await s3("PutBucketTagging", { Tagging: { TagSet: tagsOf(50) } });
  await s3("PutObject", { Key, Metadata, Body: "content" });
  await s3("PutObjectTagging", { Key, Tagging: { TagSet: tagsOf(10) } });
  await putParts(`${Bucket}/parts`, 49);
});

afterAll(() => Promise.all([source.close(), other.close()]));

async function expectLastParts({ s3 }, object, count) {
  const [before, last] = parts.slice(count - 2, count).map((part) => ({ ChecksumSHA256: sha256(part) }));
  const page = { ...object, ObjectAttributes: ["ObjectParts"], PartNumberMarker: String(count - 2) };
  expect((await s3("GetObjectAttributes", page)).ObjectParts).toMatchObject({
    TotalPartsCount: count,
    Parts: [before, last],
  });
  for (const operation of ["HeadObject", "GetObject"])
    expect(await s3(operation, { ...object, PartNumber: count, ChecksumMode: "ENABLED" })).toMatchObject(last);
}

async function expectAllOfIt(site) {
  const { s3, cluster, fs } = site;
  const { revision } = await fs.buckets.settings(Bucket);
  await cluster.waitUntil("the gateway knows", () =>
    fs.buckets.known().some((one) => one.settingsRevision === revision),
  );
  expect((await s3("GetBucketLifecycleConfiguration")).Rules).toEqual(Rules);
  expect((await s3("GetBucketCors")).CORSRules).toEqual(CORSRules);
  expect((await s3("GetBucketWebsite")).RoutingRules).toEqual(RoutingRules);
  expect((await s3("GetBucketPolicy")).Policy).toBe(Policy);
  expect((await s3("GetBucketTagging")).TagSet).toEqual(tagsOf(50));
  expect((await s3("HeadObject", { Key })).Metadata).toEqual(Metadata);
  expect((await s3("GetObjectTagging", { Key })).TagSet).toEqual(tagsOf(10));
  await expectLastParts(site, { Key: "parts" }, 49);
}

async function deleteCopy() {
  for (const path of [Key, "parts"]) await other.fs.delete(`${Bucket}/${path}`);
  await other.fs.buckets.delete(Bucket);
}

test("a bucket takes all of S3's maxima at once", () => expectAllOfIt(source));

test("the last of 10,000 parts has its checksum", async () => {
  await putParts("files/parts", 10_000);
  await expectLastParts(source, { Bucket: "files", Key: "parts" }, 10_000);
});

test("the parts of an object with a checksum of its whole content are listed without being read", async () => {
  const checksum = { algorithm: "CRC32", type: "FULL_OBJECT", value: "AAAAAA==" };
  const facts = { etag: `${hash("md5", "")}-1`, checksum, parts: [{ size: 1, count: 1 }] };
  await source.fs.put("files/whole", "a", { attributes: ({ etag }) => attributeOfFacts(etag, facts) });
  const request = { Bucket: "files", Key: "whole", ObjectAttributes: ["ObjectParts"] };
  expect((await source.s3("GetObjectAttributes", request)).ObjectParts.Parts).toEqual([{ PartNumber: 1, Size: 1 }]);
});

test("an upload with more metadata entries than fit is refused before its first part", async () => {
  const upload = { Key, Metadata: Object.fromEntries(times(128, (at) => [at, "a"])) };
  await expect(source.s3("CreateMultipartUpload", upload)).rejects.toThrow("at most 128 attributes");
});

test("an import carries them over", async () => {
  const environment = { AWS_ACCESS_KEY_ID: source.key.accessKey, AWS_SECRET_ACCESS_KEY: source.key.secretKey };
  await other.cli(["import", source.url, Bucket], environment);
  await expectAllOfIt(other);
  await deleteCopy();
});

test("a backup carries them over", async () => {
  const place = source.bench.path("backup");
  await source.cli(["backup", "create", place, Bucket, "--live"]);
  await other.cli(["backup", "restore", place]);
  await expectAllOfIt(other);
  await deleteCopy();
});

test("a second site has them", async () => {
  await Promise.all([source.fs.sites.add(other.site), other.fs.sites.add(source.site)]);
  await source.fs.sites.replicate(Bucket, { withSettings: true });
  const arrivals = () => Promise.all([Key, "parts"].map((path) => other.fs.stat(`${Bucket}/${path}`)));
  await other.cluster.waitUntil("the objects have arrived", () => arrivals().catch(() => false));
  await expectAllOfIt(other);
});
