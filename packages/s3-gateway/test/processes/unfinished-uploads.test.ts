/** Tests `quorumfs uploads` with an S3 gateway, whose records of open uploads must stay hidden. */
import { PassThrough } from "node:stream";
import {
  AbortMultipartUploadCommand,
  CreateBucketCommand,
  CreateMultipartUploadCommand,
  DeleteBucketCommand,
  ListMultipartUploadsCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
const Body = Buffer.alloc(300_000, "part");
let cluster: GatewayCluster;
let s3: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster({ nodes: 3 });
  s3 = cluster.s3Client();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function quorumfs(...args: string[]): Promise<string> {
  const { code, out, err } = await runCommand(cluster, args);
  if (code !== 0) throw new Error(out + err);
  return out;
}

async function begin(Key: string) {
  const { UploadId = "" } = await s3.send(new CreateMultipartUploadCommand({ Bucket, Key }));
  await s3.send(new UploadPartCommand({ Bucket, Key, UploadId, PartNumber: 1, Body }));
  await waitUntil("the part has all its copies", async () => {
    const { uploads } = await cluster.admin.uploads.list(Bucket, { prefix: Key });
    return uploads[0]?.storedBytes === 3 * Body.length;
  });
  return { Bucket, Key, UploadId };
}

test("AbortMultipartUpload frees the parts at once", async () => {
  await s3.send(new AbortMultipartUploadCommand(await begin("by-s3")));
  expect(await cluster.admin.uploads.list(Bucket)).toEqual({ uploads: [], unreachable: [] });
});

const hasNoUploads = async () => (await cluster.admin.uploads.list(Bucket)).uploads.length === 0;

test("a part that is still arriving during the abort is refused and freed", async () => {
  const upload = await begin("late-part");
  const [first, stream] = [Buffer.alloc(5 * 2 ** 20), new PassThrough()];
  const part = { ...upload, PartNumber: 2, Body: stream, ContentLength: first.length + Body.length };
  const outcome = s3.send(new UploadPartCommand(part)).catch(({ name }) => name);
  stream.write(first);
  await waitUntil("the first chunk is stored", async () => {
    return (await cluster.admin.uploads.list(Bucket)).uploads[0].storedBytes > 3 * 4 * 2 ** 20;
  });
  await s3.send(new AbortMultipartUploadCommand(upload));
  stream.end(Body);
  expect(await outcome).toBe("NoSuchUpload");
  await waitUntil("the part is freed", hasNoUploads);
});

test("a condition that fails is answered before a large body has arrived", async () => {
  const object = { Bucket, Key: "exists" };
  await s3.send(new PutObjectCommand({ ...object, Body: "there already" }));
  const endless = { Body: new PassThrough(), ContentLength: 2 ** 30 };
  const put = s3.send(new PutObjectCommand({ ...object, ...endless, IfNoneMatch: "*" }));
  await expect(put).rejects.toMatchObject({ name: "PreconditionFailed" });
});

test("DeleteBucket removes the records of the bucket's open uploads", async () => {
  await s3.send(new CreateBucketCommand({ Bucket: "gone" }));
  await s3.send(new CreateMultipartUploadCommand({ Bucket: "gone", Key: "open" }));
  await s3.send(new DeleteBucketCommand({ Bucket: "gone" }));
  for await (const { name } of cluster.admin.list(".s3-uploads")) throw new Error(`${name} was left behind`);
});

test("`uploads list` shows native and S3 uploads, and `uploads abort` also ends one for S3 clients", async () => {
  const longKey = "long/".repeat(190);
  const [open] = [await begin("open"), await begin(longKey)];
  await s3.send(new CreateMultipartUploadCommand({ Bucket, Key: "without-parts" }));
  await cluster.admin.uploads.part("files/native", { uploadId: "ab".repeat(16), number: 1, content: Body });
  expect(JSON.parse(await quorumfs("uploads", "list", "-o", "json"))).toMatchObject([
    { name: `files/${longKey}`, isS3: true },
    { name: "files/native", isS3: false, uploadId: "ab".repeat(16) },
    { name: "files/open", isS3: true, uploadId: open?.UploadId, storedBytes: 900_000 },
    { name: "files/without-parts", isS3: true, storedBytes: 0 },
  ]);

  expect(await quorumfs("uploads", "abort", "-r", "--idle", "1h")).toBe("");
  await expect(quorumfs("uploads", "abort", "files/op")).rejects.toThrow("has no such unfinished upload");
  expect(await quorumfs("uploads", "abort", "files/open")).toMatch(/^files\/open .* freed 879 KiB\n$/);
  await quorumfs("uploads", "abort", "-r", "files");
  expect(await quorumfs("uploads", "list")).toBe("no unfinished uploads\n");
  expect((await s3.send(new ListMultipartUploadsCommand({ Bucket }))).Uploads).toBeUndefined();
  for await (const { name } of cluster.admin.list(".s3-uploads")) throw new Error(`${name} was left behind`);
});

test("no message names the internal bucket, even when the cluster has lost its quorum", async () => {
  await begin("busy");
  const said = [await quorumfs("top", "--once"), await quorumfs("events")];
  await Promise.all([1, 2].map((id) => cluster.kill(id)));
  await waitUntil("the quorum is lost", async () => !(await cluster.admin.status()).ready);
  const orFailure = (error: Error) => error.message;
  said.push(await quorumfs("status").catch(orFailure), await quorumfs("doctor", "--no-disk").catch(orFailure));
  expect(said.join()).toContain("partitions of bucket files have no quorum");
  expect(said.join()).not.toContain(".s3-uploads");
});
