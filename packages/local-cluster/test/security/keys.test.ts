/** What keys with few rights can do, and what happens when a key or a right is taken away. */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { logIn, type QuorumFs } from "@quorumfs/client";
import { buildOnce, buildTimeoutMs } from "../processes/built.js";
import { SecureCluster } from "./secure-cluster.js";

let cluster: SecureCluster;
let admin: QuorumFs;

beforeAll(async () => {
  buildOnce();
  cluster = await SecureCluster.start({ nodes: 1 });
  admin = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

const denied = { code: "permission_denied" };
const mebibyte = 1024 * 1024;

async function clientOf(name: string, ...allow: readonly string[]): Promise<QuorumFs> {
  return cluster.client(await logIn(cluster.endpoint, await admin.keys.create(name, { allow })));
}

describe("a key that may only write", () => {
  let writer: QuorumFs;

  beforeAll(async () => {
    await admin.buckets.create("drop", { objectLock: {} });
    writer = await clientOf("writer", "write:drop");
  });

  test("learns nothing about a version by locking it", async () => {
    const { versionId } = (await admin.put("drop/held", "private", { attributes: { owner: "ada" } })).file;
    const { file } = await writer.lock("drop/held", { legalHold: true });
    expect(file).toMatchObject({ versionId, etag: "", size: 0, lock: { legalHold: true } });
    expect(file.attributes).toEqual({});
  });

  test("uploads a large file on a condition", async () => {
    const put = () => writer.put("drop/large", new Uint8Array(9 * mebibyte), { ifAbsent: true });
    await put();
    await expect(put()).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test("completes a small upload in parts, unless it does not know their content", async () => {
    const uploadId = "01".repeat(16);
    const first = await writer.uploads.part("drop/parts", { uploadId, number: 1, content: "one" });
    const second = await writer.uploads.part("drop/parts", { uploadId, number: 2, content: "two" });
    for (const proof of [undefined, second.proof]) {
      const parts = [{ ...first, proof }];
      await expect(writer.uploads.complete("drop/parts", { uploadId, parts })).rejects.toMatchObject(denied);
    }
    await writer.uploads.complete("drop/parts", { uploadId, parts: [first, second] });
    expect(Buffer.from((await admin.get("drop/parts")).content).toString()).toBe("onetwo");
  });
});

test("the transfers of a revoked key are refused, not unavailable", async () => {
  const client = await clientOf("transfers", "read,write:files");
  const content = new Uint8Array(mebibyte);
  await client.put("files/large", content);
  const handle = await client.open("files/large");
  const uploadId = "02".repeat(16);
  const parts = [await client.uploads.part("files/parts", { uploadId, number: 1, content })];
  await admin.keys.revoke("transfers");
  await expect(handle.read({ offset: 0, length: 1 })).rejects.toMatchObject(denied);
  await expect(client.uploads.renew("files/parts", { uploadId })).rejects.toMatchObject(denied);
  await expect(client.uploads.complete("files/parts", { uploadId, parts })).rejects.toMatchObject(denied);
  handle.close();
});
