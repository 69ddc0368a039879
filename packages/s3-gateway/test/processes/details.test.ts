/** Tests details of S3 that only some clients depend on, using those clients. */
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { GetObjectCommand, type S3Client } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { changing } from "../support/changed-requests.js";
import { S3Cluster, startTimeoutMs } from "../support/s3-cluster.js";
import { describeProgram, S3Program } from "../support/s3-program.js";
import { send } from "../support/sdk-model.js";

jest.setTimeout(180_000);

/** Publicly readable. */
const Bucket = "open";
let cluster: S3Cluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await S3Cluster.start();
  client = cluster.client();
  await s3("CreateBucket", {});
  await cluster.fs.keys.create("anonymous", { allow: [`read:${Bucket}`] });
}, startTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

const s3 = (operation: string, input: object, by = client) => send(by, operation, { Bucket, ...input });
const put = (Key: string, Body: string | Uint8Array, more: object = {}) => s3("PutObject", { Key, Body, ...more });
const stored = async (key: string) => Buffer.from((await cluster.fs.get(`${Bucket}/${key}`)).content).toString();
const urlOf = (key: string) => `${cluster.url}/${Bucket}/${key}`;

describe("reads", () => {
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
    const busting = changing(cluster.client(), ({ query }) => Object.assign(query, { v: "3", nocache: "" }));
    const presigned = await getSignedUrl(busting, new GetObjectCommand({ Bucket, Key: "busted" }));
    expect(presigned).toContain("nocache");
    for (const url of [presigned, urlOf("busted?v=3&nocache&17")]) expect(await (await fetch(url)).text()).toBe("a");
  });

  test("non-ASCII metadata is stored as text, and returned in the encoding that each header needs", async () => {
    const disposition = 'attachment; filename="é.pdf"';
    const encoded = (text: string) => `=?UTF-8?B?${Buffer.from(text).toString("base64")}?=`;
    await put("named", "a", { ContentDisposition: encoded(disposition), Metadata: { owner: encoded("José") } });
    const { file } = await cluster.fs.stat(`${Bucket}/named`);
    expect(file.attributes).toMatchObject({ "content-disposition": disposition, owner: "José" });
    const { headers } = await fetch(urlOf("named"));
    expect(headers.get("x-amz-meta-owner")).toBe(encoded("José"));
    expect(Buffer.from(headers.get("content-disposition") ?? "", "latin1").toString()).toBe(disposition);
  });
});

