/** A new server with its defaults, and what a client does first. */
import dns from "node:dns";
import { once } from "node:events";
import { createServer } from "node:net";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { logIn } from "@quorumfs/client";
import { noop, splitAddress } from "@quorumfs/core";
import { connectAs, startCluster } from "@quorumfs/test-support";
import { testOnLinux } from "@quorumfs/test-support/needs";

let machine, key, port: number;

beforeAll(async () => {
  machine = await startCluster({ kind: "machine" });
  ({ key } = await machine.login());
  ({ port } = splitAddress(machine.endpoints[0]));
});

afterAll(() => machine.close());

test.each(["dns:///localhost", "ipv4:127.0.0.1:1,127.0.0.1"])("a client logs in at %s, and stores", async (host) => {
  await using client = await connectAs(`${host}:${port}`, key);
  const content = Buffer.alloc(2 ** 20, host);
  await client.put("files/large", content);
  expect(content.equals((await client.get("files/large")).content)).toBe(true);
});

testOnLinux("a login gets past an address that hangs", async () => {
  const hung = createServer((socket) => socket.on("error", noop).resume());
  await once(hung.listen(port, "127.0.0.2"), "listening");
  const found = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
  const lookup = jest.spyOn(dns, "lookup").mockImplementation((_name, _options, done) => done(null, found));
  const login = await logIn(`store.test:${port}`, key).finally(() => (lookup.mockRestore(), hung.close()));
  expect(login.authority).toContain("BEGIN CERTIFICATE");
});

test("a share link can do without a certificate, unless a policy asks for TLS", async () => {
  const client = await machine.client();
  await client.put("files/a", "hello");
  const urlFor = async (options) => (await client.share("files/a", options)).url;
  expect(await (await fetch(await urlFor({ prefersHttp: true }))).text()).toBe("hello");
  expect(await urlFor({})).toMatch(/^https:/);
  const Condition = { Bool: { "aws:SecureTransport": "false" } };
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:*", Resource: "arn:aws:s3:::files/*", Condition };
  await client.buckets.setSettings("files", { policy: JSON.stringify({ Statement }) });
  expect(await urlFor({ prefersHttp: true })).toMatch(/^https:/);
});
