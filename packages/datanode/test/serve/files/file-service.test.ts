import { afterEach, describe, expect, it } from "@jest/globals";
import { createHash } from "node:crypto";
import { inlineBytesMax } from "@quorumfs/core";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

const etagOf = (content: string) => Uint8Array.from(createHash("sha256").update(content).digest());
const idOf = (text: string) => new Uint8Array(16).fill(text.charCodeAt(0));
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

describe("file service (N=3 R=2 W=2)", () => {
  it("every node returns the content, version and etag that were put", async () => {
    cluster = await SmallCluster.start();
    const put = await cluster.files(0).put("a/b", "hello");
    for (const index of [0, 1, 2]) {
      const got = await cluster.files(index).get("a/b");
      expect(text(got.content)).toBe("hello");
      expect(got.file).toMatchObject({ path: "a/b", version: put.file?.version, size: 5 });
      expect(Uint8Array.from(got.file?.etag ?? [])).toEqual(etagOf("hello"));
    }
    expect(put.vote?.nodes.length).toBeGreaterThanOrEqual(2);
    expect([...(put.vote?.replicas ?? [])].sort()).toEqual([1, 2, 3]);
  });

  it("stat returns the metadata and attributes without content", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "hello", { attributes: new Map([["__proto__", "x"]]) });
    const { file } = await cluster.files(1).stat("a");
    expect(file).toMatchObject({ size: 5 });
    expect([...(file?.attributes ?? [])]).toEqual([["__proto__", "x"]]);
  });

  it("a deleted file is not found, and its version keeps rising when it is rewritten", async () => {
    cluster = await SmallCluster.start();
    const first = await cluster.files(0).put("a", "1");
    const deleted = await cluster.files(0).delete("a");
    await expect(cluster.files(1).get("a")).rejects.toMatchObject({ code: "not_found" });
    await expect(cluster.files(1).delete("a")).rejects.toMatchObject({ code: "not_found" });
    const second = await cluster.files(2).put("a", "2");
    expect(first.file?.version).toBeLessThan(deleted.version);
    expect(deleted.version).toBeLessThan(second.file?.version ?? 0);
  });

  it("applies a write only if its condition holds, and otherwise reports the current version", async () => {
    cluster = await SmallCluster.start();
    const files = cluster.files(0);
    const { file } = await files.put("a", "1", { condition: { $case: "ifAbsent", value: true } });
    const currentVersion = file?.version ?? 0;
    const absent = { condition: { $case: "ifAbsent", value: true } } as const;
    await expect(cluster.files(1).put("a", "2", absent)).rejects.toMatchObject({
      code: "precondition_failed",
      details: { currentVersion },
    });
    const other = { condition: { $case: "ifVersion", value: currentVersion + 7 } } as const;
    await expect(files.put("a", "2", other)).rejects.toMatchObject({ code: "precondition_failed" });
    await expect(files.put("b", "2", other)).rejects.toMatchObject({ details: { currentVersion: 0 } });
    await files.put("a", "3", { condition: { $case: "ifMatch", value: etagOf("1") } });
    expect(text((await files.get("a")).content)).toBe("3");
  });

  it("applies a request id only once when it is sent twice", async () => {
    cluster = await SmallCluster.start();
    const request = { requestId: idOf("x") };
    const first = await cluster.files(0).put("a", "1", request);
    const again = await cluster.files(1).put("a", "1", { ...request, mayHaveRun: true });
    expect(again.file?.version).toBe(first.file?.version);
  });

  it("a retried request gets its own version even if the file was overwritten since", async () => {
    cluster = await SmallCluster.start();
    const request = { requestId: idOf("x") };
    const first = await cluster.files(0).put("a", "1", request);
    await cluster.files(0).put("a", "other");
    const again = await cluster.files(1).put("a", "1", { ...request, mayHaveRun: true });
    expect(again.file).toMatchObject({ version: first.file?.version, size: 1 });
  });

  it("errors of a mutation carry its request id", async () => {
    cluster = await SmallCluster.start();
    await expect(cluster.files(0).delete("a", { requestId: idOf("x") })).rejects.toMatchObject({
      details: { requestId: "78".repeat(16) },
    });
  });

  const refused: readonly (readonly [string, (files: ReturnType<SmallCluster["files"]>) => Promise<unknown>])[] = [
    ["path with NUL", (files) => files.put("a\0b", "")],
    ["empty path", (files) => files.get("")],
    ["path of 1,025 bytes", (files) => files.put("x".repeat(1025), "")],
    ["bucket name with capitals", (files) => files.get("a", "Files")],
    ["content above the limit", (files) => files.put("a", "x".repeat(inlineBytesMax + 1))],
    ["etag that does not match the content", (files) => files.put("a", "x", { etag: etagOf("y") })],
    ["request id of 15 bytes", (files) => files.put("a", "x", { requestId: new Uint8Array(15) })],
    ["a retry without a request id", (files) => files.put("a", "x", { mayHaveRun: true })],
    ["if_version 0", (files) => files.put("a", "x", { condition: { $case: "ifVersion", value: 0 } })],
    [
      "if_match of 5 bytes",
      (files) => files.put("a", "x", { condition: { $case: "ifMatch", value: new Uint8Array(5) } }),
    ],
    ["a delete with if_absent", (files) => files.delete("a", { condition: { $case: "ifAbsent", value: true } })],
    [
      "129 attributes",
      (files) => files.put("a", "", { attributes: new Map(Array.from({ length: 129 }, (_, i) => [`${i}`, ""])) }),
    ],
    ["attributes of 17 KiB", (files) => files.put("a", "", { attributes: new Map([["a", "x".repeat(17 * 1024)]]) })],
    ["a list limit of 10,001", (files) => files.list({ limit: 10_001 })],
  ];
  it.each(refused)("refuses a request with invalid_argument: %s", async (_name, operation) => {
    cluster = await SmallCluster.start();
    await expect(operation(cluster.files(0))).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("reports an unknown bucket as not found only after asking the SuperNode", async () => {
    cluster = await SmallCluster.start();
    await expect(cluster.files(0).get("a", "nowhere")).rejects.toMatchObject({ code: "not_found" });
    cluster.network.kill("super:1");
    await settle();
    await expect(cluster.files(0).get("a", "nowhere")).rejects.toMatchObject({ code: "unavailable" });
  });

  it("is unavailable until the cluster has formed, and reports what is missing", async () => {
    cluster = await SmallCluster.start({ nodes: 2, replicas: 3 });
    await expect(cluster.files(0).put("a", "")).rejects.toMatchObject({
      code: "unavailable",
      message: "the cluster is still forming: 2 of 3 DataNodes have joined",
    });
  });

  it("refuses at once above the operation limit, and admits again afterwards", async () => {
    cluster = await SmallCluster.start({ config: { limits: { operationsMax: 1, contentBytesMax: 1000 } } });
    cluster.holdVotesFrom(0);
    const held = cluster.files(0).put("a", "1");
    await settle();
    await expect(cluster.files(0).get("b")).rejects.toMatchObject({
      code: "resource_exhausted",
      details: { retryAfterMs: 25 },
    });
    cluster.network.release();
    await held;
    await expect(cluster.files(0).get("b")).rejects.toMatchObject({ code: "not_found" });
  });

  it("serves a relaxed read from one replica when there is no quorum", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "hello");
    await settle();
    for (const index of [1, 2]) await cluster.nodes[index]?.close();
    const { channel } = cluster.files(0);
    const { FileServiceService } = await import("@quorumfs/proto");
    const request = { bucket: "files", path: "a", consistency: 2, acceptManifest: false } as const;
    const got = await channel.unary(FileServiceService.get, request, { timeoutMs: 1000 });
    expect(text(got.content)).toBe("hello");
    await expect(cluster.files(0).get("a")).rejects.toMatchObject({
      code: "quorum_unavailable",
      details: { needed: 2, got: 1 },
    });
  });
});
