/** Retried requests must not be lost, nor treat the effect of their first attempt as another client's write. */
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CopyObjectCommand,
  CreateBucketCommand,
  CreateMultipartUploadCommand,
  DeleteBucketCommand,
  GetObjectCommand,
  ListMultipartUploadsCommand,
  ListPartsCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { buildTimeoutMs, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
const uploadsBucket = ".s3-uploads";
let cluster: GatewayCluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster({ hasProcesses: isSoak });
  client = cluster.s3Client();
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

const text = async (Key: string) => {
  const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }));
  return Body?.transformToString();
};

/** A client that marks all its requests as attempts of the same call. */
const repeating = (id: string) => {
  let attempts = 0;
  return changing(cluster.s3Client(), ({ headers }) => {
    attempts += 1;
    Object.assign(headers, { "amz-sdk-invocation-id": id, "amz-sdk-request": `attempt=${attempts}; max=3` });
  });
};

describe("invocation IDs", () => {
  test.each([5, 200_000])("a client that reuses an invocation ID loses no write of %d bytes", async (size) => {
    const by = repeating("one");
    for (const letter of "ab")
      await by.send(new PutObjectCommand({ Bucket, Key: "same-id", Body: letter.repeat(size) }));
    expect(await text("same-id")).toBe("b".repeat(size));
  });

  test.each([5, 200_000])("a retry of %d bytes succeeds, and undoes no later write or delete", async (size) => {
    const by = repeating("two");
    const put = () => by.send(new PutObjectCommand({ Bucket, Key: "late", Body: "a".repeat(size) }));
    const { ETag } = await put();
    await client.send(new PutObjectCommand({ Bucket, Key: "late", Body: "theirs" }));
    expect([(await put()).ETag, await text("late")]).toEqual([ETag, "theirs"]);
    await cluster.admin.delete(`${Bucket}/late`);
    expect((await put()).ETag).toBe(ETag);
    await expect(text("late")).rejects.toMatchObject({ name: "NoSuchKey" });
  });

  test.each([
    ["put", {}],
    ["append", { WriteOffsetBytes: 1 }],
  ])("a retried %s may have other bytes, and outlasts the end of its first attempt", async (Key, more) => {
    const by = repeating("overlapping");
    const size = 6 * 2 ** 20;
    const begin = (letter: string) => {
      const [Body, broken] = [new PassThrough(), new AbortController()];
      Body.write(letter.repeat(size - 1));
      const request = new PutObjectCommand({ Bucket, Key, Body, ContentLength: size, ...more });
      const answer = by.send(request, { abortSignal: broken.signal }).then(
        () => "stored",
        ({ name }) => name,
      );
      return { Body, broken, answer };
    };
    const untilUploads = (count: number) =>
      waitUntil(`${count} uploads have a chunk`, async () => {
        return (await cluster.admin.uploads.list(Bucket, { prefix: Key })).uploads.length === count;
      });
    await client.send(new PutObjectCommand({ Bucket, Key, Body: "b" }));
    const first = begin("a");
    await untilUploads(1);
    const retry = begin("b");
    await untilUploads(2);
    first.broken.abort();
    await untilUploads(1);
    retry.Body.end("b");
    expect(await retry.answer).toBe("stored");
    expect((await text(Key)) === "b".repeat(size + (more.WriteOffsetBytes ?? 0))).toBe(true);
  });

  test("a copy that is repeated after its source has changed takes the new content", async () => {
    const size = 200_000;
    const by = repeating("three");
    const copy = () => by.send(new CopyObjectCommand({ Bucket, Key: "copy", CopySource: `${Bucket}/source` }));
    await client.send(new PutObjectCommand({ Bucket, Key: "source", Body: "a".repeat(size) }));
    await copy();
    await client.send(new PutObjectCommand({ Bucket, Key: "source", Body: "b".repeat(size) }));
    await copy();
    expect(await text("copy")).toBe("b".repeat(size));
  });
});

