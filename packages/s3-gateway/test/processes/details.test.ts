/** Tests details of S3 that only some clients depend on, using those clients. */
import { execFileSync, spawn } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { linkSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, type S3Client } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { Client as MinioClient } from "minio";
import { pack } from "tar-stream";
import { sample, sha256, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { S3Program, send } from "@quorumfs/test-support/s3";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

/** Publicly readable. */
const Bucket = "open";
let cluster: GatewayCluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  client = cluster.s3Client();
  await s3("CreateBucket", {});
  await cluster.admin.keys.create("anonymous", { allow: [`read:${Bucket}`] });
});

afterAll(() => cluster[Symbol.asyncDispose]());

const s3 = (operation: string, input: object, by = client) => send(by, operation, { Bucket, ...input });
const put = (Key: string, Body: string | Uint8Array, more: object = {}) => s3("PutObject", { Key, Body, ...more });
const stored = async (key: string) => Buffer.from((await cluster.admin.get(`${Bucket}/${key}`)).content).toString();
const urlOf = (key: string) => `${cluster.s3Url}/${Bucket}/${key}`;

async function keysIn(bucket: string, prefix = ""): Promise<string[]> {
  const keys: string[] = [];
  for await (const { path } of cluster.admin.versions(bucket, { prefix })) keys.push(path);
  return keys;
}

describe("reads", () => {
  test("the largest max-keys value returns a page of up to 1,000 keys", async () => {
    await put("page", "a");
    const page = await s3("ListObjectsV2", { Prefix: "page", MaxKeys: 2_147_483_647 });
    expect(page).toMatchObject({ MaxKeys: 1000, Contents: [{ Key: "page" }] });
  });

  test("a response varies by Origin, even if the request has none", async () => {
    await put("varied", "a");
    const answer = await fetch(urlOf("varied"));
    expect([await answer.text(), answer.headers.get("vary")]).toEqual(["a", "Origin"]);
  });

  test("a 304 response has the headers that a cache needs to renew its copy", async () => {
    const Expires = new Date("2101-01-01");
    const { ETag } = await put("cached", "a", { CacheControl: "max-age=60", Expires });
    const headers = { "If-None-Match": String(ETag) };
    const answer = await fetch(urlOf("cached"), { headers });
    expect([answer.status, Object.fromEntries(answer.headers)]).toMatchObject([
      304,
      {
        "cache-control": "max-age=60",
        expires: Expires.toUTCString(),
        etag: ETag,
        vary: "Origin",
        date: expect.any(String),
      },
    ]);
    const command = new GetObjectCommand({ Bucket, Key: "cached", ResponseCacheControl: "no-cache" });
    const overridden = await fetch(await getSignedUrl(client, command), { headers });
    expect([overridden.status, overridden.headers.get("cache-control")]).toEqual([304, "no-cache"]);
  });

  test.each(["\n", "\u0001", "\u007f"])("refuses to send the control character %j in a header", async (character) => {
    await put("controlled", "a");
    const command = new GetObjectCommand({ Bucket, Key: "controlled", ResponseCacheControl: `a${character}b` });
    const answer = await fetch(await getSignedUrl(client, command));
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("InvalidArgument")]);
  });

  test("public and presigned links work with cache busters", async () => {
    await put("busted", "a");
    const busting = changing(cluster.s3Client(), ({ query }) => Object.assign(query, { v: "3", nocache: "" }));
    const presigned = await getSignedUrl(busting, new GetObjectCommand({ Bucket, Key: "busted" }));
    expect(presigned).toContain("nocache");
    for (const url of [presigned, urlOf("busted?v=3&nocache&17")]) expect(await (await fetch(url)).text()).toBe("a");
  });

  test("a browser is told not to guess the type of an upload", async () => {
    await put("avatar.png", "<script>alert(1)</script>", { ContentType: "false" });
    const { headers } = await fetch(urlOf("avatar.png"));
    expect([headers.get("content-type"), headers.get("x-content-type-options")]).toEqual(["false", "nosniff"]);
  });

  test("non-ASCII metadata is stored as text, and returned in the encoding that each header needs", async () => {
    const disposition = 'attachment; filename="é.pdf"';
    const encoded = (text: string) => `=?UTF-8?B?${Buffer.from(text).toString("base64")}?=`;
    await put("named", "a", { ContentDisposition: encoded(disposition), Metadata: { owner: encoded("José") } });
    const { file } = await cluster.admin.stat(`${Bucket}/named`);
    expect(file.attributes).toMatchObject({ "content-disposition": disposition, owner: "José" });
    const { headers } = await fetch(urlOf("named"));
    expect(headers.get("x-amz-meta-owner")).toBe(encoded("José"));
    expect(Buffer.from(headers.get("content-disposition") ?? "", "latin1").toString()).toBe(disposition);
  });
});

