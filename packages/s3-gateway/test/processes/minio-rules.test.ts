/** Requests that surprised applications which came from MinIO. A real MinIO gives the same answers. */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import aws4 from "aws4";
import { silentLog } from "@quorumfs/core";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { describeWith } from "@quorumfs/test-support/needs";
import { startOtherStore } from "@quorumfs/test-support/s3";

function callerOf({ endpoint, credentials }) {
  return async (line: string, { body = undefined, headers = {}, unsigned = {}, as = "root" } = {}) => {
    const [method, path] = line.split(" ");
    const request = { host: new URL(endpoint).host, service: "s3", region: "us-east-1", method, path, body };
    const all = {
      ...request,
      headers: { ...(body && { "Content-Type": "text/plain" }), ...headers },
      signQuery: as === "link",
    };
    const sent = as === "anonymous" ? all : aws4.sign(all, credentials);
    const answer = await fetch(endpoint + sent.path, { method, body, headers: { ...sent.headers, ...unsigned } });
    return { status: answer.status, headers: Object.fromEntries(answer.headers), text: await answer.text() };
  };
}

const anonymous = { as: "anonymous" };
const policyOf = (...Statement) => ({ body: JSON.stringify({ Version: "2012-10-17", Statement }) });
const statement = (Effect, action, resource) => ({
  Effect,
  Principal: { AWS: ["*"] },
  Action: [action],
  Resource: [`arn:aws:s3:::${resource}`],
});
const unlisted = (bucket) =>
  policyOf(statement("Deny", "s3:ListBucket", bucket), statement("Allow", "s3:GetObject", `${bucket}/*`));
const start = (hasMinioRules, log = silentLog) =>
  startCluster({ nodes: 1, log, s3: true, superNode: { partitions: 8, hasMinioRules } });

describe("with --minio-rules", () => testRules("--minio-rules"));
describeWith("minio")("with MinIO", () => testRules("MinIO"));

