import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { S3Client } from "@aws-sdk/client-s3";
import { AccessKeys, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { startCluster } from "@quorumfs/test-support";
import { send } from "@quorumfs/test-support/s3";

const MiB = 2 ** 20;
const quotaExceeded = { name: "QuotaExceeded" };
const gateways = [];
let cluster, fs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 } });
  fs = await cluster.client();
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = await fs.keys.create("app", {
    allow: ["read,write,delete,list:*"],
  });
  const credentials = new AccessKeys();
  for await (const keys of fs.keys.watch()) {
    credentials.install(keys);
    break;
  }
  for (const name of ["single", "parts", "crowd"]) await fs.buckets.create(name, { quotaBytes: 8 * MiB });
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  for (let count = 0; count < 3; count += 1) {
    const config = s3GatewayConfig({});
    const gateway = await startS3Gateway({ config, fs: await cluster.client(), credentials, ...ports });
    const client = new S3Client({
      ...{ endpoint: `http://${gateway.address}`, region: "us-east-1", forcePathStyle: true, maxAttempts: 1 },
      credentials: { accessKeyId, secretAccessKey },
    });
    gateways.push({ gateway, client, s3: (operation, input) => send(client, operation, input) });
  }
});

afterAll(async () => {
  for (const { gateway, client } of gateways) {
    client.destroy();
    await gateway.close();
  }
  await cluster.close();
});

test("a PUT or a copy that does not fit is refused, and those that fit go on", async () => {
  const [one, other] = gateways;
  const Bucket = "single";
  const put = (Key, bytes) => one.s3("PutObject", { Bucket, Key, Body: Buffer.alloc(bytes) });
  const copy = () => other.s3("CopyObject", { Bucket, Key: "copy", CopySource: "single/a" });
  await expect(put("a", 9 * MiB)).rejects.toMatchObject(quotaExceeded);
  await put("a", 5 * MiB);
  await expect(put("b", 4 * MiB)).rejects.toMatchObject(quotaExceeded);
  await expect(copy()).rejects.toMatchObject(quotaExceeded);
  await put("lock", 5);
  await put("a", 3.5 * MiB);
  await copy();
  expect((await fs.uploads.list(Bucket)).uploads).toEqual([]);
});

test("a part or a completion that does not fit is refused, and the upload can be completed later", async () => {
  const [one, other] = gateways;
  const target = { Bucket: "parts", Key: "large" };
  const upload = { ...target, UploadId: (await one.s3("CreateMultipartUpload", target)).UploadId };
  const part = async (PartNumber, bytes) => {
    const { ETag } = await one.s3("UploadPart", { ...upload, PartNumber, Body: Buffer.alloc(bytes) });
    return { PartNumber, ETag };
  };
  await fs.put("parts/old", Buffer.alloc(2.5 * MiB));
  await expect(part(1, 6 * MiB)).rejects.toMatchObject(quotaExceeded);
  const Parts = [await part(1, 5 * MiB), await part(2, MiB)];
  const complete = () => other.s3("CompleteMultipartUpload", { ...upload, MultipartUpload: { Parts } });
  await expect(complete()).rejects.toMatchObject(quotaExceeded);
  await fs.delete("parts/old");
  await complete();
  expect((await fs.stat("parts/large")).file.size).toBe(6 * MiB);
});

test("three gateways that write and copy at once exceed a quota by at most 1 %", async () => {
  const Bucket = "crowd";
  await fs.put("crowd/source", Buffer.alloc(MiB / 2));
  const untilRefused = async (write) => {
    for (let index = 0; index < 1000; index += 1) await write(index);
  };
  const writers = gateways.flatMap(({ s3 }, gateway) => [
    ...[20_000, 25_000, 300_000].map(
      (bytes) => (index) => s3("PutObject", { Bucket, Key: `${gateway}-${bytes}-${index}`, Body: Buffer.alloc(bytes) }),
    ),
    (index) => s3("CopyObject", { Bucket, Key: `${gateway}-copy-${index}`, CopySource: "crowd/source" }),
  ]);
  await Promise.all(writers.map((write) => expect(untilRefused(write)).rejects.toMatchObject(quotaExceeded)));
  const heldBytes = (await Array.fromAsync<{ size: number }>(fs.list(Bucket))).reduce((sum, { size }) => sum + size, 0);
  expect(heldBytes).toBeLessThanOrEqual(1.01 * 8 * MiB);
  expect(heldBytes).toBeGreaterThan(4 * MiB);
});
