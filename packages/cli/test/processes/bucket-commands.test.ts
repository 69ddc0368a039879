/** Runs the commands of docs/guides/S3.md for public access and encryption, on a cluster like that of `npm start`. */
import { once } from "node:events";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { S3Client } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { binary, buildOnce, buildTimeoutMs, localPorts, Program, waitUntil } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { send } from "@quorumfs/test-support/s3";

const host = "127.0.0.1";
const Bucket = "files";
let port, local, endpoint, s3;

beforeAll(async () => {
  buildOnce();
  port = await localPorts(4);
  const ports = ["--port", String(port), "--s3-port", String(port + 2), "--website-port", String(port + 3)];
  const keys = { QUORUMFS_KMS_SECRET_KEY: `first:${"01".repeat(32)}\nsecond:${"02".repeat(32)}` };
  const flags = ["--ephemeral", "--nodes", "1", "--encrypt", "--kms-default-key", "second"];
  local = new Program(binary("local"), [...flags, ...ports], keys);
  await local.said(/^ready /m);
  const [, accessKeyId, secretAccessKey] = /access key (\S+) .*secret key (\S+)/.exec(local.stdout);
  endpoint = `http://${host}:${port + 2}`;
  const credentials = { accessKeyId, secretAccessKey };
  s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  for (const Key of ["avatars/a", "secret"]) await send(s3, "PutObject", { Bucket, Key, Body: Key });
}, buildTimeoutMs);

afterAll(async () => {
  s3.destroy();
  local.signal("SIGTERM");
  await local.ended;
});

const bucket = (command, ...flags) => runInProcess(["bucket", command, Bucket, ...flags, "-e", `${host}:${port}`]);

/** Waits until the gateway answers anonymous requests with these statuses. */
async function untilAnonymous(expected) {
  const statusOf = async (path) => [path, (await fetch(`${endpoint}/${Bucket}${path}`, { method: "HEAD" })).status];
  const statuses = async () => Object.fromEntries(await Promise.all(Object.keys(expected).map(statusOf)));
  const condition = async () => isDeepStrictEqual(await statuses(), expected);
  await waitUntil(JSON.stringify(expected), condition);
}

test("bucket set makes a prefix public, bucket settings shows it, and --public none reverts it", async () => {
  const flags = ["--public", "read", "--prefix", "avatars/", "--tag", "team=web", "--cors-origin", "https://a.example"];
  expect(await bucket("set", ...flags)).toMatchObject({ code: 0 });
  await untilAnonymous({ "/avatars/a": 200, "/secret": 403, "": 403 });
  expect((await bucket("settings")).stdout).toMatch(
    /everybody: GetObject avatars\/\*.*https:\/\/a\.example.*team=web/s,
  );

  const closed = await bucket("set", "--public", "none", "-o", "json");
  expect(JSON.parse(closed.stdout).settings).toMatchObject({ tags: { team: "web" } });
  await untilAnonymous({ "/avatars/a": 403 });
});

test("bucket set refuses a prefix without public access", async () => {
  expect(await bucket("set", "--prefix", "a/")).toMatchObject({ code: 2, stderr: expect.stringContaining("--public") });
});

test("with --encrypt, a bucket's default encryption applies to uploads and copies", async () => {
  const ServerSideEncryptionConfiguration = {
    Rules: [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } }],
  };
  const encrypted = { ServerSideEncryption: "AES256" };
  await send(s3, "PutBucketEncryption", { Bucket, ServerSideEncryptionConfiguration });
  expect(await send(s3, "GetBucketEncryption", { Bucket })).toMatchObject({ ServerSideEncryptionConfiguration });
  expect((await bucket("settings")).stdout).toMatch(/encryption +AES256/);
  expect(await send(s3, "PutObject", { Bucket, Key: "default", Body: "x" })).toMatchObject(encrypted);
  expect(await send(s3, "CopyObject", { Bucket, Key: "copy", CopySource: `${Bucket}/default` })).toMatchObject(
    encrypted,
  );
  const { UploadId } = await send(s3, "CreateMultipartUpload", { Bucket, Key: "parts" });
  const part = { Bucket, Key: "parts", UploadId, PartNumber: 1, Body: "x" };
  expect(await send(s3, "UploadPart", part)).toMatchObject(encrypted);
  await send(s3, "DeleteBucketEncryption", { Bucket });
  expect(await send(s3, "HeadObject", { Bucket, Key: "copy" })).toMatchObject(encrypted);
});

test("with --encrypt, an upload may demand server-side encryption", async () => {
  const object = { Bucket, Key: "state" };
  await send(s3, "PutObject", { ...object, Body: "x", ServerSideEncryption: "AES256" });
  expect(await send(s3, "HeadObject", object)).toMatchObject({ ServerSideEncryption: "AES256" });
});

test("the gateway of a local cluster gets the named keys and their flags", async () => {
  const object = { Bucket, Key: "named", Body: "x", ServerSideEncryption: "aws:kms" };
  expect(await send(s3, "PutObject", object)).toMatchObject({ SSEKMSKeyId: "second" });
});

test("SSE-S3 under a default of SSE-KMS gets a key of its own, although the disks are encrypted", async () => {
  const Rules = [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "aws:kms" } }];
  await send(s3, "PutBucketEncryption", { Bucket, ServerSideEncryptionConfiguration: { Rules } });
  const encrypted = { ServerSideEncryption: "AES256" };
  expect(await send(s3, "PutObject", { Bucket, Key: "named", Body: "x", ...encrypted })).toMatchObject(encrypted);
  await send(s3, "DeleteBucketEncryption", { Bucket });
});

test("a bucket drops leading slashes only once it has no path that begins with one", async () => {
  await send(s3, "PutObject", { Bucket, Key: "/slashed", Body: "x" });
  await expect(bucket("set", "--leading-slash", "drop")).resolves.toMatchObject({
    stderr: expect.stringContaining("paths that begin with a slash"),
  });
  await send(s3, "DeleteObject", { Bucket, Key: "/slashed" });
  await bucket("set", "--leading-slash", "drop");
  expect((await bucket("settings")).stdout).toContain("leading slash");
});

test("bucket set gives a bucket an ACL and a default encryption, and removes them", async () => {
  const settingsAfter = async (...flags) => JSON.parse((await bucket("set", ...flags, "-o", "json")).stdout).settings;
  const { acl, encryption, ...others } = await settingsAfter("--acl", "public-read", "--encryption", "AES256");
  expect([acl, encryption]).toEqual(["public-read", "AES256"]);
  expect(await settingsAfter("--acl", "private", "--encryption", "none")).toEqual(others);
});

test("bucket set --website makes a site on --website-port, and the other flags change it", async () => {
  const websiteAfter = async (...flags) =>
    JSON.parse((await bucket("set", ...flags, "-o", "json")).stdout).settings.website;
  await send(s3, "PutObject", { Bucket, Key: "index.html", Body: "welcome" });
  expect((await bucket("set", "--website", "--public", "read")).stdout).toMatch(/website .*index\.html for folders/);
  await untilAnonymous({ "/index.html": 200 });
  const [response] = await once(
    get({ host, port: port + 3, agent: false, headers: { host: "files.localhost" } }),
    "response",
  );
  expect(await text(response)).toBe("welcome");
  expect(await websiteAfter("--website-error", "404.html")).toEqual({ index: "index.html", error: "404.html" });
  expect(await websiteAfter("--website-redirect", "https://a.example/")).toEqual({
    redirectAll: { host: "a.example", protocol: "https" },
  });
  expect(await websiteAfter("--no-website")).toBeUndefined();
});
