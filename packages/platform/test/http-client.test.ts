import { execFileSync } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import { text } from "node:stream/consumers";
import { expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { startForwardProxy } from "@quorumfs/test-support/s3";
import { HttpClient } from "../src/adapters/http-client.js";

const tunnelTimeoutMs = 60_000;

async function listening(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(server, { port: server.address().port });
}

function get(client, url: string, proxy: string, signal = new AbortController().signal) {
  return client.send(new URL(url), { proxy: new URL(proxy), method: "GET", headers: {}, signal }).then(text);
}

testWith("openssl").each([
  ["127.0.0.2", "IP:127.0.0.2", "here"],
  ["[::1]", "IP:::1", "here"],
  ["store.test", "DNS:store.test", "here"],
  ["127.0.0.2", "DNS:localhost,IP:127.0.0.1", "ERR_TLS_CERT_ALTNAME_INVALID"],
  ["store.test", "DNS:localhost,IP:127.0.0.1", "ERR_TLS_CERT_ALTNAME_INVALID"],
])("in a tunnel to %s, a certificate for %s gives: %s", async (host, names, outcome) => {
  const args = `req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=store -addext subjectAltName=${names}`.split(" ");
  const pem = execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  await using server = await listening(https.createServer({ key: pem, cert: pem }, (_, answer) => answer.end("here")));
  await using proxy = await startForwardProxy();
  using client = new HttpClient({ tls: { ca: pem }, tunnelTimeoutMs });
  for (const url of [proxy.url, proxy.url.replace("127.0.0.1", "localhost")])
    expect(await get(client, `https://${host}:${server.port}`, url).catch(({ code }) => code)).toBe(outcome);
});

test("a refused tunnel is closed, and the error names the proxy without its password", async () => {
  await using proxy = await startForwardProxy();
  proxy.tunnelStatus = 407;
  using client = new HttpClient({ tunnelTimeoutMs });
  const error = await get(client, "https://store.test", proxy.url.replace("//", "//me:se%2Fcret@")).catch((e) => e);
  expect(error.message).toBe(`the proxy ${new URL(proxy.url).host} opens no tunnel: it answers with status 407`);
  expect(error.cause.message).not.toContain("cret");
  expect([...proxy.logins]).toEqual([`Basic ${btoa("me:se/cret")}`]);
  await waitUntil("the connection is closed", () => proxy.tunnels.size === 0);
});

test("a proxy's demand for a password is not the answer of a plain server", async () => {
  await using proxy = await listening(http.createServer((_, answer) => answer.writeHead(407).end()));
  using client = new HttpClient({ tunnelTimeoutMs });
  await expect(get(client, "http://store.test", `http://127.0.0.1:${proxy.port}`)).rejects.toThrow(
    `the proxy 127.0.0.1:${proxy.port} refuses the request: it answers with status 407`,
  );
});

test("the time limit covers the handshake in a tunnel", async () => {
  await using silent = await listening(net.createServer((socket) => socket.on("error", () => {}).resume()));
  await using proxy = await startForwardProxy();
  using client = new HttpClient({ tunnelTimeoutMs: 200 });
  await expect(get(client, `https://store.test:${silent.port}`, proxy.url)).rejects.toThrow("it does not answer");
});

test("a request that waits for its tunnel ends with its signal, or when the client is closed", async () => {
  await using proxy = await startForwardProxy();
  proxy.tunnelStatus = undefined;
  using client = new HttpClient({ tunnelTimeoutMs });
  const stop = new AbortController();
  const [first, second] = [stop.signal, undefined].map((signal) => get(client, "https://a.test", proxy.url, signal));
  await waitUntil("both have asked", () => proxy.tunnels.size === 2);
  stop.abort(new Error("enough"));
  await expect(first).rejects.toThrow("enough");
  client.close();
  await expect(second).rejects.toThrow("cancelled");
  await waitUntil("the connections are closed", () => proxy.tunnels.size === 0);
});
