/** Tests how crashed processes and lost responses appear to S3 clients. */
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import {
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { mebibyte, type Program, sample, sampleFragments, sha256, waitUntil } from "@quorumfs/test-support";
import { CuttingProxy } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let client: S3Client;
/** A gateway in a process of its own, and its client. */
let gateway: Program;
let first: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster({ nodes: 3 });
  client = cluster.s3Client();
  const { url, program } = await cluster.startGateway("first");
  [gateway, first] = [program, cluster.s3Client({ endpoint: url })];
});

afterAll(() => cluster[Symbol.asyncDispose]());

const put = (Key: string, Body: string, more: object = {}, by = client) =>
  by.send(new PutObjectCommand({ Bucket, Key, Body, ...more }));
const get = async (Key: string, by = client) => {
  const { Body } = await by.send(new GetObjectCommand({ Bucket, Key }));
  return Buffer.from((await Body?.transformToByteArray()) ?? []);
};

describe("a crash", () => {
  test("of a DataNode during a large upload does not stop or damage the upload", async () => {
    const size = (isSoak ? 256 : 20) * mebibyte;
    const hash = createHash("sha256");
    let sent = 0;
    let killed: Promise<void> | undefined;
    function* content() {
      for (const fragment of sampleFragments(size, 1)) {
        hash.update(fragment);
        sent += fragment.length;
        if (sent >= 0.7 * size) killed ??= cluster.kill(2);
        yield fragment;
      }
    }
    const params = { Bucket, Key: "large", Body: Readable.from(content()) };
    const upload = new Upload({ client: first, params, partSize: 5 * mebibyte, queueSize: 2 });
    await upload.done();
    await killed;
    expect(cluster.nodes[1].running).toBe(false);
    const { Body, ContentLength } = await first.send(new GetObjectCommand({ Bucket, Key: "large" }));
    expect(ContentLength).toBe(size);
    const found = createHash("sha256");
    for await (const fragment of Body as Readable) found.update(fragment as Buffer);
    expect(found.digest("hex")).toBe(hash.digest("hex"));
    await client.send(new DeleteObjectCommand({ Bucket, Key: "large" }));
    await cluster.restart(2);
  });

  test("of a gateway during an upload lets another gateway finish it", async () => {
    const target = { Bucket, Key: "taken-over" };
    const { UploadId } = await first.send(new CreateMultipartUploadCommand({ ...target, ContentType: "text/x-tale" }));
    const contents = [sample(5 * mebibyte, 1), sample(1000, 2)];
    const send = async (PartNumber: number, by: S3Client) => {
      const part = { ...target, UploadId, PartNumber, Body: contents[PartNumber - 1] ?? "" };
      return { PartNumber, ETag: (await by.send(new UploadPartCommand(part))).ETag };
    };
    const firstPart = await send(1, first);
    await gateway.stop("SIGKILL");
    const Parts = [firstPart, await send(2, client)];
    const complete = () =>
      client.send(new CompleteMultipartUploadCommand({ ...target, UploadId, MultipartUpload: { Parts } }));
    const { ETag } = await complete();
    expect((await complete()).ETag).toBe(ETag);
    expect(await client.send(new HeadObjectCommand(target))).toMatchObject({ ContentType: "text/x-tale", ETag });
    expect(sha256(await get("taken-over"))).toBe(sha256(Buffer.concat(contents)));
  });
});

