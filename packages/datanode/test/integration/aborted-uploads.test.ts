/** Tests listing and aborting unfinished uploads. An abort must never damage a file. */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { KeepNotices } from "../../src/content/files/keep-notices.js";

const content = sample(4 * mebibyte + 200_000, 1);
let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, replicas: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
});
afterAll(() => cluster.close());

const newId = () => randomBytes(16).toString("hex");
const listed = async (prefix: string) => (await client.uploads.list("files", { prefix })).uploads;

/** Content that throws once its first chunk is stored. */
async function* failingContent(prefix: string) {
  yield sample(4 * mebibyte + 1, 2);
  await cluster.waitUntil(
    "the first chunk has all its copies",
    async () => (await listed(prefix))[0]?.storedBytes === 12 * mebibyte,
  );
  throw new Error("the source broke off");
}

test("an interrupted put is listed until it is aborted, and can then be sent again", async () => {
  const requestId = newId();
  await expect(client.put("files/a", failingContent("a"), { requestId })).rejects.toThrow("broke off");
  const [upload] = await listed("a");
  expect(upload).toMatchObject({ name: "files/a", uploadId: requestId, isS3: false });
  expect(Math.abs(Date.now() - Number(upload?.activeAt))).toBeLessThan(60_000);

  const aborted = await client.uploads.abort("files/a", { uploadId: requestId });
  expect(aborted).toEqual({ freedBytes: 12 * mebibyte, keptBytes: 0, isS3: false, unreachable: [] });
  expect(await listed("a")).toEqual([]);
  await client.put("files/a", content, { requestId, resume: true });
  expect(same((await client.get("files/a")).content, content)).toBe("same");
});

test("neither a failed append nor a failed non-resumable put leaves anything behind", async () => {
  await expect(client.append("files/b", failingContent("b"))).rejects.toThrow("broke off");
  await expect(client.put("files/b", failingContent("b"), { keepOnFailure: false })).rejects.toThrow("broke off");
  expect(await listed("b")).toEqual([]);
});

test("appends that lose a race leave nothing behind", async () => {
  const other = await cluster.client();
  const fragment = sample(200_000, 3);
  await Promise.all([client, other, client, other].map((writer) => writer.append("files/log", fragment)));
  await cluster.waitUntil("no upload is left", async () => (await listed("log")).length === 0);
  expect(same((await client.get("files/log")).content, Buffer.concat([fragment, fragment, fragment, fragment]))).toBe(
    "same",
  );
});

test("an upload that was aborted cannot be completed", async () => {
  const uploadId = newId();
  const parts = [await client.uploads.part("files/c", { uploadId, number: 1, content })];
  await client.uploads.abort("files/c", { uploadId });
  await expect(client.uploads.complete("files/c", { uploadId, parts })).rejects.toThrow("part 1");
  await expect(client.stat("files/c")).rejects.toMatchObject({ code: "not_found" });
});

test("a file survives the abort of its upload even if no DataNode knows that it was committed", async () => {
  const lostHints = jest.spyOn(KeepNotices.prototype, "notifyHolders").mockImplementation(() => undefined);
  const requestId = newId();
  await client.put("files/d", content, { requestId }).finally(() => lostHints.mockRestore());
  const { keptBytes } = await client.uploads.abort("files/d", { uploadId: requestId });
  expect(keptBytes).toBeGreaterThanOrEqual(2 * content.length);
  expect(same((await client.get("files/d")).content, content)).toBe("same");
});

test("an abort does not delete copies that a layout change has handed over", async () => {
  const uploadId = newId();
  const part = (number: number) => client.uploads.part("files/e", { uploadId, number, content: "x".repeat(1000) });
  await Promise.all(Array.from({ length: 40 }, (_, index) => part(index + 1)));
  await client.layout.remove(4);
  await cluster.waitUntil("DataNode 4 has left", async () => (await client.nodes()).length === 3, 240_000);
  expect(await client.uploads.abort("files/e", { uploadId })).toMatchObject({ freedBytes: 0 });
}, 300_000);
