/** Tests appending through PutObject with `WriteOffsetBytes`. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { HeadObjectCommand, PutObjectCommand, type PutObjectCommandInput, type S3Client } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { mebibyte, sample, sha256 } from "@quorumfs/test-support";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let client: S3Client;
/** A client of a second gateway. */
let other: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  client = cluster.s3Client();
  other = cluster.s3Client({ endpoint: (await cluster.startGateway("other")).url });
});

afterAll(() => cluster[Symbol.asyncDispose]());

const put = (Key: string, Body: string | Uint8Array, more: Partial<PutObjectCommandInput> = {}, by = client) =>
  by.send(new PutObjectCommand({ Bucket, Key, Body, ...more }));
const head = (Key: string) => client.send(new HeadObjectCommand({ Bucket, Key }));
const stored = async (key: string) => Buffer.from((await cluster.admin.get(`${Bucket}/${key}`)).content);

test("an append adds to the end, keeps metadata and tags, and gives the object a new ETag", async () => {
  const settings = { Metadata: { owner: "ann" }, Tagging: "a=b" };
  const first = await put("log", "0123456789", { ...settings, ContentType: "text/plain" });
  const { ETag, Size } = await put("log", "abc", { WriteOffsetBytes: 10 });
  expect([String(await stored("log")), Size]).toEqual(["0123456789abc", 13]);
  expect(ETag).not.toBe(first.ETag);
  expect(await head("log")).toMatchObject({ ETag, ContentType: "text/plain", Metadata: { owner: "ann" }, TagCount: 1 });
  await put("log", "d", { ...settings, WriteOffsetBytes: 13, IfMatch: ETag });
  expect(String(await stored("log"))).toBe("0123456789abcd");
});

test("offset 0 creates an object, which then accepts appends of any size", async () => {
  const fragments = [0, 5, 200_000, 0, 7, 5 * mebibyte, 300_000].map((size, seed) => sample(size, seed));
  let size = 0;
  for (const fragment of fragments) {
    const { Size } = await put("grown", fragment, { WriteOffsetBytes: size });
    expect(Size).toBe((size += fragment.length));
  }
  expect(sha256(await stored("grown"))).toBe(sha256(Buffer.concat(fragments)));
  await put("large", sample(200_000, 1), { WriteOffsetBytes: 0 });
  expect(sha256(await stored("large"))).toBe(sha256(sample(200_000, 1)));
  await expect(put("absent", "a", { WriteOffsetBytes: 1 })).rejects.toMatchObject({ name: "NoSuchKey" });
});

test.each<[string, number, Partial<PutObjectCommandInput>]>([
  ["InvalidWriteOffset", 3, { WriteOffsetBytes: 0 }],
  ["InvalidWriteOffset", 3, { WriteOffsetBytes: 9 }],
  ["InvalidWriteOffset", 5 * mebibyte, { WriteOffsetBytes: 11 }],
  ["InvalidArgument", 3, { WriteOffsetBytes: -1 }],
  ["PreconditionFailed", 3, { IfMatch: '"other"' }],
  ["PreconditionFailed", 3, { IfNoneMatch: "*" }],
  ["InvalidRequest", 3, { Metadata: { owner: "bob" } }],
  ["BadDigest", 3, { ChecksumCRC32: "AAAAAQ==" }],
  ["BadDigest", 200_000, { ChecksumCRC32: "AAAAAQ==" }],
  ["BadDigest", 5 * mebibyte, { ChecksumCRC32: "AAAAAQ==" }],
])("returns %s for %d bytes with %j and leaves the object unchanged", async (name, size, more) => {
  await put("kept", "0123456789");
  await expect(put("kept", sample(size, 1), { WriteOffsetBytes: 10, ...more })).rejects.toMatchObject({ name });
  expect(String(await stored("kept"))).toBe("0123456789");
});

test.each([3, 200_000])(
  "exactly one of several racing appends of %d bytes through two gateways succeeds",
  async (size) => {
    await put("raced", "start");
    const bodies = [..."abcdef"].map((letter) => letter.repeat(size));
    const outcomes = await Promise.all(
      bodies.map((body, index) =>
        put("raced", body, { WriteOffsetBytes: 5 }, index % 2 === 0 ? client : other).then(
          () => "won",
          (error: Error) => error.name,
        ),
      ),
    );
    expect([...outcomes].sort()).toEqual([...bodies.slice(1).map(() => "InvalidWriteOffset"), "won"]);
    expect(String(await stored("raced"))).toBe(`start${bodies[outcomes.indexOf("won")]}`);
  },
);

test.each([3, 200_000])("a repeated append of %d bytes reports the success of its first attempt", async (size) => {
  let attempts = 0;
  const repeating = changing(cluster.s3Client(), ({ headers }) => {
    attempts += 1;
    Object.assign(headers, { "amz-sdk-invocation-id": `of-${size}`, "amz-sdk-request": `attempt=${attempts}; max=3` });
  });
  const body = "a".repeat(size);
  const append = () => put("repeated", body, { WriteOffsetBytes: 5 }, repeating);
  await put("repeated", "start");
  const { ETag, Size } = await append();
  expect(await append()).toMatchObject({ ETag, Size });
  await put("repeated", "end", { WriteOffsetBytes: Size });
  await append();
  expect(String(await stored("repeated"))).toBe(`start${body}end`);
});

test("an append works through a presigned URL", async () => {
  await put("presigned", "one");
  const url = await getSignedUrl(client, new PutObjectCommand({ Bucket, Key: "presigned", WriteOffsetBytes: 3 }));
  const status = async () => (await fetch(url, { method: "PUT", body: "two" })).status;
  expect([await status(), await status(), String(await stored("presigned"))]).toEqual([200, 400, "onetwo"]);
});

test("the SDK's append with ifVersion succeeds only on that version", async () => {
  const name = `${Bucket}/by-sdk`;
  const { file } = await cluster.admin.put(name, "a");
  await cluster.admin.append(name, "b", { ifVersion: file.version });
  const late = cluster.admin.append(name, "c", { ifVersion: file.version });
  await expect(late).rejects.toMatchObject({
    code: "precondition_failed",
    details: { currentVersion: file.version + 1 },
  });
  const unsafe = cluster.admin.append(name, "d", { requestId: "1".repeat(32) });
  await expect(unsafe).rejects.toMatchObject({ code: "invalid_argument" });
  expect(String(await stored("by-sdk"))).toBe("ab");
});
