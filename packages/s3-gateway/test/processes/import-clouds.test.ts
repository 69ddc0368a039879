/** `quorumfs import` from stand-ins that answer as the large clouds are known to. */
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { send } from "@quorumfs/test-support/s3";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

interface Stored {
  bytes: Buffer;
  partBytes?: number;
  isPacked?: boolean;
  versionId?: string;
}

/** @returns whether it has answered in place of a plain S3 store */
type Quirk = (call: {
  request: IncomingMessage;
  response: ServerResponse;
  query: URLSearchParams;
  object: Stored | undefined;
  headers: Record<string, string>;
}) => unknown;

const time = new Date("2024-01-01T00:00:00Z");
let cluster: GatewayCluster;
let buckets = 0;

beforeAll(async () => void (cluster = await startGatewayCluster()));
afterAll(() => cluster?.[Symbol.asyncDispose]());

const xml = (response: ServerResponse, root: string, text = "", status = 200) =>
  response.writeHead(status).end(`<${root}>${text}</${root}>`);

function etagOf({ bytes, partBytes }: Stored): string {
  if (!partBytes) return hash("md5", bytes);
  const sums = [];
  for (let at = 0; at < bytes.length; at += partBytes)
    sums.push(hash("md5", bytes.subarray(at, at + partBytes), "buffer"));
  return `${hash("md5", Buffer.concat(sums))}-${sums.length}`;
}

