import { createHmac } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { binary, buildOnce, buildTimeoutMs, type Cluster, Program, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  client = await cluster.client();
}, buildTimeoutMs);

afterAll(() => cluster.close());

const start = (...args: readonly string[]) =>
  new Program(binary("client"), [...args, "-e", cluster.endpoints[0] ?? ""]);

const run = (...args: readonly string[]) => runInProcess([...args, "-e", cluster.endpoints[0] ?? ""]);

test("watch prints changes and says how to resume, until the feed is reset", async () => {
  await using watch = start("watch", "files/logs/");
  await watch.said("watching");
  await client.put("files/logs/a", "x");
  await watch.said(/put .* files\/logs\/a/);
  watch.signal("SIGINT");
  expect(await watch.ended).toMatchObject({ code: 130 });
  const resume = ["watch", "files/logs/", "--once", "--since", /--since (\S+)/.exec(watch.stderr)?.[1] ?? ""];
  await client.delete("files/logs/a");
  expect(JSON.parse((await run(...resume, "-o", "json")).stdout)).toMatchObject({ type: "delete", path: "logs/a" });

  expect((await run("feed", "off", "files")).stdout).toBe("files: off\n");
  expect((await run("feed", "on", "files", "--keep", "36h")).stdout).toBe("files: on, keeps changes for 36h\n");
  expect(await run(...resume)).toMatchObject({ code: 4, stderr: expect.stringContaining("has expired") });
}, 120_000);

test("a webhook gets signed S3 events, even if it fails at first and the sender is killed", async () => {
  const accepted: { headers: IncomingHttpHeaders; body: string }[] = [];
  let failures = Infinity;
  await using server = createServer((request, response) => {
    void text(request).then(
      (body) => {
        failures -= 1;
        if (failures < 0) accepted.push({ headers: request.headers, body });
        response.writeHead(failures < 0 ? 204 : 503).end();
      },
      () => undefined,
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [cursorFile, secretFile] = [join(cluster.dataDir, "cursor"), join(cluster.dataDir, "secret")];
  const { stdout: cursor } = await run("feed", "cursor", "files");
  writeFileSync(cursorFile, cursor);
  writeFileSync(secretFile, "sesame\n");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`;
  const args = ["watch", "files", "--cursor-file", cursorFile, "--webhook", url, "--webhook-secret-file", secretFile];
  const { file } = await client.put("files/in/a b+é", "abc");
  await client.put("files/gone", "");
  await client.delete("files/gone");

  await using killed = start(...args);
  await killed.said("status 503");
  killed.signal("SIGKILL");
  await killed.ended;
  expect(readFileSync(cursorFile, "utf8")).toBe(cursor);
  failures = 2;
  expect(await run(...args, "--once")).toMatchObject({ code: 0 });
  expect(await run(...args, "--once")).toMatchObject({ code: 0, stdout: "" });

  const object = { key: "in/a+b%2B%C3%A9", size: 3, eTag: `${file.etag.slice(-32)}-1` };
  expect(accepted.map(({ body }): unknown => JSON.parse(body))).toMatchObject([
    { Records: [{ eventName: "ObjectCreated:Put", s3: { bucket: { name: "files" }, object } }] },
    { Records: [{ eventName: "ObjectRemoved:Delete", s3: { object: { key: "gone" } } }] },
  ]);
  for (const { headers, body } of accepted) {
    const signature = createHmac("sha256", "sesame").update(`${String(headers["quorumfs-timestamp"])}.${body}`);
    expect(headers["quorumfs-signature"]).toBe(`sha256=${signature.digest("hex")}`);
  }
}, 120_000);

test("a webhook gets each version and delete marker that was written while the sender was down", async () => {
  const records: { eventName: string; s3: { object: { versionId: string } } }[] = [];
  await using server = createServer((request, response) => {
    void text(request).then((body) => response.end(String(records.push(...JSON.parse(body).Records))));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  await client.buckets.create("inbox", { versioning: "enabled" });
  const since = await client.watchCursor("inbox");
  const put = async () => `ObjectCreated:Put ${(await client.put("inbox/a", "")).file.versionId}`;
  const remove = async () => `ObjectRemoved:Delete ${(await client.delete("inbox/a")).versionId}`;
  const written = [await put(), await put(), await remove(), await put(), await remove()];
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await run("watch", "inbox", "--since", since, "--once", "--webhook", url)).toMatchObject({ code: 0 });
  expect(records.map(({ eventName, s3 }) => `${eventName} ${s3.object.versionId}`)).toEqual(written);
});