describe("writes", () => {
  test("empty headers count as absent", async () => {
    const empty = changing(cluster.s3Client(), ({ headers }) => {
      for (const name of ["acl", "storage-class", "server-side-encryption", "grant-read"])
        headers[`x-amz-${name}`] = "";
    });
    await s3("PutObject", { Key: "empty-headers", Body: "a" }, empty);
    expect(await stored("empty-headers")).toBe("a");
  });

  test("a form's tags are stored, and its Location is the address that the client used", async () => {
    const conditions = [{ bucket: Bucket }, { key: "by form" }, ["starts-with", "$tagging", ""]];
    const policy = btoa(JSON.stringify({ expiration: "2101-01-01T00:00:00Z", conditions }));
    const body = new FormData();
    body.set("AWSAccessKeyId", cluster.adminKey.accessKey);
    body.set("policy", policy);
    body.set("signature", createHmac("sha1", cluster.adminKey.secretKey).update(policy).digest("base64"));
    body.set("key", "by form");
    body.set("tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
    body.set("file", new Blob(["a"]));
    const answer = await fetch(urlOf(""), { method: "POST", body, headers: { "X-Forwarded-Proto": "https" } });
    expect(answer.headers.get("location")).toBe(urlOf("by%20form").replace("http:", "https:"));
    expect(await s3("GetObjectTagging", { Key: "by form" })).toMatchObject({ TagSet: [{ Key: "a", Value: "b" }] });
  });

  test("a bare plus sign in a copy's source means a space, unless no object has that name", async () => {
    const copy = async (by = client) => {
      await s3("CopyObject", { Key: "c++/copy", CopySource: `${Bucket}/c++/a` }, by);
      return stored("c++/copy");
    };
    await put("c++/a", "plus");
    expect(await copy()).toBe("plus");
    await put("c  /a", "space");
    expect(await copy()).toBe("space");
    expect(await copy(await cluster.s3ClientThatMay("plus-only", `read,write:${Bucket}/c++/`))).toBe("plus");
  });
});

describe("checksums", () => {
  const hex = (digits: string) => Buffer.from(digits, "hex").toString("base64");
  const hash = (algorithm: string, of: string | Uint8Array) => createHash(algorithm).update(of).digest("base64");

  // The xxHash values are those of its reference implementation.
  test.each([
    ["SHA512", hash("sha512", "abc")],
    ["MD5", hash("md5", "abc")],
    ["XXHASH64", hex("44bc2cf5ad770999")],
    ["XXHASH3", hex("78af5f94892f3950")],
    ["XXHASH128", hex("06b05ab6733a618578af5f94892f3950")],
  ])("a %s checksum is verified and stored", async (algorithm, value) => {
    const sum = { [`Checksum${algorithm}`]: value };
    await put("summed", "abc", sum);
    expect(await s3("HeadObject", { Key: "summed", ChecksumMode: "ENABLED" })).toMatchObject(sum);
  });

  test.each([
    ["another key", "sum-copy"],
    ["itself", "sum-source"],
  ])("a copy to %s computes the requested checksum", async (_, Key) => {
    const content = "a".repeat(300_000);
    const { ETag } = await put("sum-source", content, { Metadata: { owner: "ann" } });
    const sum = { ETag, ChecksumSHA512: hash("sha512", content) };
    const copied = await s3("CopyObject", { Key, CopySource: `${Bucket}/sum-source`, ChecksumAlgorithm: "SHA512" });
    expect(copied).toMatchObject({ CopyObjectResult: sum });
    expect(await s3("HeadObject", { Key, ChecksumMode: "ENABLED" })).toMatchObject({
      ...sum,
      Metadata: { owner: "ann" },
    });
  });

  test("an upload without a checksum algorithm is verified against the checksums of its parts", async () => {
    const upload = { Key: "parts", UploadId: (await s3("CreateMultipartUpload", { Key: "parts" }))["UploadId"] };
    const { ETag, ChecksumCRC32 } = await s3("UploadPart", { ...upload, PartNumber: 1, Body: "abc" });
    const complete = (sum: object) =>
      s3("CompleteMultipartUpload", { ...upload, ...sum, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } });
    await expect(complete({ ChecksumCRC32: "AAAAAQ==" })).rejects.toMatchObject({ name: "BadDigest" });
    await expect(complete({ ChecksumSHA1: hash("sha1", "abc") })).rejects.toMatchObject({ name: "NotImplemented" });
    await complete({ ChecksumCRC32 });
  });
});

