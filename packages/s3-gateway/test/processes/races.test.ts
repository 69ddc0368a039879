/** Concurrent requests for one object must not lose or mix changes, whatever their order. */
import { createHash } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import {
  CompleteMultipartUploadCommand,
  CopyObjectCommand,
  CreateMultipartUploadCommand,
  GetObjectCommand,
  GetObjectTaggingCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster({ hasProcesses: isSoak, nodes: 3 });
  client = cluster.s3Client();
});

afterAll(() => cluster[Symbol.asyncDispose]());

const md5 = (content: string) => createHash("md5").update(content).digest("hex");

const get = async (Key: string) => {
  const { Body, ETag, Metadata } = await client.send(new GetObjectCommand({ Bucket, Key }));
  return { content: (await Body?.transformToString()) ?? "", ETag, Metadata };
};

test("racing writes and tag changes keep the ETag correct, and never bring old content back", async () => {
  const Key = "tagged";
  await client.send(new PutObjectCommand({ Bucket, Key, Body: "0" }));
  let isOver = false;
  const tagging = (async () => {
    for (let count = 0; !isOver; count += 1) {
      const Tagging = { TagSet: [{ Key: "count", Value: String(count) }] };
      await client.send(new PutObjectTaggingCommand({ Bucket, Key, Tagging }));
    }
  })();
  for (let round = 1; round <= (isSoak ? 100 : 15); round += 1) {
    await client.send(new PutObjectCommand({ Bucket, Key, Body: String(round) }));
    const { content, ETag } = await get(Key);
    expect(content).toBe(String(round));
    expect(ETag).toBe(`"${md5(content)}"`);
  }
  isOver = true;
  await tagging;
  await client.send(new GetObjectTaggingCommand({ Bucket, Key }));
});

test("concurrent self-copies all succeed, and the object ends up with the metadata of just one", async () => {
  const Key = "itself";
  await client.send(new PutObjectCommand({ Bucket, Key, Body: "content" }));
  const copy = (value: string) =>
    client.send(
      new CopyObjectCommand({
        ...{ Bucket, Key, CopySource: `${Bucket}/${Key}`, MetadataDirective: "REPLACE" },
        Metadata: { first: value, second: value },
      }),
    );
  await Promise.all(["a", "b", "c", "d"].map(copy));
  const { content, Metadata } = await get(Key);
  expect(content).toBe("content");
  expect(Metadata?.["first"]).toMatch(/^[a-d]$/);
  expect(Metadata?.["second"]).toBe(Metadata?.["first"]);
  const refused = new CopyObjectCommand({
    ...{ Bucket, Key, CopySource: `${Bucket}/${Key}`, MetadataDirective: "REPLACE", IfMatch: '"other"' },
  });
  await expect(client.send(refused)).rejects.toMatchObject({ name: "PreconditionFailed" });
});

test("a part resent during completion yields an object with the named part, or no object", async () => {
  for (let round = 0; round < 5; round += 1) {
    const target = { Bucket, Key: `replaced-part-${round}` };
    const { UploadId } = await client.send(new CreateMultipartUploadCommand(target));
    const send = (Body: string) => client.send(new UploadPartCommand({ ...target, UploadId, PartNumber: 1, Body }));
    const { ETag } = await send("named");
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
    const completed = client.send(new CompleteMultipartUploadCommand({ ...target, UploadId, MultipartUpload }));
    const [outcome] = await Promise.allSettled([completed, send("other")]);
    if (outcome.status === "fulfilled") expect((await get(target.Key)).content).toBe("named");
    else expect(outcome.reason).toMatchObject({ name: "InvalidPart" });
  }
});