describe("a multipart upload", () => {
  const begin = async (Key: string) => {
    const { UploadId } = await client.send(new CreateMultipartUploadCommand({ Bucket, Key }));
    const target = { Bucket, Key, UploadId };
    const { ETag } = await client.send(new UploadPartCommand({ ...target, PartNumber: 1, Body: `part of ${Key}` }));
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
    return { target, complete: () => client.send(new CompleteMultipartUploadCommand({ ...target, MultipartUpload })) };
  };
  const gone = { name: "NoSuchUpload" };

  test("gives the same response to two concurrent completions", async () => {
    for (let round = 0; round < 5; round += 1) {
      const { complete } = await begin(`twice-${round}`);
      const [first, second] = await Promise.all([complete(), complete()]);
      expect(first.ETag).toMatch(/-1"$/);
      expect(second.ETag).toBe(first.ETag);
    }
  });

  test.each([5, 200_000])("accepts only one of two completions with other parts of %d bytes", async (size) => {
    const Key = `rivals-${size}`;
    const { UploadId } = await client.send(new CreateMultipartUploadCommand({ Bucket, Key }));
    const target = { Bucket, Key, UploadId };
    const parts = [];
    for (const PartNumber of [1, 2]) {
      const Body = String(PartNumber).repeat(size);
      parts.push({
        PartNumber,
        ETag: (await client.send(new UploadPartCommand({ ...target, PartNumber, Body }))).ETag,
      });
    }
    const complete = (part) =>
      client.send(new CompleteMultipartUploadCommand({ ...target, MultipartUpload: { Parts: [part] } })).then(
        () => "stored",
        // Until the winner has closed the upload, the loser may only find its part gone.
        ({ $metadata }) => ($metadata.httpStatusCode < 500 ? "refused" : "failed"),
      );
    const atOnce = await Promise.all(parts.map(complete));
    const expected = (await text(Key))?.[0] === "1" ? ["stored", "refused"] : ["refused", "stored"];
    expect([atOnce, await Promise.all(parts.map(complete))]).toEqual([expected, expected]);
  });

  test("can be completed again if a gateway crashed before removing the upload's record", async () => {
    const { target, complete } = await begin("half");
    let record = "";
    for await (const entry of cluster.admin.list(uploadsBucket, { prefix: "uploads/" })) {
      if (entry.path.endsWith(target.UploadId ?? "?")) record = `${uploadsBucket}/${entry.path}`;
    }
    const { content } = await cluster.admin.get(record);
    const { ETag } = await complete();
    await cluster.admin.put(record, content);
    expect((await complete()).ETag).toBe(ETag);
  });

  test("gives the same response, with no effect, if completed again after an overwrite or delete", async () => {
    const { complete } = await begin("replaced");
    const { ETag } = await complete();
    await client.send(new PutObjectCommand({ Bucket, Key: "replaced", Body: "newer" }));
    expect((await complete()).ETag).toBe(ETag);
    expect(await text("replaced")).toBe("newer");
    await cluster.admin.delete(`${Bucket}/replaced`);
    expect((await complete()).ETag).toBe(ETag);
    await expect(text("replaced")).rejects.toMatchObject({ name: "NoSuchKey" });
  });

  test("cannot be completed or aborted again after an abort", async () => {
    const { target, complete } = await begin("aborted");
    await client.send(new AbortMultipartUploadCommand(target));
    await expect(complete()).rejects.toMatchObject(gone);
    await expect(client.send(new AbortMultipartUploadCommand(target))).rejects.toMatchObject(gone);
  });

  test("becomes two uploads if it is started twice with one invocation ID", async () => {
    const by = repeating("four");
    const create = () => by.send(new CreateMultipartUploadCommand({ Bucket, Key: "begun-twice" }));
    expect((await create()).UploadId).not.toBe((await create()).UploadId);
  });

  test("is deleted with its bucket, even if a new bucket takes the same name", async () => {
    const target = { Bucket: "made-anew", Key: "x" };
    await client.send(new CreateBucketCommand(target));
    const { UploadId } = await client.send(new CreateMultipartUploadCommand(target));
    await client.send(new DeleteBucketCommand(target));
    await client.send(new CreateBucketCommand(target));
    await expect(client.send(new ListPartsCommand({ ...target, UploadId }))).rejects.toMatchObject(gone);
    expect((await client.send(new ListMultipartUploadsCommand(target))).Uploads).toBeUndefined();
  });
});