test.each(["SHA256", "SHA1", "CRC32C"] as const)("a presigned PUT stores any content, with its %s", async (name) => {
  const url = await getSignedUrl(client, new PutObjectCommand({ Bucket, Key: "presigned", ChecksumAlgorithm: name }));
  expect((await fetch(url, { method: "PUT", body: "content" })).status).toBe(200);
  const direct = await put("direct", "content", { ChecksumAlgorithm: name });
  const head = await s3("HeadObject", { Key: "presigned", ChecksumMode: "ENABLED" });
  expect(head).toHaveProperty(`Checksum${name}`, String(direct[`Checksum${name}`]));
});

test("a bucket that drops leading slashes never has a path that begins with one", async () => {
  const { admin: fs } = cluster;
  await fs.buckets.create("slashes");
  const setTo = (leadingSlash) => fs.buckets.setSettings("slashes", { leadingSlash });
  await fs.put("slashes//a", "before");
  await expect(setTo("drop")).rejects.toMatchObject({ code: "precondition_failed" });
  await fs.delete("slashes//a");
  await setTo("drop");
  for (const content of ["small", sample(3_000_000, 1)])
    await expect(fs.put("slashes//a", content)).rejects.toMatchObject({ code: "invalid_argument" });
  await fs.put("slashes/a//b", "inner slashes stay");
  await setTo(null);
  await fs.put("slashes//a", "after");
});