function testRules(name: "--minio-rules" | "MinIO"): void {
  let store, ask;

  beforeAll(async () => {
    store = await (name === "MinIO" ? startOtherStore("minio") : start(true));
    ask = callerOf(
      name === "MinIO" ? { endpoint: store.url, credentials: await store.s3.config.credentials() } : store.s3,
    );
    await ask("PUT /app");
    await ask("PUT /app/a", { body: "hello" });
    expect(await ask("PUT /app?policy", unlisted("app"))).toMatchObject({ status: 204 });
  });
  afterAll(() => store[Symbol.asyncDispose]());

  test("a Deny for * binds only anonymous callers, and the policy reads as it was saved", async () => {
    expect(await ask("GET /app")).toMatchObject({ status: 200 });
    expect(await ask("GET /app", anonymous)).toMatchObject({ status: 403 });
    expect(JSON.parse((await ask("GET /app?policy")).text)).toEqual(JSON.parse(unlisted("app").body));
  });

  test("a key loses its leading slash", async () => {
    await ask("PUT /app//users/1.png", { body: "picture" });
    expect(await ask("GET /app/users/1.png", anonymous)).toMatchObject({ text: "picture" });
  });

  test("a copy may send x-amz-expiration back", async () => {
    const headers = { "x-amz-copy-source": "/app/a", "x-amz-expiration": 'rule-id="old"' };
    expect(await ask("PUT /app/copy", { headers })).toMatchObject({ status: 200 });
  });

  test("the version null can be copied onto itself", async () => {
    const copy = async (source) => (await ask("PUT /app/a", { headers: { "x-amz-copy-source": source } })).status;
    expect([await copy("/app/a?versionId=null"), await copy("/app/a")]).toEqual([200, 400]);
  });

  test("a CDN may add its header to a signed link", async () => {
    expect(await ask("GET /app/a", { as: "link", unsigned: { "X-Amz-Cf-Id": "1" } })).toMatchObject({ text: "hello" });
  });

  test("HAProxy's checks pass", async () => {
    for (const path of ["/", "/minio/health/live"])
      expect(await ask(`OPTIONS ${path}`, anonymous)).toMatchObject({ status: 200 });
  });

  test("a link may come with a proxy's password, and a public file with an application's token", async () => {
    const [basic, bearer] = [{ authorization: "Basic YTpi" }, { authorization: "Bearer token" }];
    expect(await ask("GET /app/a", { as: "link", unsigned: basic })).toMatchObject({ text: "hello" });
    expect(await ask("GET /app/a?own", { ...anonymous, unsigned: bearer })).toMatchObject({ text: "hello" });
    expect(await ask("DELETE /app/a", { ...anonymous, unsigned: bearer })).toMatchObject({ status: 403 });
  });

  test("a page may repeat the ACL and tags of an upload link as headers", async () => {
    const line = "PUT /app/tagged?x-amz-acl=private&x-amz-tagging=a%3D1";
    const unsigned = { "x-amz-acl": "private", "x-amz-tagging": "a=1" };
    expect(await ask(line, { as: "link", unsigned })).toMatchObject({ status: 200 });
    expect((await ask("GET /app/tagged?tagging")).text).toContain("<Key>a</Key><Value>1</Value>");
  });

  test("a bucket can be created only once", async () => {
    expect(await ask("PUT /app")).toMatchObject({ status: 409, text: expect.stringContaining("AlreadyOwnedByYou") });
  });

  test("a public link may ask for a download", async () => {
    const { headers } = await ask("GET /app/a?response-content-disposition=attachment", anonymous);
    expect(headers["content-disposition"]).toBe("attachment");
  });

  const createUpload = async (key) => /<UploadId>(.*?)</.exec((await ask(`POST /app/${key}?uploads`)).text)[1];

  test("a completion's root element may have any name, and its answer has the ETag as a header", async () => {
    const id = await createUpload("parts");
    const { headers } = await ask(`PUT /app/parts?partNumber=1&uploadId=${id}`, { body: "part" });
    const body = `<MultipartUpload><Part><PartNumber>1</PartNumber><ETag>${headers.etag}</ETag></Part></MultipartUpload>`;
    const { etag } = (await ask(`POST /app/parts?uploadId=${id}`, { body })).headers;
    expect(await ask("GET /app/parts")).toMatchObject({ text: "part", headers: { etag } });
  });

  test("an upload can be aborted twice", async () => {
    const abort = `DELETE /app/aborted?uploadId=${await createUpload("aborted")}`;
    expect([(await ask(abort)).status, (await ask(abort)).status]).toEqual([204, 204]);
  });

  test("the uploads of a key are listed oldest first", async () => {
    const ids = [];
    while (ids.length < 6) ids.push(await createUpload("again"));
    const { text } = await ask("GET /app?uploads&prefix=again");
    expect(text.match(/(?<=<UploadId>)[^<]+/g)).toEqual(ids);
  });

  test("a 304 names the version", async () => {
    await ask("PUT /kept");
    await ask("PUT /kept?versioning", {
      body: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
    });
    const { etag, "x-amz-version-id": id } = (await ask("PUT /kept/a", { body: "hello" })).headers;
    const answer = await ask("GET /kept/a", { unsigned: { "if-none-match": etag } });
    expect(answer).toMatchObject({ status: 304, headers: { "x-amz-version-id": id } });
  });

  test("the last bytes of an empty object can be read", async () => {
    await ask("PUT /app/empty");
    expect(await ask("GET /app/empty", { unsigned: { range: "bytes=-8" } })).toMatchObject({ status: 206, text: "" });
  });

  test.each([
    ["0", undefined],
    ["Fri, 01 Jan 2100 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"],
  ])("for Expires: %s, mc gets %s", async (expires, expected) => {
    await ask("PUT /app/dated", { body: "x", headers: { expires } });
    const { status, headers } = await ask("GET /app/dated", {
      unsigned: { "user-agent": "MinIO (linux) minio-go/v7" },
    });
    expect([status, headers.expires]).toEqual([200, expected]);
  });

  test("a policy without statements closes the bucket", async () => {
    expect(await ask("PUT /app?policy", policyOf())).toMatchObject({ status: 204 });
    expect(await ask("GET /app/a", anonymous)).toMatchObject({ status: 403 });
  });
}

