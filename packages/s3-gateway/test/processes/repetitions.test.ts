/** Retried requests must not be lost, nor treat the effect of their first attempt as another client's write. */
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
import { buildTimeoutMs, type Cluster, startCluster } from "@quorumfs/test-support";
import { changing } from "../support/changed-requests.js";

const Bucket = "files";
const uploadsBucket = ".s3-uploads";
let cluster: Cluster<"processes">;
let client: S3Client;

beforeAll(async () => {
  cluster = await startCluster({ kind: "processes", s3: true, nodes: 1 });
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
  test("a client that reuses an invocation ID loses no writes", async () => {
    const by = repeating("one");
    await by.send(new PutObjectCommand({ Bucket, Key: "same-id", Body: "first" }));
    await by.send(new PutObjectCommand({ Bucket, Key: "same-id", Body: "second" }));
    expect(await text("same-id")).toBe("second");
  });

  test("a retry does not undo later writes by others", async () => {
    const by = repeating("two");
    const put = () => by.send(new PutObjectCommand({ Bucket, Key: "late", Body: "mine" }));
    await put();
    await client.send(new PutObjectCommand({ Bucket, Key: "late", Body: "theirs" }));
    await put();
    expect(await text("late")).toBe("theirs");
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