describe("a Snowball upload", () => {
  const Metadata = { "snowball-auto-extract": "true" };
  const extract = (
    Body: Uint8Array,
    { by = client, options = {}, ...more }: { by?: S3Client; options?: object; Key?: string } = {},
  ) => s3("PutObject", { Key: "archive.tar", Body, Metadata: { ...Metadata, ...options }, ...more }, by);
  const under = (prefix: string, more = {}) => ({ options: { "minio-snowball-prefix": prefix, ...more } });
  const archiveOf = (...entries: readonly (readonly [name: string, content: string, pax?: object])[]) => {
    const archive = pack();
    for (const [name, content, pax] of entries) archive.entry({ name, pax }, content);
    archive.finalize();
    return buffer(archive);
  };
  const large = sample(1_200_000, 1);
  const tar = (...args: string[]) =>
    execFileSync("tar", ["-C", join(cluster.directory, "tar"), ...args], { maxBuffer: Infinity });

  beforeAll(() => {
    const at = (name: string) => join(cluster.directory, "tar", name);
    mkdirSync(at("tree/deep"), { recursive: true });
    const files = { "tree/empty": "", "tree/deep/é +%": "small", "tree/large": large, one: "a" };
    for (const [name, content] of Object.entries(files)) writeFileSync(at(name), content);
    mkdirSync(at("latin"));
    writeFileSync(Buffer.concat([Buffer.from(at("latin")), Buffer.from("/bär", "latin1")]), "a");
    symlinkSync("empty", at("tree/link"));
    linkSync(at("one"), at("two"));
  });

  test.each(["-c", "-cz"])("stores the files of tar %s, and no archive", async (flags) => {
    await extract(tar(flags, "./tree"), under(flags));
    const keys = ["", "deep/", "deep/é +%", "empty", "large"].map((key) => `${flags}/tree/${key}`);
    expect(await keysIn(Bucket, `${flags}/`)).toEqual(keys);
    expect(await stored(`${flags}/tree/deep/é +%`)).toBe("small");
    expect(sha256((await cluster.admin.get(`${Bucket}/${flags}/tree/large`)).content)).toBe(sha256(large));
    expect([...(await keysIn(Bucket, "archive")), ...(await keysIn(".s3-uploads", "parts/"))]).toEqual([]);
  });

  test("takes each file's own metadata, and of two with one name the later", async () => {
    const pax = { "minio.metadata.Content-Type": "text/plain", "minio.metadata.X-Amz-Meta-Owner": "ann" };
    const archive = await archiveOf(["twice", "first"], ["twice", "later", pax]);
    // MinIO's Go client leaves out the two empty blocks at the end.
    await extract(archive.subarray(0, -1024));
    expect(await stored("twice")).toBe("later");
    const head = await s3("HeadObject", { Key: "twice" });
    expect([head["ContentType"], head["Metadata"]]).toEqual(["text/plain", { owner: "ann" }]);
  });

  test("stores nothing if the archive is damaged, or has a file that cannot be stored", async () => {
    const good = await archiveOf(["a", "a"]);
    const refusals = [
      ["BadDigest", good, { ContentMD5: createHash("md5").digest("base64") }],
      ["InvalidArgument", tar("-c", "one", "tree/large").subarray(0, 1_000_000)],
      ["InvalidArgument", tar("-cz", "one", "tree/large").subarray(0, 1_000_000)],
      ["InvalidArgument", Buffer.alloc(2000, "no archive")],
      ["InvalidArgument", await archiveOf(["a", "a"], ["../b", "b"])],
      ["InvalidArgument", await archiveOf(["a", "a", { ...Array(300).fill("header") }])],
      ["InvalidArgument", tar("-c", "latin")],
      ["InvalidRequest", good, { ObjectLockLegalHoldStatus: "ON" }],
      ["NotImplemented", tar("-c", "one", "two")],
      ["NotImplemented", Buffer.from("28b52ffd00", "hex")],
      ["NotImplemented", Buffer.from("\xff\x06\0\0S2sTwO", "latin1")],
    ] as const;
    for (const [name, Body, more] of refusals) {
      await expect(extract(Body, { ...under("refused"), ...more })).rejects.toMatchObject({ name });
    }
    expect(await keysIn(Bucket, "refused/")).toEqual([]);
  });

  test("needs the right to write each file", async () => {
    const by = await cluster.s3ClientThatMay("unpacker", `write:${Bucket}/mine/`);
    const archive = await archiveOf(["mine/a", "a"], ["theirs/b", "b"]);
    await expect(extract(archive, { by, Key: "mine/a.tar" })).rejects.toMatchObject({ name: "AccessDenied" });
    expect(await keysIn(Bucket, "mine/")).toEqual([]);
    await extract(archive, { by, Key: "mine/a.tar", options: { "minio-snowball-ignore-errors": "true" } });
    expect([...(await keysIn(Bucket, "mine/")), ...(await keysIn(Bucket, "theirs/"))]).toEqual(["mine/a"]);
  });
});

