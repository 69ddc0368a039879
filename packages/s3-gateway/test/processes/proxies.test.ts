/** Runs proxies with the configurations from docs/guides/S3.md. Only addresses and file names are changed. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { get as httpGet, type IncomingMessage } from "node:http";
import { Agent, request, type RequestOptions } from "node:https";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, type S3Client } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { clone, localPorts, mebibyte, type Program, sample, sha256, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { send } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { changing } from "../support/changed-requests.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
let cluster: GatewayCluster;
let certificate: string;
let privateKey: string;
let agent: Agent;
/** A second gateway, which has the certificate too and serves both HTTP and HTTPS. */
let secondGateway: string;
let firstGateway: { url: string; program: Program };
/** On Linux, every address of 127.0.0.0/8 is the machine's own. The proxies have 127.0.0.1. */
const [insider, outsider] = ["127.0.0.2", "127.0.0.3"];

beforeAll(async () => {
  cluster = await startGatewayCluster();
  certificate = join(cluster.directory, "fullchain.pem");
  privateKey = join(cluster.directory, "privkey.pem");
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", privateKey];
  const names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"];
  execFileSync("openssl", ["req", "-x509", ...key, ...names, "-out", certificate], { stdio: "ignore" });
  agent = new Agent({ ca: readFileSync(certificate), family: 4, keepAlive: true });
  await cluster.admin.buckets.create("office");
  await cluster.admin.put("office/plan", "a");
  const Condition = { IpAddress: { "aws:SourceIp": insider }, Bool: { "aws:SecureTransport": "true" } };
  const reading = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::office/*" };
  const policy = JSON.stringify({ Version: "2012-10-17", Statement: [{ ...reading, Condition }] });
  await cluster.admin.buckets.setSettings("office", { policy });
  const trusting = ["--trusted-proxy", "127.0.0.1"];
  const [first, second] = await Promise.all([
    cluster.startGateway("first", ...trusting),
    cluster.startGateway("second", ...trusting, "--tls-cert", certificate, "--tls-key", privateKey),
  ]);
  firstGateway = first;
  secondGateway = new URL(second.url).host;
});

afterAll(() => cluster[Symbol.asyncDispose]());

/** The manual's code block under this heading, with the replacements applied. */
function documented(heading: string, replacements: Record<string, string>): string {
  const page = readFileSync(join(clone, "docs/guides/S3.md"), "utf8");
  let block = new RegExp(`### ${heading}\n[^]*?\`\`\`\\w+\n([^]*?)\`\`\``).exec(page)?.[1] ?? "";
  const gateways = { "10.0.0.11:9000": new URL(firstGateway.url).host, "10.0.0.12:9000": secondGateway };
  for (const [from, to] of Object.entries({ ...gateways, ...replacements })) {
    expect(block).toContain(from);
    block = block.replaceAll(from, to);
  }
  return block;
}

/** Each function writes a proxy's configuration and returns the proxy's arguments. */
const proxies: Record<string, (file: string, port: number) => readonly string[]> = {
  nginx: (file, port) => {
    const site = documented("nginx", {
      "listen 443": `listen 127.0.0.1:${port}`,
      "/etc/ssl/s3/fullchain.pem": certificate,
      "/etc/ssl/s3/privkey.pem": privateKey,
    });
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (name) => `${name}_temp_path ${file}.${name};`,
    );
    const process = `daemon off; master_process off; pid ${file}.pid; events {}`;
    writeFileSync(file, `${process}\nhttp {\naccess_log off; ${paths.join(" ")}\n${site}}`);
    return ["-e", "stderr", "-c", file];
  },
  caddy: (file, port) => {
    const site = documented("Caddy", {
      "s3.example.com {": `https://localhost:${port} {\nbind 127.0.0.1\ntls ${certificate} ${privateKey}`,
    });
    writeFileSync(file, `{\nadmin off\nauto_https off\nocsp_stapling off\n}\n${site}`);
    return ["run", "--adapter", "caddyfile", "--config", file];
  },
  haproxy: (file, port) => {
    writeFileSync(`${file}.pem`, Buffer.concat([readFileSync(certificate), readFileSync(privateKey)]));
    writeFileSync(
      file,
      documented("HAProxy", { "bind :443": `bind 127.0.0.1:${port}`, "/etc/haproxy/s3.pem": `${file}.pem` }),
    );
    return ["-db", "-n", "100", "-f", file];
  },
  traefik: (file, port) => {
    const site = documented("Traefik", {
      "address: :443": `address: 127.0.0.1:${port}`,
      "s3.example.com": "localhost",
      "/etc/traefik/traefik.yml": `${file}.yml`,
      "/etc/ssl/s3/fullchain.pem": certificate,
      "/etc/ssl/s3/privkey.pem": privateKey,
    });
    writeFileSync(`${file}.yml`, `global: { checkNewVersion: false, sendAnonymousUsage: false }\n${site}`);
    return [`--configFile=${file}.yml`];
  },
};

/** Sends the path unchanged. `fetch` would resolve its dot segments. */
async function plainRequest(url: string, { body = "", ...options }: RequestOptions & { body?: string } = {}) {
  const { origin, port } = new URL(url);
  const sent = request({ host: "localhost", port, path: url.slice(origin.length), agent, ...options }).end(body);
  const [answer] = (await once(sent, "response")) as [IncomingMessage];
  return { status: answer.statusCode, body: await buffer(answer) };
}

async function uploadInParts(client: S3Client, Key: string): Promise<string | undefined> {
  const Body = sample(6 * mebibyte, 2);
  const { Location } = await new Upload({ client, params: { Bucket, Key, Body } }).done();
  expect(sha256((await cluster.admin.get(`${Bucket}/${Key}`)).content)).toBe(sha256(Body));
  return Location;
}

describe("without a proxy", () => {
  test("the Location of an upload over TLS begins with https", async () => {
    const endpoint = `https://localhost:${secondGateway.split(":")[1]}`;
    const client = cluster.s3Client({ endpoint, requestHandler: { httpsAgent: agent } });
    expect(await uploadInParts(client, "direct")).toBe(`${endpoint}/${Bucket}/direct`);
  });

  test("a gateway warns if a condition sees the address of a proxy that it does not trust", async () => {
    const headers = { "X-Forwarded-For": insider, "X-Forwarded-Proto": "https" };
    const sent = httpGet(`${firstGateway.url}/office/plan`, { localAddress: outsider, headers });
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    expect(answer.resume().statusCode).toBe(403);
    await firstGateway.program.said(`--trusted-proxy ${outsider}`);
  });

  test("a proxy that is not trusted does not lend its allowed address to its clients", async () => {
    const url = `https://localhost:${secondGateway.split(":")[1]}/office/plan`;
    const statusFor = async (headers) => (await plainRequest(url, { localAddress: insider, headers })).status;
    for (const headers of [{}, { "X-Forwarded-For": insider }]) expect(await statusFor(headers)).toBe(200);
    const ofOthers = [
      { "X-Forwarded-For": `${insider}, ${outsider}` },
      { "X-Forwarded-For": insider, "X-Real-IP": outsider },
      { Forwarded: `for="${outsider}:80";proto=https` },
      { Via: "1.1 proxy" },
    ];
    for (const headers of ofOthers) expect(await statusFor(headers)).toBe(403);
  });
});

for (const [name, configure] of Object.entries(proxies)) {
  // One proxy is enough for CI.
  if (!isSoak && name !== "nginx") continue;
  describeWith(name)(name, () => {
    let proxy: ChildProcess;
    let ended: Promise<unknown>;
    let endpoint: string;
    let client: S3Client;
    const s3 = (operation: string, input: object) => send(client, operation, { Bucket, ...input });
    const get = async (Key: string) => buffer((await s3("GetObject", { Key }))["Body"] as Readable);

    beforeAll(async () => {
      const home = join(cluster.directory, name);
      mkdirSync(home);
      const port = await localPorts(1);
      const env = { PATH: process.env["PATH"], HOME: home };
      proxy = spawn(name, configure(join(home, "config"), port), { env, stdio: ["ignore", "ignore", "pipe"] });
      ended = once(proxy, "close");
      let log = "";
      proxy.stderr?.on("data", (fragment) => (log += String(fragment)));
      endpoint = `https://localhost:${port}`;
      await waitUntil(`${name} is serving`, async () => {
        if (proxy.exitCode !== null) throw new Error(`${name} has ended:\n${log}`);
        return (await plainRequest(`${endpoint}/minio/health/live`).catch(() => undefined))?.status === 200;
      });
      client = cluster.s3Client({ endpoint, maxAttempts: 1, requestHandler: { httpsAgent: agent } });
    });

    afterAll(async () => {
      proxy.kill();
      await ended;
    });

    test.each(["plain", "a b+c&d=é%2F?#;", "/a//b/", "a/../b/./c", "line\nbreak\\", "é".repeat(500)])(
      "signed and presigned requests reach the key %j",
      async (odd) => {
        const Key = `${name}/${odd}`;
        await s3("PutObject", { Key, Body: "signed" });
        const listing = await s3("ListObjectsV2", { Prefix: Key });
        expect(listing).toMatchObject({ Contents: [{ Key }] });
        const read = await plainRequest(await getSignedUrl(client, new GetObjectCommand({ Bucket, Key })));
        expect(String(read.body)).toBe("signed");
        const url = await getSignedUrl(client, new PutObjectCommand({ Bucket, Key }));
        await plainRequest(url, { method: "PUT", body: "presigned" });
        expect(String(await get(Key))).toBe("presigned");
        await s3("DeleteObject", { Key });
      },
    );

    test("a policy sees the client's own address and protocol, whatever the client claims", async () => {
      const statusFor = async (localAddress: string, headers = {}) =>
        (await plainRequest(`${endpoint}/office/plan`, { localAddress, headers })).status;
      const lies = [
        { "X-Forwarded-For": insider },
        { "X-Forwarded-For": [insider, `${insider}, 127.0.0.1`] },
        { "X-Forwarded-For": insider, Connection: "X-Forwarded-For" },
        { X_Forwarded_For: insider, "X-Real-IP": insider, Forwarded: `for=${insider}` },
      ];
      // A client on the proxy's own machine has an address that the gateway trusts.
      for (const liar of [outsider, "127.0.0.1"]) {
        for (const headers of [{}, ...lies]) expect(await statusFor(liar, headers)).toBe(403);
      }
      expect(await statusFor(insider)).toBe(200);
      expect(await statusFor(insider, { "X-Forwarded-For": outsider, "X-Forwarded-Proto": "http" })).toBe(200);
    });

    test.each([
      ["HeadObject", { "content-length": "0" }],
      ["PutObject", { expect: "100-continue" }],
      ["DeleteObject", { "content-length": "0", expect: "100-continue" }],
    ])("%s may sign %j, which proxies drop", async (operation, headers) => {
      await s3("PutObject", { Key: name, Body: "a" });
      // The SDK itself never signs `Expect`.
      const { signer } = client.config;
      const signing = async () => {
        const sigV4 = await signer();
        return { sign: (request) => sigV4.sign(request, { signableHeaders: new Set(Object.keys(headers)) }) };
      };
      const other = cluster.s3Client({
        endpoint,
        maxAttempts: 1,
        requestHandler: { httpsAgent: agent },
        signer: signing,
      });
      changing(other, (request) => Object.assign(request.headers, headers));
      expect(await send(other, operation, { Bucket, Key: name, Body: "b" })).toHaveProperty("$metadata");
    });

    test("metadata passes through with underscores and dots in its names, and at its maximum size", async () => {
      const many = Array.from({ length: 120 }, (_, index) => [`key${index}`, "a".repeat(10)] as const);
      const Metadata = { file_name: "a", "app.version": "b", ...Object.fromEntries(many) };
      await s3("PutObject", { Key: name, Body: "a", Metadata });
      expect(await s3("HeadObject", { Key: name })).toMatchObject({ Metadata, ContentLength: 1 });
    });

    test("the proxy does not decompress a compressed object", async () => {
      const Body = gzipSync("a".repeat(1000));
      await s3("PutObject", { Key: name, Body, ContentEncoding: "gzip" });
      expect(await get(name)).toEqual(Body);
    });

    test("a large object is streamed in one request", async () => {
      const content = sample(5 * mebibyte, 1);
      await s3("PutObject", { Key: name, Body: Readable.from([content]), ContentLength: content.length });
      expect(sha256(await get(name))).toBe(sha256(content));
    });

    test("a multipart upload's Location is the address that the client used", async () => {
      expect(await uploadInParts(client, `${name}-parts`)).toBe(`${endpoint}/${Bucket}/${name}-parts`);
    });
  });
}
