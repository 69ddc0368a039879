import { createHash, randomBytes } from "node:crypto";
import { type ClientRequest, get, type IncomingMessage, request } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ask, openSocket } from "@quorumfs/test-support/console-requests";
import type { StoredFile } from "../../src/api/index.js";
import { downloadsMax, readRange, uploadsMax } from "../../src/routes/content.js";

const MiB = 2 ** 20;
/** More than the buffers of a connection take. */
const largeBytes = 16 * MiB;
const partBytes = 80_000;

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, console: true, superNode: { partitions: 16 } });
  url = cluster.consoleUrl ?? "";
  await (await cluster.client()).put("files/large", randomBytes(largeBytes));
});

afterAll(() => cluster.close());

const pathOf = (name: string) => `/api/files/content?bucket=files&path=${encodeURIComponent(name)}`;

/** Starts an upload; the caller writes its body. */
function beginUpload(name: string, size?: number): { asked: ClientRequest; answer: Promise<IncomingMessage> } {
  const headers = { "X-QuorumFS-Console": "1", ...(size !== undefined && { "Content-Length": String(size) }) };
  const asked = request(`${url}${pathOf(name)}`, { method: "PUT", headers, agent: false });
  const answer = new Promise<IncomingMessage>((resolve, reject) => {
    asked.on("response", resolve);
    asked.on("error", reject);
  });
  answer.catch(() => undefined);
  return { asked, answer };
}

async function textOf(response: IncomingMessage): Promise<string> {
  const fragments: Buffer[] = [];
  for await (const fragment of response as AsyncIterable<Buffer>) fragments.push(fragment);
  return Buffer.concat(fragments).toString("utf8");
}

function open(name: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    get(`${url}${pathOf(name)}`, { agent: false }, resolve).on("error", reject);
  });
}

const exists = async (name: string) => (await ask(url, `/api/files/stat?bucket=files&path=${name}`)).status === 200;

describe("transfers", () => {
  test("sends the whole file if it is overwritten just as its download is resumed", async () => {
    const fs = await cluster.client();
    const { file } = await fs.put("files/resumed", "old content");
    const racingClient = {
      async stat(name) {
        const before = await fs.stat(name);
        await fs.put(name, "new content");
        return before;
      },
      read: (name, options) => fs.read(name, options),
    };
    const headers = { range: "bytes=4-", "if-range": `"${file.version}"` };
    const { isPartial, result } = await readRange(racingClient, "files/resumed", { headers }, {});
    expect([isPartial, await new Response(result.body).text()]).toEqual([false, "new content"]);
  });

  test("streams a large upload and download without buffering them", async () => {
    const fragment = randomBytes(MiB);
    const fragments = 160;
    const hash = createHash("sha256");
    for (let index = 0; index < fragments; index += 1) hash.update(fragment);
    const etag = hash.digest("hex");
    // An earlier upload has reserved the shared buffers, which count in full although little of them is touched.
    const baseline = process.memoryUsage().arrayBuffers;
    let most = 0;
    function* content(): Generator<Buffer> {
      for (let index = 0; index < fragments; index += 1) {
        most = Math.max(most, process.memoryUsage().arrayBuffers);
        yield fragment;
      }
    }
    const { asked, answer } = beginUpload("huge");
    await pipeline(Readable.from(content()), asked);
    const stored = JSON.parse(await textOf(await answer)) as StoredFile;
    expect(stored.file).toMatchObject({ size: fragments * MiB, etag });
    const back = createHash("sha256");
    for await (const chunk of (await open("huge")) as AsyncIterable<Buffer>) {
      most = Math.max(most, process.memoryUsage().arrayBuffers);
      back.update(chunk);
    }
    expect(back.digest("hex")).toBe(etag);
    // This covers the client, the console, the DataNode and this test together.
    expect(most - baseline).toBeLessThan(128 * MiB);
  });

  test("an aborted upload stores nothing and frees its slot", async () => {
    for (let round = 0; round < uploadsMax + 1; round += 1) {
      const { asked } = beginUpload("cut", 8 * MiB);
      await new Promise<void>((resolve) => asked.write(randomBytes(partBytes), () => resolve()));
      asked.destroy();
    }
    await waitUntil(
      "an upload is taken again",
      async () => (await ask(url, pathOf("next"), { method: "PUT", body: "x" })).status === 200,
    );
    expect(await exists("cut")).toBe(false);
  });

  test("rejects an upload over the concurrency limit immediately, with Retry-After", async () => {
    const held = Array.from({ length: uploadsMax }, (_, index) => beginUpload(`held-${index}`, 2 * partBytes));
    for (const { asked } of held)
      await new Promise<void>((resolve) => asked.write(randomBytes(partBytes), () => resolve()));
    await waitUntil("it is refused", async () => {
      const { status, json, headers } = await ask(url, pathOf("more"), { method: "PUT", body: "x" });
      if (status === 200) return false;
      expect(status).toBe(429);
      expect(json).toMatchObject({ code: "resource_exhausted" });
      expect(Number(headers["retry-after"])).toBeGreaterThan(0);
      return true;
    });
    // Reads are not affected.
    expect((await ask(url, "/api/files?bucket=files")).status).toBe(200);
    for (const { asked } of held) asked.end(randomBytes(partBytes));
    for (const { answer } of held) expect((await answer).statusCode).toBe(200);
  });

  test("an abandoned download ends at once and frees its slot", async () => {
    for (let round = 0; round < downloadsMax + 1; round += 1) {
      const response = await open("large");
      expect(response.statusCode).toBe(200);
      response.destroy();
    }
    await waitUntil("one is served again", async () => (await ask(url, pathOf("next"))).status === 200);
  });

  test("a paused download blocks nothing else, and then completes", async () => {
    const response = await open("large");
    response.pause();
    const client = await cluster.client();
    // Another file gets through while this download is stalled by backpressure.
    await client.put("files/meanwhile", randomBytes(4 * MiB));
    let bytes = 0;
    for await (const fragment of response as AsyncIterable<Buffer>) bytes += fragment.length;
    expect(bytes).toBe(largeBytes);
  });

  test("stores nothing if the body is shorter than its Content-Length", async () => {
    const socket = await openSocket(url);
    const ended = new Promise<void>((resolve) => socket.on("close", () => resolve()));
    socket.on("error", () => undefined).resume();
    const headers = "Host: localhost\r\nX-QuorumFS-Console: 1\r\nContent-Length: 100";
    socket.end(`PUT ${pathOf("short")} HTTP/1.1\r\n${headers}\r\n\r\ntoo short`);
    await ended;
    expect(await exists("short")).toBe(false);
  });
});