describe("two gateways, one of them with two threads", () => {
  const args = ["--s3-threads", "2"];
  let second: S3Client;
  let parent: Program;
  beforeAll(async () => {
    const { url, program } = await cluster.startGateway("second", ...args);
    [parent, second] = [program, cluster.s3Client({ endpoint: url })];
  });

  test("exactly one of 64 racing `If-None-Match: *` writes wins", async () => {
    for (const Key of isSoak ? ["race-1", "race-2", "race-3"] : ["race-1"]) {
      const racers = Array.from({ length: 64 }, (_, index) =>
        put(Key, String(index), { IfNoneMatch: "*" }, index % 2 === 0 ? client : second).then(
          () => index,
          ({ name }: Error) => name,
        ),
      );
      const outcomes = await Promise.all(racers);
      const winners = outcomes.filter((outcome) => typeof outcome === "number");
      expect(winners).toHaveLength(1);
      expect(outcomes.filter((outcome) => outcome === "PreconditionFailed")).toHaveLength(63);
      expect((await get(Key, second)).toString()).toBe(String(winners[0]));
    }
  });

  test("no concurrent `If-Match` increment is lost", async () => {
    const incrementsEach = isSoak ? 16 : 4;
    await put("counter", "0");
    const increment = async (by: S3Client): Promise<void> => {
      for (;;) {
        const { Body, ETag } = await by.send(new GetObjectCommand({ Bucket, Key: "counter" }));
        const next = String(Number(await Body?.transformToString()) + 1);
        const status = await put("counter", next, { IfMatch: ETag }, by).then(
          () => 200,
          ({ $metadata }: { $metadata?: { httpStatusCode?: number } }) => $metadata?.httpStatusCode,
        );
        if (status === 200) return;
        expect([409, 412]).toContain(status);
      }
    };
    const work = async (by: S3Client) => {
      for (let count = 0; count < incrementsEach; count += 1) await increment(by);
    };
    await Promise.all([work(client), work(second), work(client), work(second)]);
    expect((await get("counter", second)).toString()).toBe(String(4 * incrementsEach));
  });

  test("a write through one gateway is immediately visible through the other", async () => {
    for (let round = 0; round < (isSoak ? 50 : 10); round += 1) {
      await put("in-turn", String(round), {}, round % 2 === 0 ? client : second);
      expect((await get("in-turn", round % 2 === 0 ? second : client)).toString()).toBe(String(round));
    }
  });

  test("without a SuperNode, they keep serving, and one that has run before can start", async () => {
    await parent.stop();
    expect(await parent.ended).toMatchObject({ code: 0 });
    await cluster.kill("supernode");
    await put("served", "without");
    const { url } = await cluster.startGateway("second", ...(isSoak ? args : []));
    const restarted = cluster.s3Client({ endpoint: url });
    expect((await get("served", restarted)).toString()).toBe("without");
    await put("served", "again", {}, restarted);
    expect((await get("served")).toString()).toBe("again");
    await cluster.restart("supernode");
  });
});

describe("a lost response", () => {
  let proxy: CuttingProxy;
  let remote: S3Client;
  beforeAll(async () => {
    proxy = await CuttingProxy.start(cluster.s3Url);
    remote = cluster.s3Client({ endpoint: proxy.url });
  });
  afterAll(() => proxy[Symbol.asyncDispose]());

  /** Drops the response, so that the SDK retries a call that has already taken effect. */
  async function withLostResponse<T>(call: () => Promise<T>): Promise<T> {
    const before = proxy.lost;
    proxy.loseAnswers(1);
    const result = await call();
    expect(proxy.lost).toBe(before + 1);
    return result;
  }

  test("to a create-only write does not fail the retry", async () => {
    await withLostResponse(() => put("created", "mine", { IfNoneMatch: "*" }, remote));
    await expect(put("created", "other", { IfNoneMatch: "*" }, remote)).rejects.toMatchObject({
      name: "PreconditionFailed",
    });
    expect((await get("created")).toString()).toBe("mine");
  });

  test("to a conditional write or delete does not fail the retry", async () => {
    const { ETag: first } = await put("versions", "1");
    const { ETag: second } = await withLostResponse(() => put("versions", "2", { IfMatch: first }, remote));
    expect((await get("versions")).toString()).toBe("2");
    await withLostResponse(() => remote.send(new DeleteObjectCommand({ Bucket, Key: "versions", IfMatch: second })));
    await expect(get("versions")).rejects.toMatchObject({ name: "NoSuchKey" });
  });

  test("to the create-only completion of an upload does not fail the retry", async () => {
    const target = { Bucket, Key: "completed" };
    const { UploadId } = await remote.send(new CreateMultipartUploadCommand(target));
    const part = { ...target, UploadId, PartNumber: 1, Body: "a part" };
    const { ETag } = await withLostResponse(() => remote.send(new UploadPartCommand(part)));
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
    const complete = { ...target, UploadId, MultipartUpload, IfNoneMatch: "*" };
    await withLostResponse(() => remote.send(new CompleteMultipartUploadCommand(complete)));
    expect((await get("completed")).toString()).toBe("a part");
  });
});

test("the cluster is healthy only while it has a quorum, but the gateway stays healthy", async () => {
  const status = async (path: string) => (await fetch(`${cluster.s3Url}/minio/health/${path}`)).status;
  expect(await Promise.all(["live", "ready", "cluster", "cluster/read"].map(status))).toEqual([200, 200, 200, 200]);
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  await waitUntil("the cluster is unhealthy", async () => (await status("cluster")) === 503);
  expect(await status("live")).toBe(200);
  // The SuperNode has only just restarted, so it may be unable to vouch for one of them alone.
  await Promise.all([cluster.restart(1), cluster.restart(2)]);
  await waitUntil("the cluster is healthy again", async () => (await status("cluster")) === 200);
});