describe("the early refusal of a large request", () => {
  // More than the sockets can buffer, and than the gateway reads of an oversized body.
  const body = Buffer.alloc(20_000_000, " ");

  /** Adds a signature of version 2, which covers neither the host nor the body. */
  function signed(start: string, headers: readonly string[]): readonly string[] {
    const [method, resource] = start.split(" ");
    const date = new Date().toUTCString();
    const amzHeaders = headers.filter((line) => line.startsWith("x-amz-")).map((line) => line.replace(": ", ":"));
    const text = [method, "", "", date, ...amzHeaders, resource].join("\n");
    const signature = createHmac("sha1", cluster.adminKey.secretKey).update(text).digest("base64");
    return [...headers, `Date: ${date}`, `Authorization: AWS ${cluster.adminKey.accessKey}:${signature}`];
  }

  /** Sends the whole request before reading the response, as Python's clients do. */
  async function answerAfterSending(
    start: string,
    headers: readonly string[],
    fragments: readonly (string | Buffer)[],
  ) {
    const socket = connect({ host: "127.0.0.1", port: Number(new URL(cluster.s3Url).port) }).pause();
    socket.on("error", () => undefined);
    try {
      for (const fragment of [
        [`${start} HTTP/1.1`, "Host: a", ...signed(start, headers), "", ""].join("\r\n"),
        ...fragments,
      ]) {
        await new Promise((resolve, reject) => socket.write(fragment, (error) => (error ? reject(error) : resolve(0))));
      }
      let answer = "";
      for await (const fragment of socket) if ((answer += String(fragment)).includes("</Error>")) break;
      return answer;
    } finally {
      socket.destroy();
    }
  }

  test.each([
    ["EntityTooLarge", `POST /${Bucket}?delete`, []],
    ["EntityTooLarge", `PUT /${Bucket}/a?tagging`, ["Connection: close"]],
    ["EntityTooLarge", `POST /${Bucket}/a?uploadId=a`, ["Expect: 100-continue"]],
    ["SignatureDoesNotMatch", "PUT /files/a", ["Content-Type: unsigned"]],
    ["NotImplemented", `PUT /${Bucket}/a`, ["x-amz-server-side-encryption: aws:kms"]],
    ["NoSuchKey", `PUT /${Bucket}/absent`, ['If-Match: "other"']],
    ["MalformedPOSTRequest", `POST /${Bucket}`, []],
    ["RequestHeaderSectionTooLarge", `PUT /${Bucket}/a`, [`x-amz-meta-a: ${"a".repeat(40_000)}`]],
  ])("%s for %s reaches a client that reads only after it has sent everything", async (code, start, headers) => {
    const answer = await answerAfterSending(start, [...headers, `Content-Length: ${body.length}`], [body]);
    expect(answer).toMatch(new RegExp(`^HTTP/1.1 [45][^]*<Code>${code}<`));
  });

  test("also reaches the client if the body has no declared length", async () => {
    const chunks = [`${body.length.toString(16)}\r\n`, body, "\r\n0\r\n\r\n"];
    const answer = await answerAfterSending(`POST /${Bucket}?delete`, ["Transfer-Encoding: chunked"], chunks);
    expect(answer).toContain("this operation accepts up to 8388608 bytes");
  });

  test("does not wait for the body", async () => {
    const answer = await answerAfterSending(`POST /${Bucket}?delete`, [`Content-Length: ${body.length}`], []);
    expect(answer).toContain("EntityTooLarge");
  });

  test("reaches the SDK", async () => {
    const sent = s3("DeleteObjects", { Delete: { Objects: [{ Key: "a".repeat(body.length) }] } });
    await expect(sent).rejects.toMatchObject({ name: "EntityTooLarge", $metadata: { attempts: 1 } });
  });
});

describeWith("s5cmd")("s5cmd", () => {
  test("mv moves the object whose key has a space, not the one with a plus sign", async () => {
    const s5cmd = new S3Program(cluster, "s5cmd", { args: ["--endpoint-url", cluster.s3Url] });
    await Promise.all([put("a b", "space"), put("a+b", "plus"), put("a c", "alone")]);
    for (const [index, key] of ["a b", "a+b", "a c"].entries()) {
      await s5cmd.run("mv", `s3://${Bucket}/${key}`, `s3://${Bucket}/moved-${index}`);
    }
    expect(await Promise.all([0, 1, 2].map((index) => stored(`moved-${index}`)))).toEqual(["space", "plus", "alone"]);
  });
});

