/** Checks a key's permissions on every path to the data, and that a refusal does not reveal what exists. */
import { createHmac } from "node:crypto";
import { request } from "node:http";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import {
  CopyObjectCommand,
  CreateMultipartUploadCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  HeadBucketCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  ListPartsCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCopyCommand,
} from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import type { KeyPair } from "@quorumfs/core";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let owner: S3Client;
/** A client with all rights under `mine/`, and none elsewhere. */
let guest: S3Client;
let guestKey: Promise<KeyPair>;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  owner = cluster.s3Client();
  guestKey = cluster.admin.keys.create("guest", { allow: [`read,write,delete,list:${Bucket}/mine/`] });
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = await guestKey;
  await cluster.admin.keys.confirm();
  guest = cluster.s3Client({ credentials: { accessKeyId, secretAccessKey } });
  await cluster.admin.buckets.create("secrets");
  await owner.send(new PutObjectCommand({ Bucket, Key: "theirs/a", Body: "secret" }));
  await owner.send(new PutObjectCommand({ Bucket, Key: "mine/a", Body: "mine" }));
});

afterAll(() => cluster[Symbol.asyncDispose]());

const denied = { name: "AccessDenied", $metadata: { httpStatusCode: 403 } };
/** Existing and missing sources must be refused in the same way. */
const sources = [`${Bucket}/theirs/a`, `${Bucket}/theirs/none`, "secrets/a", "no-such-bucket/a", ".s3-uploads/parts/a"];

describe("a key that is limited to a prefix", () => {
  test.each(sources)("cannot copy from %s", async (CopySource) => {
    const target = { Bucket, Key: "mine/copy" };
    await expect(guest.send(new CopyObjectCommand({ ...target, CopySource }))).rejects.toMatchObject(denied);
    const { UploadId } = await guest.send(new CreateMultipartUploadCommand(target));
    const part = new UploadPartCopyCommand({ ...target, UploadId, PartNumber: 1, CopySource });
    await expect(guest.send(part)).rejects.toMatchObject(denied);
  });

  test("deletes only the keys under its prefix in a batch delete", async () => {
    const Delete = { Objects: [{ Key: "theirs/a" }, { Key: "theirs/none" }, { Key: "mine/none" }] };
    const { Deleted, Errors } = await guest.send(new DeleteObjectsCommand({ Bucket, Delete }));
    expect(Deleted?.map(({ Key }) => Key)).toEqual(["mine/none"]);
    expect(Errors?.map(({ Key, Code }) => `${Key} ${Code}`)).toEqual([
      "theirs/a AccessDenied",
      "theirs/none AccessDenied",
    ]);
    await owner.send(new HeadObjectCommand({ Bucket, Key: "theirs/a" }));
  });

  test.each(["secrets", "no-such-bucket"])("cannot tell whether the bucket %s exists", async (name) => {
    const Delete = { Objects: [{ Key: "a" }] };
    await expect(guest.send(new DeleteObjectsCommand({ Bucket: name, Delete }))).rejects.toMatchObject(denied);
    await expect(guest.send(new HeadBucketCommand({ Bucket: name }))).rejects.toMatchObject({
      $metadata: { httpStatusCode: 403 },
    });
  });

  test("lists only the objects and uploads under its prefix", async () => {
    await owner.send(new CreateMultipartUploadCommand({ Bucket, Key: "theirs/upload" }));
    for (const Prefix of [undefined, "", "m", "theirs/"]) {
      await expect(guest.send(new ListObjectsV2Command({ Bucket, Prefix }))).rejects.toMatchObject(denied);
      await expect(guest.send(new ListMultipartUploadsCommand({ Bucket, Prefix }))).rejects.toMatchObject(denied);
    }
    expect((await guest.send(new ListObjectsV2Command({ Bucket, Prefix: "mine/" }))).KeyCount).toBe(1);
  });

  test("cannot access another object's upload by its ID", async () => {
    const { UploadId } = await owner.send(new CreateMultipartUploadCommand({ Bucket, Key: "theirs/upload" }));
    await expect(guest.send(new ListPartsCommand({ Bucket, Key: "mine/a", UploadId }))).rejects.toMatchObject({
      name: "NoSuchUpload",
    });
    await expect(guest.send(new ListPartsCommand({ Bucket, Key: "theirs/upload", UploadId }))).rejects.toMatchObject(
      denied,
    );
  });
});

