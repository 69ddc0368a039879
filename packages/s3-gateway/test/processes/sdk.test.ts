/** Tests the AWS SDK on files that are also accessed natively, with keys of varying permissions. */
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import {
  CopyObjectCommand,
  DeleteObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
} from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { inFragments, mebibyte, readAll, sample, sha256, waitUntil } from "@quorumfs/test-support";
import { soakTest } from "@quorumfs/test-support/suite";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  client = cluster.s3Client();
});

afterAll(() => cluster[Symbol.asyncDispose]());

const put = (Key: string, Body: string | Uint8Array | Readable, more: object = {}, by = client) =>
  by.send(new PutObjectCommand({ Bucket, Key, Body, ...more }));
const head = (Key: string, by = client) => by.send(new HeadObjectCommand({ Bucket, Key }));
const get = async (Key: string, by = client) => {
  const { Body } = await by.send(new GetObjectCommand({ Bucket, Key }));
  return Buffer.from((await Body?.transformToByteArray()) ?? []);
};
const keys = async (Prefix: string, by = client) => {
  const { Contents = [] } = await by.send(new ListObjectsV2Command({ Bucket, Prefix }));
  return Contents.map(({ Key }) => Key);
};

const refusedWith = (httpStatusCode: number) => ({ $metadata: { httpStatusCode } });

describe("S3 and the native SDK share one namespace", () => {
  test("a native file appears as an object with its size, time, type, metadata and a non-MD5 ETag", async () => {
    const content = sample(200_000, 1);
    const attributes = { "content-type": "text/html", owner: "ann" };
    const { file } = await cluster.admin.put(`${Bucket}/by-sdk/page`, content, { attributes });
    const found = await head("by-sdk/page");
    expect(found).toMatchObject({
      ContentLength: content.length,
      ContentType: "text/html",
      Metadata: { owner: "ann" },
    });
    expect(found.LastModified?.getTime()).toBe(Math.floor(file.modifiedAt.getTime() / 1000) * 1000);
    expect(found.ETag).toMatch(/^"[0-9a-f]{32}-\d+"$/);
    expect(sha256(await get("by-sdk/page"))).toBe(file.etag);
    const { Contents } = await client.send(new ListObjectsV2Command({ Bucket, Prefix: "by-sdk/" }));
    const { ETag, LastModified } = found;
    expect(Contents).toMatchObject([{ Key: "by-sdk/page", Size: content.length, ETag, LastModified }]);
  });

  test.each([
    ["small", 5],
    ["large", 300_000],
  ])("a %s object is a file with its size, type and metadata", async (Key, size) => {
    const content = sample(size, 2);
    const { ETag } = await put(Key, content, { ContentType: "image/png", Metadata: { owner: "bob" } });
    expect(ETag).toBe(`"${createHash("md5").update(content).digest("hex")}"`);
    const found = await cluster.admin.get(`${Bucket}/${Key}`);
    expect(sha256(found.content)).toBe(sha256(content));
    expect(found.file).toMatchObject({ size, attributes: { "content-type": "image/png", owner: "bob" } });
  });

  test("an append and a deletion by the QuorumFS SDK are seen at once", async () => {
    await put("log", "one\n");
    const { ETag } = await head("log");
    await cluster.admin.append(`${Bucket}/log`, "two\n");
    expect((await get("log")).toString()).toBe("one\ntwo\n");
    expect((await head("log")).ETag).not.toBe(ETag);
    await cluster.admin.delete(`${Bucket}/log`);
    await expect(head("log")).rejects.toMatchObject({ name: "NotFound" });
  });

  test("keys that look like directories or contain .. are ordinary names", async () => {
    const names = ["odd/", "odd/../x", "odd//a", "odd/a b+c&d=é%2F", "odd/a\nb"];
    await Promise.all(names.map((name) => put(name, name)));
    expect(await keys("odd/")).toEqual([...names].sort());
    for (const name of names) {
      expect((await get(name)).toString()).toBe(name);
      expect(Buffer.from((await cluster.admin.get(`${Bucket}/${name}`)).content).toString()).toBe(name);
    }
  });
});

