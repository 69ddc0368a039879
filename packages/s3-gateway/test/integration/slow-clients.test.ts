/** S3 clients that pause, at a gateway in this process. `npm run bench -- slow` measures time and memory. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { get, request } from "node:http";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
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