describe("a browser form upload", () => {
  /** The guest signs for any key and bucket; the gateway must enforce its permissions. */
  const send = async (bucket: string, key: string, isSigned = true) => {
    const { accessKey, secretKey } = await guestKey;
    const day = new Date().toISOString().slice(0, 10).replaceAll("-", "");
    const scope = `${day}/us-east-1/s3/aws4_request`;
    const fields = {
      "x-amz-algorithm": "AWS4-HMAC-SHA256",
      "x-amz-credential": `${accessKey}/${scope}`,
      "x-amz-date": `${day}T000000Z`,
    };
    const conditions = [
      { bucket },
      ["starts-with", "$key", ""],
      ...Object.entries(fields).map(([name, value]) => ({ [name]: value })),
    ];
    const policy = Buffer.from(JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions })).toString("base64");
    const hmac = (secret: string | Buffer, text: string) => createHmac("sha256", secret).update(text).digest();
    const signingKey = scope.split("/").reduce<string | Buffer>(hmac, `AWS4${secretKey}`);
    const form = new FormData();
    const signature = { policy, "x-amz-signature": hmac(signingKey, policy).toString("hex") };
    const signed = isSigned ? { ...fields, ...signature } : {};
    for (const [name, value] of Object.entries({ key, ...signed })) form.append(name, value);
    form.append("file", new Blob(["from a form"]), "a.txt");
    const { status } = await fetch(`${cluster.s3Url}/${bucket}`, { method: "POST", body: form });
    return status;
  };

  test("stores only what its signer may write", async () => {
    expect(await send(Bucket, "mine/${filename}")).toBe(204);
    const { Body } = await owner.send(new GetObjectCommand({ Bucket, Key: "mine/a.txt" }));
    expect(await Body?.transformToString()).toBe("from a form");
    expect(await send(Bucket, "theirs/a")).toBe(403);
    expect(await send(Bucket, "mine/b", false)).toBe(403);
    expect(await send("secrets", "mine/a")).toBe(403);
    expect(await send("no-such-bucket", "mine/a")).toBe(403);
  });
});

test("a presigned SigV2 URL for an upload cannot set the object's retention", async () => {
  const { accessKey, secretKey } = await guestKey;
  const Expires = String(Date.UTC(2100, 0) / 1000);
  const path = `/${Bucket}/mine/linked`;
  const Signature = createHmac("sha1", secretKey).update(`PUT\n\n\n${Expires}\n${path}`).digest("base64");
  const query = new URLSearchParams({ AWSAccessKeyId: accessKey, Expires, Signature }).toString();
  const url = `${cluster.s3Url}${path}?${query}`;
  expect((await fetch(url, { method: "PUT" })).status).toBe(200);
  expect((await fetch(`${url}&retention`, { method: "PUT" })).status).toBe(403);
});

describe("the gateways' internal bucket", () => {
  test("is inaccessible, whatever the key's permissions", async () => {
    const inside = await cluster.s3ClientThatMay("inside", "all:*", "read,write,delete,list:.s3-uploads");
    const Internal = ".s3-uploads";
    const none = { name: "NoSuchBucket" };
    await expect(inside.send(new ListObjectsV2Command({ Bucket: Internal }))).rejects.toMatchObject(none);
    await expect(inside.send(new GetObjectCommand({ Bucket: Internal, Key: "a" }))).rejects.toMatchObject(none);
    await expect(
      inside.send(new CopyObjectCommand({ Bucket, Key: "copy", CopySource: `${Internal}/a` })),
    ).rejects.toMatchObject(none);
  });

  test("is inaccessible through a virtual host name too", async () => {
    expect(await answerTo({ path: "/?list-type=2", host: ".s3-uploads.localhost" })).toMatch(/^403 .*AccessDenied/s);
  });
});