describe("conditions", () => {
  /**
   * Works like Terraform's `use_lockfile`: the client that creates the object holds the lock, and deletes the object to
   * release it.
   */
  const lock = (by: string) => put("state.tflock", by, { IfNoneMatch: "*", ContentType: "application/json" });

  test("only one client holds a lock at a time", async () => {
    await lock("ann");
    await expect(lock("bob")).rejects.toMatchObject({ name: "PreconditionFailed", ...refusedWith(412) });
    expect((await get("state.tflock")).toString()).toBe("ann");
    await client.send(new DeleteObjectCommand({ Bucket, Key: "state.tflock" }));
    await lock("bob");
  });

  test("only the holder of a lease can renew or release it", async () => {
    const { ETag: first } = await put("lease", "1", { IfNoneMatch: "*" });
    const { ETag: second } = await put("lease", "2", { IfMatch: first });
    await expect(put("lease", "3", { IfMatch: first })).rejects.toMatchObject(refusedWith(412));
    const release = (IfMatch: string | undefined) =>
      client.send(new DeleteObjectCommand({ Bucket, Key: "lease", IfMatch }));
    await expect(release(first)).rejects.toMatchObject(refusedWith(412));
    await release(second);
    await expect(put("lease", "4", { IfMatch: second })).rejects.toMatchObject(refusedWith(404));
  });

  test("a delete conditional on a different size or time leaves the object unchanged", async () => {
    const Key = "sized";
    await put(Key, "four");
    const remove = (conditions: object) => client.send(new DeleteObjectCommand({ Bucket, Key, ...conditions }));
    await expect(remove({ IfMatchSize: 0 })).rejects.toMatchObject(refusedWith(412));
    await expect(remove({ IfMatchSize: -1 })).rejects.toMatchObject(refusedWith(400));
    await expect(remove({ IfMatchLastModifiedTime: new Date(0) })).rejects.toMatchObject(refusedWith(412));
    const Objects = [
      { Key, Size: 5 },
      { Key, LastModifiedTime: new Date(0) },
    ];
    const { Errors = [] } = await client.send(new DeleteObjectsCommand({ Bucket, Delete: { Objects } }));
    expect(Errors.map(({ Code }) => Code)).toEqual(["PreconditionFailed", "PreconditionFailed"]);

    await remove({ IfMatchSize: 4, IfMatchLastModifiedTime: (await head(Key)).LastModified });
    await expect(head(Key)).rejects.toMatchObject(refusedWith(404));
    await remove({ IfMatchSize: 4 });
  });
});

describe("access keys", () => {
  const refused = { name: "AccessDenied", ...refusedWith(403) };

  test("a key that is limited to a prefix can read and list only there", async () => {
    await Promise.all([put("public/a", "a"), put("private/a", "secret")]);
    const reader = await cluster.s3ClientThatMay("reader", "read,list:files/public/");
    expect((await get("public/a", reader)).toString()).toBe("a");
    expect(await keys("public/", reader)).toEqual(["public/a"]);
    await expect(get("private/a", reader)).rejects.toMatchObject(refused);
    await expect(get("private/none", reader)).rejects.toMatchObject(refused);
    await expect(keys("", reader)).rejects.toMatchObject(refused);
    await expect(put("public/b", "b", {}, reader)).rejects.toMatchObject(refused);
    await expect(reader.send(new DeleteObjectCommand({ Bucket, Key: "public/a" }))).rejects.toMatchObject(refused);
    const writer = await cluster.s3ClientThatMay("writer", "read,write:files/public/");
    const copy = (CopySource: string) => writer.send(new CopyObjectCommand({ Bucket, Key: "public/b", CopySource }));
    await expect(copy("files/private/a")).rejects.toMatchObject(refused);
    await copy("files/public/a");
  });

  test("a key that is disabled stops working, and works again once it is enabled", async () => {
    const worker = await cluster.s3ClientThatMay("worker", "all:files");
    await put("of-worker", "1", {}, worker);
    await cluster.admin.keys.disable("worker");
    const isRefused = () =>
      head("of-worker", worker).then(
        () => false,
        ({ $metadata }: { $metadata?: { httpStatusCode?: number } }) => $metadata?.httpStatusCode === 403,
      );
    await waitUntil("the key is refused", isRefused);
    await cluster.admin.keys.enable("worker");
    await waitUntil("the key works again", async () => !(await isRefused()));
  });

  test("anonymous requests can read exactly what the key `anonymous` may", async () => {
    await Promise.all([put("site/index.html", "<h1>", { ContentType: "text/html" }), put("drafts/1", "not yet")]);
    const read = (key: string) => fetch(`${cluster.s3Url}/${Bucket}/${key}`);
    expect((await read("site/index.html")).status).toBe(403);
    await cluster.admin.keys.create("anonymous", { allow: ["read:files/site/"] });
    await waitUntil("the page is publicly readable", async () => (await read("site/index.html")).ok);
    const page = await read("site/index.html");
    expect([page.headers.get("content-type"), await page.text()]).toEqual(["text/html", "<h1>"]);
    expect((await read("drafts/1")).status).toBe(403);
    expect((await fetch(`${cluster.s3Url}/${Bucket}/site/x`, { method: "PUT", body: "x" })).status).toBe(403);
    expect((await fetch(`${cluster.s3Url}/${Bucket}?list-type=2`)).status).toBe(403);
  });
});