test("--minio-rules covers the first bucket, but no copy of another, and no internal one", async () => {
  await using cluster = await start(true);
  const { buckets } = await cluster.client();
  await buckets.create("restored", { ignoresMinioRules: true });
  await buckets.create(".internal");
  const meaningOf = async (name) => (await buckets.settings(name)).settings.policyMeaning;
  expect(await Promise.all(["files", "restored", ".internal"].map(meaningOf))).toEqual(["minio", undefined, undefined]);
});

describe("by default", () => {
  const warnings = {};
  const log = { ...silentLog, child: () => log, warn: (event, fields) => (warnings[event] = fields) };
  let cluster, fs, ask;

  beforeAll(async () => {
    cluster = await start(false, log);
    [fs, ask] = [await cluster.client(), callerOf(cluster.s3)];
    await ask("PUT /app");
    await ask("PUT /app?policy", unlisted("app"));
    await ask("PUT /app//users/1.png", { body: "picture" });
  });
  afterAll(() => cluster.close());

  test("the refusals, the log and doctor name the setting", async () => {
    const text = expect.stringContaining("--minio-rules");
    expect(await ask("GET /app")).toMatchObject({ status: 403, text });
    const missed = await ask("GET /app/users/1.png", anonymous);
    expect(missed).toMatchObject({ status: 404, text });
    expect(missed.text).toContain("<Message>The key exists only with a leading slash;");
    expect(await ask("GET /app", anonymous)).not.toMatchObject({ text });
    expect(await ask("GET /app/missing")).not.toMatchObject({ text });
    expect(warnings).toMatchObject({ "s3.key-denied": { reason: text }, "s3.slash-kept": { reason: text } });
    const bench = new CliBench(fs);
    await waitUntil("doctor has found both", async () => {
      const { out } = await bench.run(["doctor", "-o", "json"], { connectTo: () => cluster.client() });
      return out.match(/--minio-rules/g)?.length === 2;
    }).finally(() => bench.close());
  });

  test.each(["content-type=text/html", "content-disposition=inline"])("a public link cannot set %s", async (header) => {
    expect(await ask(`GET /app//users/1.png?response-${header}`, anonymous)).toMatchObject({ status: 400 });
  });

  test("the holder of a link cannot change or add a header", async () => {
    for (const unsigned of [{ "x-amz-tagging": "a=2" }, { "x-amz-acl": "public-read" }])
      expect(await ask("PUT /app/tagged?x-amz-tagging=a%3D1", { as: "link", unsigned })).toMatchObject({ status: 403 });
  });

  test("saving a policy again never changes whom its Deny binds", async () => {
    const statusAfter = async (change) => {
      await fs.buckets.setSettings("app", change);
      await ask("PUT /app?policy", unlisted("app"));
      return (await ask("GET /app")).status;
    };
    expect(await statusAfter({ policyMeaning: "minio" })).toBe(403);
    expect(await statusAfter({ policy: null })).toBe(200);
    // As in an imported bucket, only the policy itself has MinIO's meaning now.
    expect(await statusAfter({ policyMeaning: null })).toBe(200);
    const respelled = { ...statement("Deny", "s3:ListBucket", "app"), Principal: "*", Action: "s3:ListBucket" };
    const extended = policyOf(respelled, statement("Deny", "s3:DeleteObject", "app/*"));
    const statusesAfter = async (policy) => {
      expect(await ask("PUT /app?policy", policy)).toMatchObject({ status: 204 });
      return [(await ask("GET /app")).status, (await ask("DELETE /app/a")).status];
    };
    expect(await statusesAfter(extended)).toEqual([200, 403]);
    // Many applications save their policy at each start.
    expect(await statusesAfter(extended)).toEqual([200, 403]);
    const { text: body } = await ask("GET /app?policy");
    expect(JSON.parse(body)).toEqual(JSON.parse(extended.body));
    await fs.buckets.setSettings("app", { policyMeaning: "minio" });
    expect(await statusesAfter({ body })).toEqual([200, 403]);
  });
});
