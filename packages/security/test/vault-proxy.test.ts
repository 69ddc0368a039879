import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:https";
import { afterEach, expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { startForwardProxy } from "@quorumfs/test-support/s3";
import { VaultConnection } from "../src/adapters/vault-connection.js";

const outer = process.env;
afterEach(() => void (process.env = outer));

testWith("openssl")("Vault is reached through HTTPS_PROXY, also after a redirect, and is still verified", async () => {
  const names = "subjectAltName=DNS:standby.test,DNS:active.test";
  const args = `req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=vault -addext ${names}`.split(" ");
  const pem = execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  await using vault = createServer({ key: pem, cert: pem }, ({ headers, url }, response) => {
    if (headers.host.startsWith("standby")) response.writeHead(307, { location: `https://active.test:${port}${url}` });
    response.end('{"data":1}');
  });
  await once(vault.listen(0, "127.0.0.1"), "listening");
  const { port } = vault.address();
  await using proxy = await startForwardProxy();
  process.env = { HTTPS_PROXY: proxy.url };
  const callTrusting = (ca?: Buffer) => {
    const url = `https://standby.test:${port}/v1/transit`;
    const connection = new VaultConnection({ url, ca, token: async () => "token", timeoutMs: 60_000 });
    return connection.call("keys/a").finally(() => connection.close());
  };
  expect(await callTrusting(pem)).toEqual({ status: 200, answer: { data: 1 } });
  expect([...proxy.asked]).toEqual([`standby.test:${port}`, `active.test:${port}`]);
  await expect(callTrusting()).rejects.toThrow("through HTTPS_PROXY (DEPTH_ZERO_SELF_SIGNED_CERT)");
});

test("a burst of calls opens at most 64 tunnels, and closing fails them all", async () => {
  await using proxy = await startForwardProxy();
  proxy.tunnelStatus = undefined;
  process.env = { HTTPS_PROXY: proxy.url };
  const connection = new VaultConnection({ url: "https://vault.test/v1", token: async () => "t", timeoutMs: 600_000 });
  const calls = Promise.allSettled(Array.from({ length: 100 }, () => connection.call("keys/a")));
  await waitUntil("the tunnels are asked for", () => proxy.tunnels.size >= 64);
  expect(proxy.tunnels.size).toBe(64);
  connection.close();
  expect(new Set((await calls).map(({ status }) => status))).toEqual(new Set(["rejected"]));
});
