/** S3 clients that pause, at a gateway in this process. `npm run bench -- slow` measures time and memory. */
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { get, request } from "node:http";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { startInProcessGateway } from "@quorumfs/test-support/s3";

const mebibyte = 1024 * 1024;
const content = randomBytes(24 * mebibyte);
const gateways = [];
let cluster, fs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  fs = await cluster.client();
  await fs.buckets.setSettings("files", {
    policy: JSON.stringify({
      Version: "2012-10-17",
      Statement: [
        { Effect: "Allow", Principal: "*", Action: ["s3:GetObject", "s3:PutObject"], Resource: "arn:aws:s3:::files/*" },
      ],
    }),
  });
});

afterAll(async () => {
  for (const gateway of gateways) await gateway.close();
  await cluster.close();
});

/** @returns the URL of the bucket */
async function startGateway(config = {}): Promise<string> {
  gateways.push(await startInProcessGateway(fs, config));
  return `${gateways.at(-1).url}/files`;
}

/** Sends all but the last byte. @returns a function that sends it, and returns the status */
async function pausedUpload(url: string, bytes: Buffer): Promise<() => Promise<number>> {
  const headers = { "Content-Length": bytes.length, Expect: "100-continue" };
  const upload = request(url, { method: "PUT", headers, agent: false });
  const answer = once(upload, "response");
  await once(upload, "continue");
  await new Promise((resolve) => upload.write(bytes.subarray(0, -1), resolve));
  return async () => {
    upload.end(bytes.subarray(-1));
    return (await answer)[0].resume().statusCode;
  };
}

test("paused uploads with more than fits into memory let another one pass, and then arrive whole", async () => {
  const url = await startGateway();
  const bodies = Array.from({ length: 24 }, (_, index) => content.subarray(index, 3 * mebibyte));
  const paused = await Promise.all(bodies.map((bytes, index) => pausedUpload(`${url}/${index}`, bytes)));
  expect((await fetch(`${url}/fast`, { method: "PUT", body: content.subarray(0, 5 * mebibyte) })).status).toBe(200);
  expect(await Promise.all(paused.map((finish) => finish()))).toEqual(bodies.map(() => 200));
  for (const [index, bytes] of bodies.entries()) {
    expect(bytes.equals((await fs.get(`files/${index}`)).content)).toBe(true);
  }
});

test("transfers beyond the limit get SlowDown at once, until one has ended", async () => {
  const url = await startGateway({ transfersMax: 1 });
  await fs.put("files/large", content);
  const finishUpload = await pausedUpload(`${url}/small`, content.subarray(0, 10));
  const [download] = await once(get(`${url}/large`, { agent: false }), "response");
  const requests = [{ method: "PUT", body: "x" }, { method: "GET" }];
  for (const init of requests) {
    const response = await fetch(`${url}/small`, init);
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining("<Code>SlowDown<")]);
  }
  expect([await finishUpload(), content.equals(await buffer(download))]).toEqual([200, true]);
  for (const init of requests) expect((await fetch(`${url}/small`, init)).status).toBe(200);
});

const customerKey = randomBytes(32);
const encryption = {
  "X-Forwarded-Proto": "https",
  "x-amz-server-side-encryption-customer-algorithm": "AES256",
  "x-amz-server-side-encryption-customer-key": customerKey.toString("base64"),
  "x-amz-server-side-encryption-customer-key-md5": hash("md5", customerKey, "base64"),
};

test.each([
  { kind: "plain downloads", method: "GET", headers: {}, admitted: 7 },
  { kind: "encrypted downloads", method: "GET", headers: encryption, admitted: 2 },
  { kind: "plain uploads", method: "PUT", headers: {}, admitted: 7 },
  { kind: "encrypted uploads", method: "PUT", headers: encryption, admitted: 3 },
])(
  "$kind get SlowDown once others take the memory, while small requests pass",
  async ({ method, headers, admitted }) => {
    const url = await startGateway({ transferBytesMax: 1.75 * mebibyte, trustedProxies: ["127.0.0.1"] });
    const put = async (name: string, body: Buffer) =>
      (await fetch(`${url}/${name}`, { method: "PUT", headers, body })).status;
    if (method === "GET") expect(await put("video", content)).toBe(200);
    const begin = async () => {
      const length = method === "PUT" && { "Content-Length": mebibyte, Expect: "100-continue" };
      const transfer = request(`${url}/video`, { method, headers: { ...headers, ...length }, agent: false });
      transfer.on("error", noop).flushHeaders();
      const [response] = await Promise.race(["continue", "response"].map((event) => once(transfer, event)));
      expect(response?.statusCode ?? 200).toBe(200);
      return transfer;
    };
    const transfers = [];
    while (transfers.length < admitted) transfers.push(await begin());
    const another = () =>
      fetch(`${url}/video`, { method, headers, body: method === "PUT" ? content.subarray(0, mebibyte) : null });

    const refusal = await another();
    expect([refusal.status, await refusal.text()]).toEqual([503, expect.stringMatching(/<Code>SlowDown<.*memory/)]);
    expect(await put("note", content.subarray(0, 1000))).toBe(200);
    expect((await (await fetch(`${url}/note`, { headers })).bytes()).length).toBe(1000);

    for (const transfer of transfers) transfer.destroy();
    await waitUntil("the memory has been given back", async () => {
      const response = await another();
      await response.body?.cancel();
      return response.ok;
    });
  },
);
