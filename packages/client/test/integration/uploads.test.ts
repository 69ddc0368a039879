/** Tests multipart uploads by several clients, while nodes die and other clients write. */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs, UploadedPart } from "@quorumfs/client";
import { chunkBytesMax } from "@quorumfs/core";
import { type Cluster, inFragments, same, sample, sha256, startCluster } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;
let uploadId: string;
let name: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, replicas: 3, superNode: { partitions: 8 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

beforeEach(() => {
  uploadId = randomBytes(16).toString("hex");
  name = `files/${uploadId}`;
});

/** None fits into a record, and the second has two chunks. */
const contents = [sample(400_000, 1), sample(chunkBytesMax + 1, 2), sample(150_001, 3)];
const whole = Buffer.concat(contents);

function part(number: number, from: QuorumFs = client): Promise<UploadedPart> {
  const content = inFragments(contents[number - 1] ?? Buffer.alloc(0), 300_000);
  return from.uploads.part(name, { uploadId, number, content });
}

async function contentOf(file: string): Promise<Uint8Array> {
  return (await client.get(file)).content;
}

describe("an upload in parts", () => {
  test("can be sent by two clients, with a duplicate part, and completed twice by two other clients", async () => {
    const [one, two, three, four] = await Promise.all([1, 2, 3, 4].map(() => cluster.client()));
    if (!one || !two || !three || !four) throw new Error("there are four clients");
    const spoilt = await one.uploads.part(name, { uploadId, number: 2, content: sample(200_000, 9) });
    const parts = await Promise.all([part(1, one), part(2, two), part(3, one)]);
    expect(spoilt.number).toBe(2);
    await expect(client.stat(name)).rejects.toMatchObject({ code: "not_found" });
    const { file } = await three.uploads.complete(name, { uploadId, parts, attributes: { a: "1" }, ifAbsent: true });
    expect(file).toMatchObject({ size: whole.length, attributes: { a: "1" } });
    expect(same(await contentOf(name), whole)).toBe("same");
    const again = await four.uploads.complete(name, { uploadId, parts, attributes: { a: "1" }, ifAbsent: true });
    expect(again.file).toEqual(file);
    await client.put(name, "other");
    const late = await four.uploads.complete(name, { uploadId, parts, mayHaveRun: true });
    expect(late.file.version).toBe(file.version);
    expect(Buffer.from(await contentOf(name)).toString()).toBe("other");
  });

  test("keeps its parts for another attempt if its condition fails", async () => {
    const { file } = await client.put(name, "old");
    const parts = [await part(1), await part(3)];
    const refused = { code: "precondition_failed" };
    const options = { uploadId, parts, mayHaveRun: true };
    await expect(client.uploads.complete(name, { ...options, ifAbsent: true })).rejects.toMatchObject(refused);
    await expect(client.uploads.complete(name, { ...options, ifMatch: "0".repeat(64) })).rejects.toMatchObject(refused);
    await client.uploads.complete(name, { ...options, ifVersion: file.version });
    expect(same(await contentOf(name), Buffer.concat([contents[0], contents[2]]))).toBe("same");
  });

  test("can replace a file that has had many versions", async () => {
    const parts = [await part(1), await part(3)];
    for (let version = 0; version < 20; version += 1) await client.put(name, `version ${version}`);
    const other = await cluster.client();
    const { file } = await other.uploads.complete(name, { uploadId, parts, mayHaveRun: true });
    expect(file.size).toBe(contents[0].length + contents[2].length);
  });

  test("yields a normal file that supports append, copy, attributes, overwrite and delete", async () => {
    const parts = [await part(1), await part(2), await part(3)];
    const { file } = await client.uploads.complete(name, { uploadId, parts });
    expect((await client.setAttributes(name, { b: "2" }, { ifMatch: file.etag })).file.etag).toBe(file.etag);
    const copy = await client.copy(name, "files/copy");
    expect(copy.file).toMatchObject({ etag: file.etag, attributes: { b: "2" } });
    expect(same(await contentOf("files/copy"), whole)).toBe("same");
    const appended = Buffer.concat([whole, Buffer.from("!")]);
    const { file: longer } = await client.append(name, "!");
    expect(longer).toMatchObject({ etag: sha256(appended), attributes: { b: "2" } });
    expect(same(await contentOf(name), appended)).toBe("same");
    const shared = await client.setAttributes(name, {});
    expect(shared.file).toMatchObject({ etag: longer.etag, attributes: {} });
    expect(same(await contentOf(name), appended)).toBe("same");
    await client.append(name, "!");
    await client.put(name, "small");
    await client.delete(name);
    expect(same(await contentOf("files/copy"), whole)).toBe("same");
  });

  test("accepts tiny parts, and refuses a part that was not stored for this upload", async () => {
    const content = ["a", "", "bc"];
    const parts = await Promise.all(
      content.map((text, index) => client.uploads.part(name, { uploadId, number: index + 1, content: text })),
    );
    const { file } = await client.uploads.complete(name, { uploadId, parts });
    expect(file.etag).toBe(sha256(Buffer.from("abc")));
    const elsewhere = await part(3);
    const otherUpload = randomBytes(16).toString("hex");
    await expect(
      client.uploads.complete("files/other", { uploadId: otherUpload, parts: [elsewhere] }),
    ).rejects.toMatchObject({ code: "invalid_argument", message: expect.stringContaining("part 3") });
    await expect(client.stat("files/other")).rejects.toMatchObject({ code: "not_found" });
    await client.uploads.renew(name, { uploadId, parts });
  });

  test("has its unreferenced parts deleted when their lease expires", async () => {
    const dataNode = { uploadLeaseMs: 3_000, retireAfterMs: 0 };
    await using other = await startCluster({ nodes: 1, dataNode, superNode: { partitions: 8 } });
    const own = await other.client();
    const content = sample(200_000, 5);
    // On a busy machine, the lease may end first. That only leaves more parts to delete.
    await other.waitUntil("an upload is completed within its lease", async () => {
      uploadId = randomBytes(16).toString("hex");
      const [, second] = await Promise.all(
        [1, 2].map((number) => own.uploads.part(name, { uploadId, number, content })),
      );
      return own.uploads.complete(name, { uploadId, parts: [second] });
    });
    await own.uploads.part("files/abandoned", { uploadId: "0".repeat(32), number: 1, content: sample(200_000, 4) });
    await other.waitUntil("only the chunks of the file are left", async () =>
      (await own.nodes()).every(({ load }) => load?.chunks === 1 && load.reclaimableBytes === 0),
    );
    expect(same((await own.get(name)).content, content)).toBe("same");
  });

  // The last two tests stop DataNodes of the shared cluster.
  test("survives when a DataNode is killed between two parts", async () => {
    const first = await part(1);
    await cluster.kill(1);
    const parts = [first, await part(2), await part(3)];
    await client.uploads.complete(name, { uploadId, parts });
    expect(same(await contentOf(name), whole)).toBe("same");
    await cluster.restart(1);
    await cluster.waitUntil("the node has caught up", async () =>
      (await client.nodes()).every(({ load }) => load?.sync?.state === "in_sync"),
    );
    await cluster.kill(2);
    expect(same(await contentOf(name), whole)).toBe("same");
  });

  test("does not overwrite later writes if it is completed again after the record of its first completion is gone", async () => {
    const parts = [await part(1), await part(3)];
    await client.uploads.complete(name, { uploadId, parts });
    // More versions than a file's history records. DataNodes remember more, but only until they restart.
    for (let version = 0; version < 12; version += 1) await client.put(name, `version ${version}`);
    for (const { id } of cluster.nodes) await cluster.restart(id);
    const other = await cluster.client();
    let outcome;
    // An attempt that a node fails to answer, so soon after its restart, leaves the outcome unknown.
    await cluster.waitUntil("the outcome is known", async () => {
      outcome = await other.uploads.complete(name, { uploadId, parts }).catch((error: unknown) => error);
      return outcome.code !== "unknown_outcome";
    });
    expect(outcome).toMatchObject({ code: "invalid_argument" });
    expect(Buffer.from(await contentOf(name)).toString()).toBe("version 11");
  });
});