describeWith("curl")("curl", () => {
  test("--aws-sigv4 uploads, lists and downloads, but only with the right secret", async () => {
    const curl = (secret: string, ...args: string[]) =>
      new S3Program(cluster, "curl").run(
        ...[
          "--silent",
          "--aws-sigv4",
          "aws:amz:us-east-1:s3",
          "--user",
          `${cluster.adminKey.accessKey}:${secret}`,
          ...args,
        ],
      );
    const { secretKey } = cluster.adminKey;
    const file = join(cluster.directory, "curl");
    writeFileSync(file, "by curl");
    expect(await curl(secretKey, "-T", file, urlOf("curl/a+b"))).toBe("");
    expect(await curl(secretKey, urlOf("curl/a+b"))).toBe("by curl");
    expect(await curl(secretKey, urlOf("?prefix=curl/&list-type=2"))).toContain("<Key>curl/a+b</Key>");
    const unsigned = ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-X", "PUT", "--data-binary", "data"];
    expect(await curl(secretKey, ...unsigned, urlOf("curl/data"))).toBe("");
    expect(await curl("wrong", "-T", file, urlOf("curl/a+b"))).toContain("SignatureDoesNotMatch");
  });
});

describeWith("mc")("mc", () => {
  let mc: S3Program;
  const mcOf = ({ accessKey, secretKey }: GatewayCluster["adminKey"]) => {
    const MC_HOST_q = cluster.s3Url.replace("//", `//${accessKey}:${secretKey}@`);
    return new S3Program(cluster, "mc", { environment: { MC_HOST_q, MC_UPDATE: "off" } });
  };
  beforeAll(() => {
    mc = mcOf(cluster.adminKey);
  });

  test.each(["plain", "versioned"])("rm --purge removes a tree from a %s bucket, and nothing else", async (name) => {
    await cluster.admin.buckets.create(name, name === "versioned" ? { versioning: "enabled" } : {});
    for (const Key of ["a", "a", "a.txt", "a/", "a/b", "a/b", "a/c/d", "ab/c", "b", "b/c"]) {
      await s3("PutObject", { Bucket: name, Key, Body: "" });
    }
    await s3("DeleteObject", { Bucket: name, Key: "a/b" });
    await mc.run("rm", "--purge", "--force", `q/${name}/a`, `q/${name}/b/`);
    expect(await keysIn(name)).toEqual(["a.txt", "ab/c", "b"]);
  });

  test("rm --purge removes nothing if a right is missing for one object, or the bucket has Object Lock", async () => {
    for (const key of ["kept/a", "kept/z"]) await put(key, "a");
    const denial = { Effect: "Deny", Principal: "*", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::open/kept/z" };
    await s3("PutBucketPolicy", { Policy: JSON.stringify({ Version: "2012-10-17", Statement: [denial] }) });
    await expect(mc.run("rm", "--purge", "--force", `q/${Bucket}/kept`)).rejects.toThrow("Access Denied");
    await s3("DeleteBucketPolicy", {});
    expect(await keysIn(Bucket, "kept")).toEqual(["kept/a", "kept/z"]);

    const deleter = mcOf(await cluster.admin.keys.create("deleter", { allow: ["delete,list:versioned"] }));
    await expect(deleter.run("rm", "--purge", "--force", "q/versioned/ab")).rejects.toThrow("Access Denied");

    await mc.run("mb", "--with-lock", "q/locked");
    await s3("PutObject", { Bucket: "locked", Key: "a", Body: "a" });
    await expect(mc.run("rm", "--purge", "--force", "q/locked/a")).rejects.toThrow("Object Lock");
  });

  test("find selects by tags and metadata, which only a caller who may read them gets", async () => {
    await put("find/kept", "a", { Tagging: "keep=a%20b", Metadata: { "made-by": "ann", "a+b": "c" } });
    await put("find/other", "a", { Metadata: { control: "=?UTF-8?B?YQFi?=" } });
    const found = async (by: S3Program, ...args: string[]) =>
      (await by.run("find", `q/${Bucket}/find/`, ...args)).match(/\w+$/gm);
    expect(await found(mc, "--tags", "keep=")).toEqual(["other"]);
    expect(await found(mc, "--tags", "keep=^a b$")).toEqual(["kept"]);
    expect(await found(mc, "--metadata", "made-by=ann")).toEqual(["kept"]);
    await s3("PutObject", { Bucket: "versioned", Key: "tagged", Body: "a", Tagging: "keep=1" });
    expect(await mc.run("find", "q/versioned", "--versions", "--tags", "keep=1")).toContain("tagged");
    const lister = mcOf(await cluster.admin.keys.create("lister", { allow: ["list:versioned"] }));
    expect(await lister.run("find", "q/versioned", "--tags", "keep=1")).toBe("");
    expect(await lister.run("find", "q/versioned", "--metadata", "content-type=.")).toBe("");
  });

  test("rb --force removes a bucket with versions", async () => {
    await mc.run("rb", "--force", "q/versioned");
    expect(await mc.run("ls", "q")).not.toContain("versioned");
  });

  test("mc ready reports that the cluster is ready", async () => {
    expect(await mc.run("ready", "q")).toContain("is ready");
  });

  test("mc watch reports writes and deletes", async () => {
    const { accessKey, secretKey } = cluster.adminKey;
    const env = {
      PATH: process.env["PATH"],
      HOME: cluster.directory,
      MC_HOST_q: cluster.s3Url.replace("//", `//${accessKey}:${secretKey}@`),
    };
    const watch = spawn("mc", ["--json", "watch", `q/${Bucket}/watched/`], { env });
    const ended = once(watch, "close");
    let said = "";
    watch.stdout.on("data", (text) => (said += text));
    try {
      // Nothing shows when it has begun to listen.
      await waitUntil("the write is seen", async () => (await put("watched/a b", "abc"), said.includes("Created")));
      await s3("DeleteObject", { Key: "watched/a b" });
      await waitUntil("the delete is seen", async () => said.includes("s3:ObjectRemoved:Delete"));
    } finally {
      watch.kill();
      await ended;
    }
    const { events } = JSON.parse(said.split("\n")[0]);
    expect(events).toMatchObject({
      path: `${cluster.s3Url}/${Bucket}/watched/a b`,
      size: 3,
      type: "s3:ObjectCreated:Put",
    });
  });

  test("cp, mirror, tag and rm send nothing that is refused", async () => {
    await put("mc/a b", "a", { Tagging: "a=b" });
    const directory = join(cluster.directory, "mc");
    await mc.run("mirror", `q/${Bucket}/mc`, directory);
    await mc.run("cp", "--preserve", join(directory, "a b"), `q/${Bucket}/mc/up`);
    await mc.run("cp", "--preserve", `q/${Bucket}/mc/a b`, `q/${Bucket}/mc/copy`);
    await mc.run("tag", "set", `q/${Bucket}/mc/up`, "c=d");
    expect([await stored("mc/up"), await stored("mc/copy")]).toEqual(["a", "a"]);
    await mc.run("rm", "--recursive", "--force", `q/${Bucket}/mc`);
    expect(await mc.run("ls", `q/${Bucket}/mc/`)).toBe("");
  });
});

describe("minio-js listens to a bucket", () => {
  const listen = ({ accessKey, secretKey }, prefix: string, events = ["s3:ObjectCreated:*"], bucket = Bucket) => {
    const { hostname: endPoint, port } = new URL(cluster.s3Url);
    const client = new MinioClient({
      endPoint,
      port: Number(port),
      useSSL: false,
      region: "us-east-1",
      accessKey,
      secretKey,
    });
    const poller = client.listenBucketNotification(bucket, prefix, ".jpg", events);
    const [objects, errors] = [[], []];
    poller.on("notification", (record) => objects.push(record.s3.object)).on("error", (error) => errors.push(error));
    return { objects, errors, [Symbol.dispose]: () => poller.stop() };
  };

  test("it gets each version of an object", async () => {
    await cluster.admin.buckets.create("heard-versions", { versioning: "enabled" });
    const write = async (path: string) => (await cluster.admin.put(`heard-versions/${path}`, "")).file.versionId;
    using listener = listen(cluster.adminKey, "", undefined, "heard-versions");
    await waitUntil("it listens", async () => (await write("first.jpg"), listener.objects.length > 0));
    const written = [];
    for (let count = 0; count < 10; count += 1) written.push(await write("a.jpg"));
    const heard = () => listener.objects.filter(({ key }) => key === "a.jpg").map(({ versionId }) => versionId);
    await waitUntil("the last one is heard", () => heard().includes(written.at(-1)));
    expect(heard()).toEqual(written);
  });

  test("it gets what matches, and metadata only if it may read; it is refused outside its rights", async () => {
    const key = await cluster.admin.keys.create("listener", {
      allow: [`list:${Bucket}/heard/`, `read:${Bucket}/heard/open/`],
    });
    await cluster.admin.keys.confirm();
    using listener = listen(key, "heard/");
    await waitUntil("it listens", async () => (await put("heard/first.jpg", "a"), listener.objects.length > 0));
    for (const name of ["unheard.jpg", "heard/a.txt", "heard/closed.jpg", "heard/open/a.jpg"]) {
      await put(name, "a", { Metadata: { owner: "zoe" } });
    }
    const others = () => listener.objects.filter((object) => !object.key.includes("first"));
    await waitUntil("both are heard", () => others().length >= 2);
    expect(Object.fromEntries(others().map((one) => [one.key, one.userMetadata?.["X-Amz-Meta-Owner"]]))).toStrictEqual({
      "heard/closed.jpg": undefined,
      "heard/open/a.jpg": "zoe",
    });
    await cluster.admin.put(`${Bucket}/heard/open/my cat.jpg`, "without a type");
    await waitUntil("the third is heard", () => others().length >= 3);
    expect(others()).toContainEqual(
      expect.objectContaining({ key: "heard/open/my cat.jpg", contentType: "binary/octet-stream" }),
    );

    using outside = listen(key, "");
    using ofReads = listen(key, "heard/", ["s3:ObjectAccessed:*"]);
    await waitUntil("both are refused", () => outside.errors.length > 0 && ofReads.errors.length > 0);
    expect([outside.errors[0].code, ofReads.errors[0].code]).toEqual(["AccessDenied", "InvalidArgument"]);
  });

  test("the response ends when the right is taken away", async () => {
    const key = await cluster.admin.keys.create("brief", { allow: [`list:${Bucket}`] });
    await cluster.admin.keys.confirm();
    const { hostname: endPoint, port } = new URL(cluster.s3Url);
    const client = new MinioClient({
      endPoint,
      port: Number(port),
      useSSL: false,
      region: "us-east-1",
      accessKey: key.accessKey,
      secretKey: key.secretKey,
    });
    const url = await client.presignedUrl("GET", Bucket, "", 600, { events: "s3:ObjectCreated:*" });
    let response: Response;
    await waitUntil("it listens", async () => (response = await fetch(url)).ok);
    const cut = expect(response.text()).rejects.toThrow();
    await cluster.admin.keys.set("brief", { allow: [`read:${Bucket}`] });
    await cut;
  });
});

test("a signed request reaches a bucket named minio, and not the health check", async () => {
  await s3("CreateBucket", { Bucket: "minio" });
  await put("health/live", "mine", { Bucket: "minio" });
  expect(await s3("HeadObject", { Bucket: "minio", Key: "health/live" })).toMatchObject({ ContentLength: 4 });
});