describe("transfers", () => {
  test("uploads a stream of unknown length in parts", async () => {
    const content = sample(5 * mebibyte + 5, 3);
    const Body = Readable.from(inFragments(content, 100_000));
    await new Upload({ client, params: { Bucket, Key: "stream", Body } }).done();
    expect(await head("stream")).toMatchObject({ ContentLength: content.length, ETag: expect.stringMatching(/-2"$/) });
    expect(sha256(await get("stream"))).toBe(sha256(content));
    expect(sha256((await cluster.admin.get(`${Bucket}/stream`)).content)).toBe(sha256(content));
  });

  test("presigned URLs upload and download a file without a key", async () => {
    const params = { Bucket, Key: "signed" };
    const sent = await fetch(await getSignedUrl(client, new PutObjectCommand(params)), {
      method: "PUT",
      body: "hello",
    });
    expect(sent.status).toBe(200);
    const url = await getSignedUrl(client, new GetObjectCommand(params), { expiresIn: 60 });
    expect(await (await fetch(url)).text()).toBe("hello");
    expect((await fetch(url.replace("signed", "stream"))).status).toBe(403);
  });

  test("other clients are served while eight stop reading and one stops sending", async () => {
    const content = sample(32 * mebibyte, 4);
    await put("slow", content);
    const bodies = await Promise.all(
      Array.from({ length: 8 }, async () => {
        const { Body } = await client.send(new GetObjectCommand({ Bucket, Key: "slow" }));
        return Body as Readable;
      }),
    );
    const { promise: resumed, resolve: sendRest } = Promise.withResolvers<void>();
    async function* pausingBody() {
      yield content.subarray(0, 1000);
      await resumed;
      yield content.subarray(1000, 300_000);
    }
    const sending = put("sent-slowly", Readable.from(pausingBody()), { ContentLength: 300_000 });
    for (let index = 0; index < 5; index += 1) {
      await put(`quick-${index}`, "quick");
      expect((await get(`quick-${index}`)).toString()).toBe("quick");
    }
    await expect(head("sent-slowly")).rejects.toMatchObject({ name: "NotFound" });
    sendRest();
    await sending;
    expect(sha256(await get("sent-slowly"))).toBe(sha256(content.subarray(0, 300_000)));
    const [last, ...others] = bodies;
    for (const body of others) body.destroy();
    expect(sha256(await readAll(last ?? Readable.from([])))).toBe(sha256(content));
  });
});

soakTest(
  "CopyObject copies more than 5 GiB, which AWS refuses and Nextcloud relies on",
  async () => {
    const fragment = sample(mebibyte, 5);
    const { file } = await cluster.admin.put("files/huge", Readable.from(Array(5 * 1024 + 1).fill(fragment)));
    await client.send(new CopyObjectCommand({ Bucket, Key: "huge-copy", CopySource: "files/huge" }));
    expect((await cluster.admin.stat("files/huge-copy")).file).toMatchObject({ size: file.size, etag: file.etag });
  },
  1_200_000,
);
