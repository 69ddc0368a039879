/** Websites, through a gateway in this process. */
import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig } from "@quorumfs/s3-gateway";
import { startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";

const host = "127.0.0.1";
const IndexDocument = { Suffix: "index.html" };
const configuration = {
  IndexDocument,
  ErrorDocument: { Key: "404.html" },
  RoutingRules: [
    { Condition: { KeyPrefixEquals: "old/" }, Redirect: { ReplaceKeyPrefixWith: "" } },
    {
      Condition: { KeyPrefixEquals: "shop" },
      Redirect: { HostName: "shop.test", Protocol: "https", ReplaceKeyWith: "start", HttpRedirectCode: "307" },
    },
    {
      Condition: { KeyPrefixEquals: "app/", HttpErrorCodeReturnedEquals: "404" },
      Redirect: { ReplaceKeyPrefixWith: "#!/" },
    },
  ],
};
const clients = {};
let cluster, fs, gateway, s3Port, websitePort;

const s3 = (operation, input = {}, by = "admin") => send(clients[by], operation, { Bucket: "site", ...input });
const configure = (WebsiteConfiguration, Bucket = "site") => s3("PutBucketWebsite", { Bucket, WebsiteConfiguration });

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  fs = await cluster.client();
  s3Port = await freePorts({ host, count: 2, random: systemRandom() });
  websitePort = s3Port + 1;
  const admin = await fs.keys.create("admin", { allow: ["all:*"] });
  const writer = await fs.keys.create("writer", { allow: ["read,write:*"] });
  // With so few transfers, one that is never ended makes the later tests fail.
  const config = {
    port: s3Port,
    websitePort,
    websiteDomains: ["web.test"],
    domains: ["api.web.test"],
    transfersMax: 2,
    trustedProxies: [host],
    kms: { kind: "local", keys: { text: { reveal: () => `main:${"07".repeat(32)}` } } },
  };
  gateway = await startInProcessGateway(fs, config, { tlsNames: ["console.example"] });
  for (const key of [admin, writer]) clients[key.name] = gateway.client(key, { maxAttempts: 3 });
  await s3("CreateBucket");
  const statement = (Effect, path) => ({
    Effect,
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::site/${path}`,
  });
  await s3("PutBucketPolicy", {
    Policy: JSON.stringify({ Statement: [statement("Allow", "*"), statement("Deny", "private/*")] }),
  });
  await configure(configuration);
  for (const path of ["index.html", "404.html", "a ü/index.html", "app/main.js", "private/index.html"])
    await fs.put(`site/${path}`, path);
});

afterAll(async () => {
  await gateway?.close();
  await cluster.close();
});

async function visit(path, { site = "site.localhost", headers = {}, ...options } = {}) {
  const sent = request({
    host,
    port: websitePort,
    path,
    agent: false,
    headers: { host: site, ...headers },
    ...options,
  });
  const [response] = await once(sent.end(), "response");
  const body = await text(response);
  return {
    ...response.headers,
    body,
    outcome:
      `${response.statusCode} ${response.headers.location ?? /Code(?:: |>)(\w+)/.exec(body)?.[1] ?? body}`.trim(),
  };
}

const outcomeOf = async (path, options = {}) => (await visit(path, options)).outcome;

test.each([
  ["/", "200 index.html"],
  ["/?acl&versionId=1&X-Amz-Signature=x&sale=50%", "200 index.html"],
  ["/a%20%C3%BC/", "200 a ü/index.html"],
  ["/a%20%C3%BC?x=1", "302 /a%20%C3%BC/?x=1"],
  ["/missing", "404 404.html"],
  ["/minio/health/live", "404 404.html"],
  ["/private/", "403 404.html"],
  ["/private", "404 404.html"],
  ["/old/a%3Fb%0D?x=1", "301 /a%3Fb%0D?x=1"],
  ["/old//other.test", "301 /%2Fother.test"],
  ["/old/\\other.test", "301 /%5Cother.test"],
  ["/shop/cart", "307 https://shop.test/start"],
  ["/app/main.js", "200 app/main.js"],
  ["/app/users/7", "301 /#!/users/7"],
  ["/%ff", "400 InvalidURI"],
])("GET %s is answered with %s", async (path, expected) => expect(await outcomeOf(path)).toBe(expected));

test("ranges and conditions apply to a page, and not to the error document", async () => {
  const { etag, "content-type": type } = await visit("/");
  expect(type).toBe("text/html");
  expect(await outcomeOf("/", { headers: { range: "bytes=0-4" } })).toBe("206 index");
  expect(await outcomeOf("/", { headers: { range: "bytes=99-" } })).toBe("416 InvalidRange");
  expect(await outcomeOf("/", { headers: { "if-none-match": etag } })).toBe("304");
  expect(await outcomeOf("/missing", { headers: { range: "bytes=0-1", "if-none-match": "*" } })).toBe("404 404.html");
  expect(await visit("/", { method: "HEAD" })).toMatchObject({ outcome: "200", "content-length": "10" });
});

test("a site ignores credentials, takes no writes, and has its bucket's CORS rules", async () => {
  expect(await outcomeOf("/", { headers: { authorization: "Basic YTpi" } })).toBe("200 index.html");
  expect(await outcomeOf("/index.html", { method: "DELETE" })).toBe("405 MethodNotAllowed");
  await s3("PutBucketCors", {
    CORSConfiguration: { CORSRules: [{ AllowedOrigins: ["https://a.test"], AllowedMethods: ["GET"] }] },
  });
  const preflight = (origin) =>
    outcomeOf("/", { method: "OPTIONS", headers: { origin, "access-control-request-method": "GET" } });
  expect([await preflight("https://a.test"), await preflight("https://b.test")]).toEqual(["200", "403 AccessDenied"]);
});

test("an object's redirect is followed only by the site, only if it is public, and is not copied", async () => {
  const redirect = { Body: "", WebsiteRedirectLocation: "/new" };
  for (const Key of ["moved", "private/moved"]) await s3("PutObject", { Key, ...redirect });
  expect(await outcomeOf("/moved", { headers: { range: "bytes=5-", "if-none-match": "*" } })).toBe("301 /new");
  expect(await outcomeOf("/private/moved")).toBe("403 404.html");
  expect(await s3("HeadObject", { Key: "moved" })).toMatchObject({ WebsiteRedirectLocation: "/new" });
  await s3("CopyObject", { Key: "copy", CopySource: "site/moved" });
  expect(await outcomeOf("/copy")).toBe("200");
  await s3("CopyObject", { Key: "copy", CopySource: "site/copy", WebsiteRedirectLocation: "https://a.test/" });
  expect(await outcomeOf("/copy")).toBe("301 https://a.test/");
  await expect(s3("PutObject", { Key: "bad", ...redirect, WebsiteRedirectLocation: "new" })).rejects.toMatchObject({
    name: "InvalidRedirectLocation",
  });
});

test("on the S3 port, only the websites' domain has sites", async () => {
  expect(await outcomeOf("/", { port: s3Port, site: "Site.web.test:80" })).toBe("200 index.html");
  for (const site of ["site.localhost", "api.web.test", "site.api.web.test"]) {
    expect((await visit("/", { port: s3Port, site }))["content-type"]).toBe("application/xml");
  }
});

test("a bucket is served under its own name, unless the console may have that name", async () => {
  for (const Bucket of ["www.example", "console.example", "machine"]) {
    await s3("CreateBucket", { Bucket });
    await configure({ RedirectAllRequestsTo: { HostName: "a.test" } }, Bucket);
    const expected = Bucket === "www.example" ? "301 http://a.test/b?c" : "404 NoSuchWebsiteConfiguration";
    expect(await outcomeOf("/b?c", { site: `${Bucket}:8080` })).toBe(expected);
  }
  expect(await s3("GetBucketWebsite", { Bucket: "machine" })).toMatchObject({
    RedirectAllRequestsTo: { HostName: "a.test" },
  });
});

test.each([
  {},
  { IndexDocument: { Suffix: "a/b" } },
  { IndexDocument, RedirectAllRequestsTo: { HostName: "a.test" } },
  { RedirectAllRequestsTo: { HostName: "a.test/path" } },
  ...[
    {},
    { Protocol: "ftp" },
    { HostName: "a", HttpRedirectCode: "200" },
    { ReplaceKeyWith: "a", ReplaceKeyPrefixWith: "b" },
  ].map((Redirect) => ({ IndexDocument, RoutingRules: [{ Redirect }] })),
])("the configuration %j is refused", (invalid) =>
  expect(configure(invalid)).rejects.toMatchObject({ name: "InvalidArgument" }),
);

test("a gateway refuses to use one domain, or one port number, for both S3 and websites", () => {
  expect(() => s3GatewayConfig({ websiteDomains: ["localhost"] })).toThrow("web.localhost");
  expect(() => s3GatewayConfig({ port: 9000, websitePort: 9000 })).toThrow("--website-domain");
});

test("the configuration is returned as it was set, and a mere writer can neither read nor change it", async () => {
  expect(await s3("GetBucketWebsite")).toEqual({ ...configuration, $metadata: expect.anything() });
  for (const verb of ["Get", "Put", "Delete"]) {
    await expect(s3(`${verb}BucketWebsite`, { WebsiteConfiguration: configuration }, "writer")).rejects.toMatchObject({
      name: "AccessDenied",
    });
  }
});

test("a condition on tags decides about pages, redirects and the error document", async () => {
  const Condition = { StringEquals: { "s3:ExistingObjectTag/state": "live" } };
  const Statement = {
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: "arn:aws:s3:::site/*",
    Condition,
  };
  const { Policy } = await s3("GetBucketPolicy");
  await s3("PutBucketPolicy", { Policy: JSON.stringify({ Statement }) });
  await s3("PutObject", { Key: "news/index.html", Body: "news", Tagging: "state=live" });
  expect([await outcomeOf("/news"), await outcomeOf("/news/")]).toEqual(["302 /news/", "200 news"]);
  for (const path of ["/", "/moved"]) expect(await outcomeOf(path)).toBe("403 AccessDenied");
  await s3("PutBucketPolicy", { Policy });
});

test("a file with a named key is served decrypted, but only if it is public", async () => {
  for (const Key of ["named/index.html", "private/named"])
    await s3("PutObject", { Key, Body: "clear", ServerSideEncryption: "aws:kms" });
  expect([await outcomeOf("/named"), await outcomeOf("/named/")]).toEqual(["302 /named/", "200 clear"]);
  expect(await outcomeOf("/private/named")).toMatch(/^403 (?!clear)/);
});

test("a file that is encrypted with its owner's key is refused", async () => {
  // A key is accepted only over HTTPS.
  const viaProxy = (next) => (args) => {
    args.request.headers["x-forwarded-proto"] = "https";
    return next(args);
  };
  clients.admin.middlewareStack.add(viaProxy, { step: "build" });
  await s3("PutObject", {
    Key: "sealed",
    Body: "secret",
    SSECustomerAlgorithm: "AES256",
    SSECustomerKey: Buffer.alloc(32, 7),
  });
  expect(await outcomeOf("/sealed")).toBe("400 InvalidRequest");
});

test("a private error document is not shown, nor a private bucket, nor a deleted site", async () => {
  await configure({ IndexDocument, ErrorDocument: { Key: "private/index.html" } });
  expect(await outcomeOf("/missing")).toBe("404 NoSuchKey");
  await s3("DeleteBucketPolicy");
  expect(await outcomeOf("/")).toBe("403 AccessDenied");
  await s3("DeleteBucketWebsite");
  expect(await outcomeOf("/")).toBe("404 NoSuchWebsiteConfiguration");
});

test("the snapshot of a website is no website", async () => {
  const { readAs } = await fs.snapshots.create("site");
  await s3("HeadObject", { Bucket: readAs, Key: "index.html" });
  expect(await outcomeOf("/", { site: `${readAs}.localhost` })).toBe("404 NoSuchWebsiteConfiguration");
});

test("an error document may be written with a leading slash", async () => {
  await s3("CreateBucket", { Bucket: "slash" });
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::slash/*" }];
  await s3("PutBucketPolicy", { Bucket: "slash", Policy: JSON.stringify({ Statement }) });
  await configure({ IndexDocument, ErrorDocument: { Key: "/404.html" } }, "slash");
  await fs.put("slash/404.html", "gone");
  expect(await outcomeOf("/missing", { site: "slash.localhost" })).toBe("404 gone");
});