describe("writes", () => {
  test("empty headers count as absent", async () => {
    const empty = changing(cluster.client(), ({ headers }) => {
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
    body.set("AWSAccessKeyId", cluster.key.accessKey);
    body.set("policy", policy);
    body.set("signature", createHmac("sha1", cluster.key.secretKey).update(policy).digest("base64"));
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
    expect(await copy(await cluster.clientThatMay("plus-only", `read,write:${Bucket}/c++/`))).toBe("plus");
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

describe("the early refusal of a 50 MB request", () => {
  const body = Buffer.alloc(50_000_000, " ");

  /** Adds a signature of version 2, which covers neither the host nor the body. */
  function signed(start: string, headers: readonly string[]): readonly string[] {
    const [method, resource] = start.split(" ");
    const date = new Date().toUTCString();
    const amzHeaders = headers.filter((line) => line.startsWith("x-amz-")).map((line) => line.replace(": ", ":"));
    const text = [method, "", "", date, ...amzHeaders, resource].join("\n");
    const signature = createHmac("sha1", cluster.key.secretKey).update(text).digest("base64");
    return [...headers, `Date: ${date}`, `Authorization: AWS ${cluster.key.accessKey}:${signature}`];
  }

  /** Sends the whole request before reading the response, as Python's clients do. */
  async function answerAfterSending(start: string, headers: readonly string[], pieces: readonly (string | Buffer)[]) {
    const socket = connect({ host: "127.0.0.1", port: Number(new URL(cluster.url).port) }).pause();
    socket.on("error", () => undefined);
    try {
      for (const piece of [
        [`${start} HTTP/1.1`, "Host: a", ...signed(start, headers), "", ""].join("\r\n"),
        ...pieces,
      ]) {
        await new Promise((resolve, reject) => socket.write(piece, (error) => (error ? reject(error) : resolve(0))));
      }
      let answer = "";
      for await (const piece of socket) if ((answer += String(piece)).includes("</Error>")) break;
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

describeProgram("aws")("aws", () => {
  const aws = (...args: readonly string[]) => new S3Program(cluster, "aws").run("--endpoint-url", cluster.url, ...args);

  test("a second sync --exact-timestamps copies nothing", async () => {
    await Promise.all(["exact/a", "exact/b"].map((key) => put(key, key)));
    const sync = () =>
      aws("s3", "sync", "--exact-timestamps", `s3://${Bucket}/exact`, join(cluster.directory, "exact"));
    expect(await sync()).toContain("download:");
    expect(await sync()).toBe("");
  });

  test("the largest max-keys value returns a page of up to 1,000 keys", async () => {
    await put("page", "a");
    const page = await aws(
      "s3api",
      "list-objects-v2",
      "--bucket",
      Bucket,
      "--prefix",
      "page",
      "--max-keys",
      "2147483647",
    );
    expect(JSON.parse(page)).toMatchObject({ MaxKeys: 1000, Contents: [{ Key: "page" }] });
  });

  test("an empty ACL is ignored, and a policy that does not exist can be deleted", async () => {
    expect(await aws("s3api", "put-object", "--bucket", Bucket, "--key", "no-acl", "--acl", "")).toContain("ETag");
    expect(await aws("s3api", "delete-bucket-policy", "--bucket", Bucket)).toBe("");
  });
});

describeProgram("s5cmd")("s5cmd", () => {
  test("mv moves the object whose key has a space, not the one with a plus sign", async () => {
    const s5cmd = new S3Program(cluster, "s5cmd", { args: ["--endpoint-url", cluster.url] });
    await Promise.all([put("a b", "space"), put("a+b", "plus"), put("a c", "alone")]);
    for (const [index, key] of ["a b", "a+b", "a c"].entries()) {
      await s5cmd.run("mv", `s3://${Bucket}/${key}`, `s3://${Bucket}/moved-${index}`);
    }
    expect(await Promise.all([0, 1, 2].map((index) => stored(`moved-${index}`)))).toEqual(["space", "plus", "alone"]);
  });
});

describeProgram("mc")("mc", () => {
  let mc: S3Program;
  beforeAll(() => {
    const MC_HOST_q = cluster.url.replace("//", `//${cluster.key.accessKey}:${cluster.key.secretKey}@`);
    mc = new S3Program(cluster, "mc", { environment: { MC_HOST_q, MC_UPDATE: "off" } });
  });

  test("mc ready reports that the cluster is ready", async () => {
    expect(await mc.run("ready", "q")).toContain("is ready");
  });

  test("mc watch, whose request repeats a query parameter, is refused as unsupported", async () => {
    const said = await mc.run("--json", "watch", `q/${Bucket}`).catch(String);
    expect(said).toMatch(/NotImplemented|not supported|not implemented/);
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

describeProgram("chromium")("Chromium", () => {
  test("a script can fetch an object cross-origin after the page has loaded it without an Origin header", async () => {
    await put("style.css", "/* from the gateway */", { ContentType: "text/css", CacheControl: "max-age=600" });
    const page = `<link rel="stylesheet" href="${urlOf("style.css")}"><body><script>
      onload = () => fetch("${urlOf("style.css")}").then((answer) => answer.text(), String)
        .then((text) => (document.body.textContent = text));
    </script>`;
    const site = createServer((_, response) => response.setHeader("Content-Type", "text/html").end(page));
    await once(site.listen(0, "127.0.0.1"), "listening");
    try {
      const shown = await new S3Program(cluster, "chromium").run(
        ...["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server"],
        ...["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
        ...["--virtual-time-budget=10000", "--dump-dom", `http://127.0.0.1:${(site.address() as AddressInfo).port}/`],
      );
      expect(shown).toContain("<body>/* from the gateway */");
    } finally {
      site.close();
    }
  });
});

// These tests come last, because they stop DataNodes.
describe("health", () => {
  const status = async (path: string) => (await fetch(`${cluster.url}/minio/health/${path}`)).status;

  test("a signed request reaches a bucket named minio", async () => {
    await s3("CreateBucket", { Bucket: "minio" });
    await put("health/live", "mine", { Bucket: "minio" });
    expect(await s3("HeadObject", { Bucket: "minio", Key: "health/live" })).toMatchObject({ ContentLength: 4 });
  });

  test("the cluster is healthy only while it has a quorum, but the gateway stays healthy", async () => {
    expect(await Promise.all(["live", "ready", "cluster", "cluster/read"].map(status))).toEqual([200, 200, 200, 200]);
    await Promise.all([cluster.dataNode(1).kill(), cluster.dataNode(2).kill()]);
    await cluster.until("the cluster is unhealthy", async () => (await status("cluster")) === 503);
    expect(await status("live")).toBe(200);
    await cluster.dataNode(1).start();
    await cluster.until(
      "the cluster is healthy with two of three DataNodes",
      async () => (await status("cluster")) === 200,
      60_000,
    );
  });
});
