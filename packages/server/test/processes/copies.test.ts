/** Copies on one `quorumfs-server`, by each way in: they share their source's bytes, and `df` knows it. */
import { createHash, randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { buildTimeoutMs, startCluster } from "@quorumfs/test-support";
import { s3At, send } from "@quorumfs/test-support/s3";

jest.setTimeout(buildTimeoutMs);

const key = { accessKey: "app", secretKey: "change-this-secret" };
const environment: Record<string, string> = {
  QUORUMFS_ACCESS_KEY: key.accessKey,
  QUORUMFS_SECRET_KEY: key.secretKey,
  QUORUMFS_BUCKETS: "box",
  QUORUMFS_TRUSTED_PROXY: "127.0.0.1",
  QUORUMFS_KMS_SECRET_KEY: `main:${randomBytes(32).toString("base64")}`,
};
const Bucket = "box";
const mib = 2 ** 20;
const content = randomBytes(13 * mib);
const md5Of = (bytes: Uint8Array) => createHash("md5").update(bytes).digest("hex");
const customerKey = (letter: string) => ({ Algorithm: "AES256", Key: letter.repeat(32) });
const withPrefix = (prefix: string, fields: object) =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [prefix + name, value]));
/** With the options that read each. */
const stored = new Map<string, object>();
let cluster, fs, s3;

/** What the chunks take on the disk. */
function diskMib(): number {
  const directory = join(cluster.directory, "data/datanode/chunks");
  const files = readdirSync(directory, { recursive: true }).map((name) => statSync(join(directory, name)));
  return [...new Map(files.map(({ ino, size }) => [ino, size])).values()].reduce((sum, size) => sum + size) / mib;
}

async function newMib(action: () => Promise<unknown>): Promise<number> {
  const before = diskMib();
  await action();
  return Math.round(diskMib() - before);
}

async function expectWhole(Key: string, options = {}): Promise<void> {
  const { Body } = await send(s3, "GetObject", { Bucket, Key, ...options });
  expect([Key, md5Of(await Body.transformToByteArray())]).toEqual([Key, md5Of(content)]);
  stored.set(Key, options);
}

beforeAll(async () => {
  cluster = await startCluster({ kind: "machine", environment });
  fs = await cluster.client(undefined, { timeoutMs: 60_000 });
  s3 = s3At(cluster.s3Url, key);
  // Customers' keys need HTTPS.
  const asBehindProxy = (next) => (args) => {
    args.request.headers["x-forwarded-proto"] = "https";
    return next(args);
  };
  s3.middlewareStack.add(asBehindProxy, { step: "build" });
  await send(s3, "PutObject", { Bucket, Key: "source", Body: content });
});

afterAll(async () => {
  s3?.destroy();
  await cluster?.close();
});

test("a move by the SDK takes no new space, and outlives its source", async () => {
  await fs.put("box/old", content);
  expect(await newMib(() => fs.copy("box/old", "box/new"))).toBe(0);
  await fs.delete("box/old");
  await expectWhole("new");
});

const [sseS3, sseKms] = [{ ServerSideEncryption: "AES256" }, { ServerSideEncryption: "aws:kms", SSEKMSKeyId: "main" }];
const [keyA, keyB] = ["a", "b"].map((letter) => withPrefix("SSECustomer", customerKey(letter)));

test.each([
  ["plain", {}, {}, 0],
  ["SSE-S3", sseS3, sseS3, 0],
  ["from a customer's key to another", keyA, keyB, 0],
  ["from a customer's key to a named one", keyA, sseKms, 0],
  ["encrypting", {}, sseKms, 13],
  ["decrypting", sseKms, {}, 13],
])("CopyObject, %s, takes new space only if the stored bytes change", async (name, from, to, expectedMib) => {
  await send(s3, "PutObject", { Bucket, Key: `${name}.source`, Body: content, ...from });
  const sourceKey = from === keyA ? withPrefix("CopySource", keyA) : {};
  const request = { Bucket, Key: name, CopySource: encodeURI(`box/${name}.source`), ...sourceKey, ...to };
  let answer;
  expect(await newMib(async () => (answer = await send(s3, "CopyObject", request)))).toBe(expectedMib);
  const readOptions = to === keyB ? keyB : {};
  await expectWhole(name, readOptions);
  const head = await send(s3, "HeadObject", { Bucket, Key: name, ...readOptions });
  expect([answer.CopyObjectResult.ETag, answer.ServerSideEncryption]).toEqual([head.ETag, to.ServerSideEncryption]);
  expect(head.ServerSideEncryption).toBe(to.ServerSideEncryption);
  if (to === keyB) await expect(send(s3, "GetObject", { Bucket, Key: name, ...keyA })).rejects.toThrow();
});

test.each([
  ["at the chunks' borders", 8 * mib, 0],
  ["elsewhere", 5 * mib + 1, 9],
])("UploadPartCopy, cut %s, shares the whole chunks and has the parts' MD5s", async (Key, cut, expectedMib) => {
  const { UploadId } = await send(s3, "CreateMultipartUpload", { Bucket, Key });
  const Parts = [];
  const copyParts = async () => {
    for (const [start, end] of [
      [0, cut],
      [cut, content.length],
    ]) {
      const part = { PartNumber: Parts.length + 1, CopySourceRange: `bytes=${start}-${end - 1}` };
      const request = { Bucket, Key, UploadId, CopySource: "box/source", ...part };
      const { ETag } = (await send(s3, "UploadPartCopy", request)).CopyPartResult;
      expect(ETag).toBe(`"${md5Of(content.subarray(start, end))}"`);
      Parts.push({ PartNumber: part.PartNumber, ETag });
    }
  };
  expect(await newMib(copyParts)).toBe(expectedMib);
  await send(s3, "CompleteMultipartUpload", { Bucket, Key, UploadId, MultipartUpload: { Parts } });
  await expectWhole(Key);
});

async function reportedMib(): Promise<number> {
  const { buckets, volumes } = await fs.checkup.space();
  return (buckets.find(({ name }) => name === Bucket).usedBytes - volumes[0].copiesBytes) / mib;
}

test("the space that is reported is that on the disk, and that reserved for copies", async () => {
  expect(Math.abs((await reportedMib()) - diskMib())).toBeLessThan(1);
});

test("--no-link-copies shares no more, and leaves the earlier copies as they are", async () => {
  const before = diskMib();
  environment.QUORUMFS_LINK_COPIES = "false";
  await cluster.restart();
  expect(diskMib() - before).toBeLessThan(1);
  expect(await newMib(() => fs.copy("box/source", "box/separate"))).toBe(13);
  expect(Math.abs((await reportedMib()) - diskMib())).toBeLessThan(1);
  for (const [Key, options] of stored) await expectWhole(Key, options);
});
