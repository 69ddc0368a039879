/** The connection to an S3 store, against servers on loopback that answer as the docs of AWS and Google say. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { gzipSync } from "node:zlib";
import { expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { startForwardProxy } from "@quorumfs/test-support/s3";
import { S3Client } from "../src/s3/s3-client.js";
import { S3Refusal } from "../src/s3/s3-refusal.js";
import { S3Retries } from "../src/s3/s3-retries.js";
import { s3StoreOf } from "../src/s3/s3-settings.js";

const clock = {
  after(_delayMs: number, action: () => void) {
    const immediate = setImmediate(action);
    return () => clearImmediate(immediate);
  },
};

const refuse = (response, status: number, code: string, headers = {}) =>
  response.writeHead(status, headers).end(`<Error><Code>${code}</Code><Message>no</Message></Error>`);

async function startStore(answer, { origin = "http://127.0.0.1", environment = {}, tls = undefined, ...more } = {}) {
  const requests = [];
  const listener = (request, response) => answer(request, response, requests.push(request));
  const server = tls ? createTlsServer(tls, listener) : createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { signal } = new AbortController();
  const { port } = server.address();
  const s3 = new S3Client({
    ...s3StoreOf(environment, { endpoint: `${origin}:${port}`, region: undefined }),
    bucket: "b",
    credentials: { accessKeyId: "key", secretAccessKey: "secret" },
    timeoutMs: 60_000,
    signal,
    retries: new S3Retries({ clock, random: { fraction: () => 0 }, signal }),
    ...more,
  });
  const close = async () => (s3.close(), server.close().closeAllConnections());
  return { s3, port, requests, [Symbol.asyncDispose]: close };
}

test("a store that asks to slow down gets eight attempts, even for the first request", async () => {
  await using store = await startStore((_, response, count) =>
    count < 8 ? refuse(response, 503, "SlowDown") : response.end("here"),
  );
  expect(String(await store.s3.read("a"))).toBe("here");
});

test("a store that stays down gets two attempts for each further request, until it is back", async () => {
  await using store = await startStore((_, response, count) =>
    count === 11 ? response.end() : refuse(response, 503, "ServiceUnavailable"),
  );
  const counts = [];
  for (let number = 0; number < 4; number += 1) {
    await store.s3.read("a").catch(() => undefined);
    counts.push(store.requests.length);
  }
  expect(counts).toEqual([8, 10, 11, 19]);
});

test("an address that has never answered gets two attempts", async () => {
  await using store = await startStore((request) => request.socket.destroy());
  await expect(store.s3.read("a")).rejects.toMatchObject({ code: "unavailable" });
  expect(store.requests).toHaveLength(2);
});

test("a body that breaks off is read again", async () => {
  await using store = await startStore((request, response, count) =>
    count > 1 ? response.end("whole") : response.write("wh", () => request.socket.destroy()),
  );
  expect(String(await store.s3.read("a"))).toBe("whole");
});

test("an expired token is a missing permission, and is not retried", async () => {
  await using store = await startStore((_, response) => refuse(response, 400, "ExpiredToken"));
  const message = expect.stringContaining("a new AWS_SESSION_TOKEN");
  await expect(store.s3.read("a")).rejects.toMatchObject({ code: "permission_denied", message });
  expect(store.requests).toHaveLength(1);
});

test("a bucket in another region is asked there from then on", async () => {
  await using store = await startStore(({ headers }, response) =>
    headers.authorization.includes("/eu-west-1/")
      ? response.end()
      : refuse(response, 301, "PermanentRedirect", { "x-amz-bucket-region": "eu-west-1" }),
  );
  await Promise.all([store.s3.put("a", Buffer.from("a")), store.s3.read("b")]);
  await store.s3.read("c");
  expect(store.requests).toHaveLength(5);
});

test.each([
  ["s3.amazonaws.com", "eu-west-1", "s3.eu-west-1.amazonaws.com"],
  ["s3-us-gov-west-1.amazonaws.com", "us-gov-east-1", "s3.us-gov-east-1.amazonaws.com"],
  ["s3.dualstack.us-east-1.amazonaws.com", "eu-west-1", "s3.dualstack.eu-west-1.amazonaws.com"],
  ["s3.eu-west-1.amazonaws.com", "us-east-1", "s3.us-east-1.amazonaws.com"],
  ["s3.shop.test", "eu-west-1", "s3.shop.test"],
  ["s3.amazonaws.com", "shop.test/", undefined],
])("the redirect from %s to the region %s names %s", (host, region, expected) => {
  const refusal = new S3Refusal({ status: 301, code: "", text: "", headers: { "x-amz-bucket-region": region } });
  expect(refusal.redirect({ endpoint: new URL(`https://${host}`), region: "us-east-1" })?.endpoint.host).toBe(expected);
});

test("an object that Google would unpack arrives as it is stored, and no other answer is compressed", async () => {
  const stored = gzipSync("text");
  await using store = await startStore(({ url, headers }, response) => {
    if (url === "/b/packed") response.setHeader("x-goog-stored-content-encoding", "gzip");
    if (headers["accept-encoding"] === "gzip") response.setHeader("content-encoding", "gzip").end(stored);
    else response.end("text");
  });
  expect(await store.s3.read("packed")).toEqual(stored);
  expect(String(await store.s3.read("plain"))).toBe("text");
});

test("plain requests go through HTTP_PROXY", async () => {
  await using proxy = await startForwardProxy();
  const options = { origin: "http://store.test", environment: { HTTP_PROXY: proxy.url } };
  await using store = await startStore((request, response) => request.pipe(response), options);
  for (const key of ["a b", "ü", "a/../c"]) await store.s3.put(key, Buffer.from("a"));
  expect(store.requests.map(({ url }) => url)).toEqual(["/b/a%20b", "/b/%C3%BC", "/b/a/../c"]);
  expect([...proxy.asked]).toEqual([`http://store.test:${store.port}`]);
});

testWith("openssl")("HTTPS goes through a tunnel of HTTPS_PROXY, whose refusal is not the store's", async () => {
  const args = "req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=store.test".split(" ");
  const pem = execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  await using proxy = await startForwardProxy();
  const options = {
    origin: "https://store.test",
    environment: { HTTPS_PROXY: proxy.url },
    tls: { key: pem, cert: pem },
  };
  const answer = (_, response) => response.end("here");
  await using trusted = await startStore(answer, { ...options, isInsecure: true });
  for (const key of ["a", "b"]) expect(String(await trusted.s3.read(key))).toBe("here");
  expect(new Set(trusted.requests.map(({ socket }) => socket)).size).toBe(1);
  expect([...proxy.asked]).toEqual([`store.test:${trusted.port}`]);

  await using untrusted = await startStore(answer, options);
  await expect(untrusted.s3.read("a")).rejects.toThrow(/certificate/);
  proxy.tunnelStatus = 404;
  await expect(untrusted.s3.head("a")).rejects.toThrow(/opens no tunnel: it answers with status 404/);
  proxy.tunnelStatus = undefined;
  await using impatient = await startStore(answer, { ...options, timeoutMs: 20 });
  await expect(impatient.s3.read("a")).rejects.toThrow(/opens no tunnel: it does not answer/);
});
