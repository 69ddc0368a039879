/** Each backup command, with other people's S3 stores as the place. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { ListObjectsV2Command, PutBucketVersioningCommand } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { testWith } from "@quorumfs/test-support/needs";
import { startForwardProxy, startOtherStore } from "@quorumfs/test-support/s3";

let cluster, fs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  fs = await cluster.client();
});

afterAll(() => cluster.close());

async function backup(line: string, environment) {
  const args = ["backup", ...line.split(" "), "-o", "json"];
  const { code, stdout, stderr } = await runInProcess(args, {
    QUORUMFS_ENDPOINT: cluster.endpoints.join(),
    ...environment,
  });
  return { code, stderr, ...JSON.parse(stdout || "{}") };
}

/** Makes two restore points of a new bucket. Only the first needs its 17 MiB. */
async function createTwo(place: string, bucket: string, environment) {
  await fs.buckets.create(bucket);
  for (const large of [randomBytes(17 * 2 ** 20), "now small"]) {
    for (const [path, content] of Object.entries({ large, "a//b ü": "small", empty: "" }))
      await fs.put(`${bucket}/${path}`, content);
    expect(await backup(`create ${place} ${bucket}`, environment)).toMatchObject({ code: 0, files: 3 });
  }
}

async function verifyAndRestore(place: string, bucket: string, environment) {
  expect(await backup(`verify ${place}`, environment)).toMatchObject({ code: 0, damage: [] });
  await fs.delete(`${bucket}/large`);
  expect(await backup(`restore ${place}`, environment)).toMatchObject({ code: 0, restored: 1, unchanged: 2 });
}

for (const name of ["garage", "weed"] as const) {
  testWith(name)(`all commands work in ${name}, through a proxy`, async () => {
    await using store = await startOtherStore(name);
    await using proxy = await startForwardProxy();
    const endpoint = store.url.replace("127.0.0.1", "store.test");
    const environment = { ...store.environment, AWS_ENDPOINT_URL_S3: endpoint, HTTP_PROXY: proxy.url };
    const place = `s3://${store.bucket}/nightly`;
    await createTwo(place, name, environment);
    expect(await backup(`create ${place} ${name}`, environment)).toMatchObject({ code: 0, addedBytes: 0 });
    await expectPruned(place, environment);
    await verifyAndRestore(place, name, environment);
    expect([...proxy.asked]).toEqual([endpoint]);
  });
}

async function expectPruned(place: string, environment) {
  const result = await backup(`prune ${place} --keep-last 1`, environment);
  expect(result).toMatchObject({ code: 0, kept: 1 });
  expect(result.freedBytes).toBeGreaterThan(17 * 2 ** 20);
}

testWith("minio", "mc")("in MinIO, a key need not delete, and a full quota does not stop prune", async () => {
  await using store = await startOtherStore("minio");
  const { AWS_ACCESS_KEY_ID: user, AWS_SECRET_ACCESS_KEY: secret } = store.environment;
  const env = {
    PATH: process.env["PATH"],
    HOME: cluster.dataDir,
    MC_HOST_far: store.url.replace("//", `//${user}:${secret}@`),
  };
  const Action = ["s3:GetObject", "s3:PutObject", "s3:ListBucket"];
  const policy = { Version: "2012-10-17", Statement: [{ Effect: "Allow", Action, Resource: "arn:aws:s3:::*" }] };
  const shell = (script: string) => promisify(execFile)("sh", ["-ec", script], { env, cwd: cluster.dataDir });
  await shell(`echo '${JSON.stringify(policy)}' > add-only.json
    mc admin user svcacct add far ${user} --access-key add-only --secret-key add-only-secret --policy add-only.json`);
  const addOnly = { ...store.environment, AWS_ACCESS_KEY_ID: "add-only", AWS_SECRET_ACCESS_KEY: "add-only-secret" };
  const place = `s3://${store.bucket}`;
  const sizesOfLocks = async () => {
    const { Contents = [] } = await store.s3.send(new ListObjectsV2Command({ Bucket: store.bucket, Prefix: "locks/" }));
    return Contents.map(({ Size }) => Size);
  };

  await createTwo(place, "minio", addOnly);
  expect(await backup(`prune ${place} --keep-last 1`, addOnly)).toMatchObject({ code: 8 });
  await verifyAndRestore(place, "minio", addOnly);
  expect(await sizesOfLocks()).toEqual([0, 0, 0]);
  expect(await backup(`prune ${place}`, store.environment)).toMatchObject({ code: 0, kept: 2 });
  expect(await sizesOfLocks()).toEqual([]);

  await shell(`mc quota set far/${store.bucket} --size 1`);
  expect(await backup(`create ${place} minio`, store.environment)).toMatchObject({
    stderr: expect.stringContaining("quota"),
  });
  await expectPruned(place, store.environment);
  await verifyAndRestore(place, "minio", store.environment);
});

testWith("minio")("in a versioned store, prune calls nothing freed", async () => {
  await using store = await startOtherStore("minio");
  const VersioningConfiguration = { Status: "Enabled" } as const;
  await store.s3.send(new PutBucketVersioningCommand({ Bucket: store.bucket, VersioningConfiguration }));
  await createTwo(`s3://${store.bucket}`, "versioned", store.environment);
  const asText = await runInProcess(
    ["backup", "prune", `s3://${store.bucket}`, "--keep-last=1", "--dry-run"],
    store.environment,
  );
  expect(asText.stderr).toContain("lifecycle rule");
  for (const flag of [" --dry-run", ""]) {
    const result = await backup(`prune s3://${store.bucket} --keep-last 1${flag}`, store.environment);
    expect(result).toMatchObject({ code: 0, freedBytes: 0 });
    expect(result.deletedBytes).toBeGreaterThan(17 * 2 ** 20);
  }
});
