/** Share links and the list of gateways, with a gateway in this process. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { AccessKeys, silentLog } from "@quorumfs/core";
import { websiteAddressText } from "@quorumfs/diagnostics";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

const credentials = new AccessKeys();
let cluster, fs, gateway;

function startGateway(config = {}) {
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  return startS3Gateway({ config: s3GatewayConfig(config), fs, credentials, ...ports });
}

/** Requests a link, after waiting for the gateway to know the current keys. */
async function follow({ url, method }, body = undefined) {
  for await (const keys of fs.keys.watch()) {
    credentials.install(keys);
    break;
  }
  const response = await fetch(url, { method, body });
  return { status: response.status, text: await response.text() };
}

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  fs = await cluster.client();
  gateway = await startGateway();
  await fs.put("files/a", "first");
});

afterAll(async () => {
  await gateway.close();
  await cluster.close();
});

test.each(["plain.txt", "a b+c%20/ü?#&=(1)*'!.txt", "/two//slashes/"])(
  "share links upload and download %s",
  async (path) => {
    const name = `files/${path}`;
    expect(await follow(await fs.share(name, { upload: true }), "sent")).toMatchObject({ status: 200 });
    expect(await follow(await fs.share(name))).toEqual({ status: 200, text: "sent" });
  },
);

test("a link works for one method and one file, and stops working when its key is disabled", async () => {
  const link = await fs.share("files/a", { validMs: 600_000 });
  expect(link.url).toContain("X-Amz-Expires=600&");
  expect(await follow({ ...link, method: "PUT" }, "other")).toMatchObject({ status: 403 });
  expect(await follow({ ...link, url: link.url.replace("/a?", "/plain.txt?") })).toMatchObject({ status: 403 });
  await fs.keys.disable(link.key);
  expect(await follow(link)).toMatchObject({ status: 403 });
  await expect(fs.share("files/a")).rejects.toMatchObject({ code: "permission_denied" });
  await fs.keys.enable(link.key);
});

test("the command line prints only the link, and lists the gateway", async () => {
  const bench = new CliBench(fs);
  const run = async (line) => (await bench.run(line.split(" "), { connectTo: () => cluster.client() })).out;
  const [link, gateways] = [await run("share files/a --expires 2h"), await run("gateway list")];
  bench.close();
  expect(link).toMatch(/^http\S+X-Amz-Expires=7200&\S+\n$/);
  expect(gateways).toMatch(new RegExp(`http://${gateway.address} +up`));
});

test("a link to a version still returns that version after an overwrite", async () => {
  await fs.buckets.create("kept", { versioning: "enabled" });
  const { versionId } = (await fs.put("kept/a", "old")).file;
  await fs.put("kept/a", "new");
  expect(await follow(await fs.share("kept/a", { versionId }))).toEqual({ status: 200, text: "old" });
});

test.each([
  ["files/missing", {}, "not_found"],
  ["missing/a", { upload: true }, "not_found"],
  ["files/a", { validMs: 8 * 86_400_000 }, "invalid_argument"],
  ["files/x/../a", { upload: true }, "invalid_argument"],
  ["files/a", { gatewayUrl: "https://example.com/s3" }, "invalid_argument"],
])("refuses a link that could not work: %s %j", async (name, options, code) => {
  await expect(fs.share(name, options)).rejects.toMatchObject({ code });
});

test("a gateway is listed until it stops, links use its public URL, and it reports the keys that were used", async () => {
  const second = await startGateway({ publicUrl: "https://s3.example.com" });
  expect(await fs.gateways.list()).toContainEqual(
    expect.objectContaining({ address: second.address, url: "https://s3.example.com", state: "up" }),
  );
  expect((await fs.share("files/a")).url).toMatch(/^https:\/\/s3\.example\.com\/files\/a\?/);
  await fs.keys.delete("share-links");
  const link = await fs.share("files/a", { gatewayUrl: `http://${second.address}` });
  expect((await fs.keys.list())[0].lastUsedAt).toBeUndefined();
  await follow(link);
  await second.close();
  expect((await fs.keys.list())[0].lastUsedAt).toBeDefined();
  expect(await fs.gateways.list()).toMatchObject([{ address: gateway.address, url: `http://${gateway.address}` }]);
});

test("bucket set says where a website is served, and doctor names the gateways that differ", async () => {
  const bench = new CliBench(fs);
  const run = async (line) => (await bench.run(line.split(" "), { connectTo: () => cluster.client() })).out;
  expect(await run("bucket set files --website")).toContain("not served: no running gateway has --website-port");
  const second = await startGateway({ websiteDomains: ["web.test"] });
  try {
    await waitUntil("it has reported", async () => (await fs.gateways.list()).length === 2);
    expect(await run("bucket settings files")).toContain(`at http://files.web.test:${second.address.split(":")[1]}/`);
    const { findings } = JSON.parse(await run("doctor --no-disk -o json"));
    expect(findings.filter(({ check }) => check === "gateways")).toMatchObject([
      { level: "warning", message: expect.stringMatching(`differ in --website-domain: .*off at ${gateway.address}`) },
    ]);
  } finally {
    bench.close();
    await second.close();
  }
});

test.each([
  ["site", "box:9000", "", "at http://site.localhost:8080/ on the gateway's machine"],
  ["site", "10.0.0.11:9000", "", "without a host name"],
  ["site", "10.0.0.11:9000", "web.test", "at http://site.web.test:8080/"],
  ["www.test", "10.0.0.11:9000", "", "at http://www.test:8080/"],
])("the website %s, on a port of its own at %s with the domain %j, is %s", (bucket, address, domain, expected) => {
  const settings = { "website-port": "8080", "website-domain": domain };
  expect(websiteAddressText(bucket, [{ address, url: `http://${address}`, state: "up", settings }])).toContain(
    expected,
  );
});

test("a gateway whose port is taken names the flag of each command that starts one", async () => {
  await expect(startGateway({ port: Number(gateway.address.split(":")[1]) })).rejects.toThrow(/--s3-port.*--address/);
});