async function startStore(objects: Record<string, Stored>, quirk: Quirk) {
  const Bucket = `cloud-${(buckets += 1)}`;
  const etags = new Map(Object.values(objects).map((object) => [object, `"${etagOf(object)}"`]));
  const isVersioned = Object.values(objects).some(({ versionId }) => versionId);
  const entries = (tag: string) =>
    Object.entries(objects).map(
      ([key, object]) =>
        `<${tag}><Key>${key}</Key><VersionId>${object.versionId ?? "null"}</VersionId><IsLatest>true</IsLatest>` +
        `<LastModified>${time.toISOString()}</LastModified><ETag>${etags.get(object)}</ETag><Size>${object.bytes.length}</Size></${tag}>`,
    );
  const server = createServer((request, response) => {
    const { pathname, searchParams: query } = new URL(request.url, "http://store");
    const object = objects[pathname.split("/")[2]];
    const headers = {
      etag: etags.get(object),
      "last-modified": time.toUTCString(),
      ...(object?.isPacked && { "content-encoding": "gzip" }),
    };
    if (quirk({ request, response, query, object, headers })) return;
    if (pathname === "/")
      return xml(response, "ListAllMyBucketsResult", `<Buckets><Bucket><Name>${Bucket}</Name></Bucket></Buckets>`);
    if (query.has("versioning"))
      return xml(response, "VersioningConfiguration", isVersioned ? "<Status>Enabled</Status>" : "");
    if (query.has("uploads")) return xml(response, "ListMultipartUploadsResult");
    if (query.has("versions")) return xml(response, "ListVersionsResult", entries("Version").join(""));
    if (query.has("encoding-type")) return xml(response, "ListBucketResult", entries("Contents").join(""));
    if (!object) return xml(response, "Error", "<Code>NoSuchConfiguration</Code>", 404);
    if (query.has("tagging")) return xml(response, "Tagging", "<TagSet/>");
    if (query.has("acl")) return xml(response, "AccessControlPolicy");
    const { bytes, partBytes = bytes.length } = object;
    const part = Number(query.get("partNumber"));
    const from = part ? (part - 1) * partBytes : Number(/\d+/.exec(request.headers.range ?? "0")[0]);
    const body = bytes.subarray(from, part ? from + partBytes : undefined);
    const ofPart = part ? { "x-amz-mp-parts-count": Math.ceil(bytes.length / partBytes) } : {};
    response.writeHead(part || request.headers.range ? 206 : 200, {
      ...headers,
      ...ofPart,
      "content-length": body.length,
    });
    return response.end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    Bucket,
    async run(...flags: string[]) {
      const key = { AWS_ACCESS_KEY_ID: "reader", AWS_SECRET_ACCESS_KEY: "secret" };
      const { code, out, err } = await runCommand(cluster, ["import", url, "--again", ...flags], key);
      return { code, problems: out.match(/^problem: .*/gm) ?? [], err };
    },
    async expectCopied() {
      for (const [key, { bytes, isPacked }] of Object.entries(objects)) {
        const { content, file } = await cluster.admin.get(`${Bucket}/${key}`);
        expect([key, bytes.equals(content), file.attributes["content-encoding"]]).toEqual([
          key,
          true,
          isPacked && "gzip",
        ]);
      }
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

const succeeds = { code: 0, problems: [], err: "" };

test("the sizes of 1,000 parts are asked for several at a time, and no download waits for them", async () => {
  let [asked, open, openMax] = [0, 0, 0];
  const askedAtDownload = [];
  using store = await startStore({ disk: { bytes: randomBytes(999_500), partBytes: 1000 } }, (call) => {
    const { query, object, response } = call;
    if (object && query.size === 0) askedAtDownload.push(asked);
    if (!query.has("partNumber")) return;
    [asked, open] = [asked + 1, open + 1];
    openMax = Math.max(openMax, open);
    const end = response.end.bind(response);
    response.end = () => (setTimeout(() => ((open -= 1), end()), 5), response);
  });
  expect(await store.run()).toEqual(succeeds);
  await store.expectCopied();
  expect(askedAtDownload).toEqual([1000]);
  expect(openMax).toBeGreaterThan(1);
  const last = await send(cluster.s3Client(), "HeadObject", { Bucket: store.Bucket, Key: "disk", PartNumber: 1000 });
  expect(last).toMatchObject({ PartsCount: 1000, ContentLength: 500 });
});

test("a download that was closed while it waited for the object's tags is taken up again", async () => {
  let waiting: ServerResponse | undefined;
  using store = await startStore(
    { a: { bytes: randomBytes(1000) } },
    ({ request, response, query, object, headers }) => {
      if (query.has("tagging")) waiting?.destroy();
      if (!object || query.size > 0 || request.headers.range) return false;
      waiting = response.writeHead(200, { ...headers, "content-length": 1000 });
      waiting.flushHeaders();
      return true;
    },
  );
  expect(await store.run()).toEqual(succeeds);
  await store.expectCopied();
});

test("as Google: a bucket with uniform access has no ACLs to lose, and any other refusal shows its details", async () => {
  let details = "Cannot get legacy ACL for an object when uniform bucket-level access is enabled.";
  using store = await startStore({ a: { bytes: Buffer.from("a") } }, ({ response, query }) => {
    if (query.has("object-lock")) return xml(response, "Error", "<Code>ObjectLockConfigurationNotFound</Code>", 400);
    const error = `<Code>InvalidArgument</Code><Message>Invalid argument.</Message><Details>${details}</Details>`;
    return query.has("acl") && xml(response, "Error", error, 400);
  });
  for (const flags of [[], ["--verify"]]) expect(await store.run(...flags)).toEqual(succeeds);
  await store.expectCopied();

  details = "The project is suspended.";
  const problem = expect.stringMatching(/ACL.*Invalid argument\. The project is suspended.*--allow-loss acl/);
  expect(await store.run("--verify")).toMatchObject({ code: 9, problems: [problem, problem] });
});

test.each([
  ["with a weak ETag and no length", { isWeak: true, hasLength: false }],
  ["with its ETag and no length", { isWeak: false, hasLength: false }],
  ["with its ETag and the unpacked length", { isWeak: false, hasLength: true }],
])("as R2: gzip that the store unpacks %s arrives packed, and what it packs arrives plain", async (_, how) => {
  const text = Buffer.from(randomBytes(2000).toString("hex"));
  const objects = { packed: { bytes: gzipSync(text), isPacked: true }, plain: { bytes: text } };
  let breaks = true;
  using store = await startStore(objects, ({ request, response, query, object, headers }) => {
    if (!object || query.size > 0) return false;
    const acceptsGzip = request.headers["accept-encoding"] === "gzip";
    const weak = `W/${headers.etag}`;
    if (object.isPacked && !acceptsGzip) {
      const { "content-encoding": _encoding, ...others } = headers;
      const length = how.hasLength && { "content-length": text.length };
      return response
        .writeHead(200, { ...others, ...length, ...(how.isWeak && { etag: weak }) })
        .end(gunzipSync(object.bytes));
    }
    if (!object.isPacked && acceptsGzip)
      return response.writeHead(200, { ...headers, etag: weak, "content-encoding": "gzip" }).end(gzipSync(text));
    if (request.method === "HEAD") return response.writeHead(200, headers).end();
    if (!object.isPacked || !breaks || request.headers.range) return false;
    response.writeHead(200, { ...headers, "content-length": object.bytes.length });
    response.write(object.bytes.subarray(0, 100), () => response.socket?.end());
    return true;
  });
  expect(await store.run()).toEqual(succeeds);
  breaks = false;
  for (const flags of [[], ["--verify"], ["--verify", "--no-content"]])
    expect(await store.run(...flags)).toEqual(succeeds);
  await store.expectCopied();
});

test("grants to other accounts, ids that cannot be kept and accounts that were asked for are losses", async () => {
  const grant = (who: string) => `<Grant><Grantee>${who}</Grantee><Permission>READ</Permission></Grant>`;
  const grants =
    grant("<ID>partner</ID>") + grant("<URI>http://acs.amazonaws.com/groups/global/AuthenticatedUsers</URI>");
  using store = await startStore(
    { a: { bytes: Buffer.from("a"), versionId: "short" } },
    ({ response, query, object }) =>
      object &&
      query.has("acl") &&
      xml(response, "AccessControlPolicy", `<AccessControlList>${grants}</AccessControlList>`),
  );
  const problems = [/--allow-loss version-ids/, /READ for partner;.*--allow-loss acl/].map((one) =>
    expect.stringMatching(one),
  );
  for (const flags of [[], ["--verify"]]) expect(await store.run(...flags)).toMatchObject({ code: 9, problems });
  expect((await cluster.admin.stat(`${store.Bucket}/a`)).file.attributes["s3:acl"]).toBe("authenticated-read");
  const allowed = ["--verify", "--allow-loss", "acl,version-ids"];
  expect(await store.run(...allowed)).toEqual(succeeds);
  expect((await store.run(...allowed, "--accounts")).problems).toEqual([expect.stringContaining("--allow-loss users")]);
});