describe("unknown subresources", () => {
  test.each([
    ["DELETE", `/${Bucket}`],
    ["PUT", `/${Bucket}/mine/a`],
    ["DELETE", `/${Bucket}/mine/a`],
  ])("%s %s?futureSetting does not affect the bucket or object", async (method, path) => {
    const later = changing(cluster.s3Client(), (sent) =>
      Object.assign(sent, { method, path, query: { futureSetting: "" } }),
    );
    const sent = later.send(new PutObjectCommand({ Bucket, Key: "mine/a", Body: "<Setting/>" }));
    await expect(sent).rejects.toMatchObject({ name: "NotImplemented" });
    const { Body } = await owner.send(new GetObjectCommand({ Bucket, Key: "mine/a" }));
    expect(await Body?.transformToString()).toBe("mine");
  });
});

describe("hostile requests", () => {
  test("metadata named after JavaScript built-ins is treated as ordinary metadata", async () => {
    const Metadata = Object.fromEntries([
      ["__proto__", "a"],
      ["constructor", "b"],
    ]);
    await owner.send(new PutObjectCommand({ Bucket, Key: "odd", Body: "x", Metadata }));
    const { file } = await cluster.admin.stat(`${Bucket}/odd`);
    expect(Object.entries(file.attributes)).toEqual(expect.arrayContaining(Object.entries(Metadata)));
    const answer = await fetch(await getSignedUrl(owner, new GetObjectCommand({ Bucket, Key: "odd" })));
    expect(answer.headers.get("x-amz-meta-__proto__")).toBe("a");
  });

  test("attributes that would inject a header are omitted or encoded", async () => {
    const attributes = { "content-type": "text/plain\r\nSet-Cookie: a=b", note: "x\ny", fine: "ü" };
    await cluster.admin.put(`${Bucket}/split`, "x", { attributes });
    const answer = await fetch(await getSignedUrl(owner, new GetObjectCommand({ Bucket, Key: "split" })));
    expect(answer.status).toBe(200);
    expect(answer.headers.get("set-cookie")).toBeNull();
    expect(answer.headers.get("x-amz-missing-meta")).toBe("1");
    expect(answer.headers.get("x-amz-meta-note")).toBe("=?UTF-8?B?eAp5?=");
  });

  test("the endless body of a refused request is cut off", async () => {
    const { hostname, port } = new URL(cluster.s3Url);
    const socket = connect({ host: hostname, port: Number(port) });
    const fragment = Buffer.alloc(256 * 1024);
    let sent = 0;
    socket.on("error", () => undefined).resume();
    const closed = new Promise((resolve) => socket.once("close", resolve));
    socket.write(`PUT /${Bucket}/x HTTP/1.1\r\nHost: a\r\nContent-Length: 100000000000\r\n\r\n`);
    const send = (): void => {
      while (!socket.destroyed && sent < 256 * 1024 * 1024) {
        sent += fragment.length;
        if (!socket.write(fragment)) return void socket.once("drain", send);
      }
      socket.destroy();
    };
    send();
    await closed;
    expect(sent).toBeLessThan(64 * 1024 * 1024);
  });
});

/** Sends an anonymous request, and returns the status and body. */
function answerTo({ path, host }: { readonly path: string; readonly host: string }): Promise<string> {
  const { hostname, port } = new URL(cluster.s3Url);
  return new Promise((resolve, reject) => {
    request({ host: hostname, port, path, headers: { Host: host } }, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (fragment: string) => (body += fragment));
      response.on("end", () => resolve(`${response.statusCode} ${body}`)).on("error", reject);
    })
      .on("error", reject)
      .end();
  });
}
