import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { ErrorCode } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { TransferProgress } from "../../src/index.js";
import { errorResult, sha256 } from "../fakes/fake-cluster.js";
import { type Bench, openBench } from "../fakes/open-client.js";
import { inFragments, pattern } from "../fakes/pattern.js";

const mebibyte = 1024 * 1024;
const chunkBytes = 4 * mebibyte;
const content = pattern(3 * chunkBytes + 12_345);
const twoChunks = content.subarray(0, chunkBytes + 12_345);
const oneChunk = content.subarray(0, 200_000);

let bench: Bench;

beforeEach(async () => {
  bench = await openBench();
});

afterEach(async () => {
  await bench.fs.close();
});

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

async function contentOf(name: string): Promise<Uint8Array> {
  return (await bench.settle(bench.fs.get(name))).content;
}

function copiesOf(index: number): number {
  return [1, 2, 3].filter((id) => [...bench.chunks(id).stored.keys()].some((key) => key.endsWith(`/${index}`))).length;
}

describe("upload", () => {
  it.each([
    ["bytes in memory", () => twoChunks],
    ["a Blob", () => new Blob([twoChunks])],
    ["a web stream", () => new Blob([twoChunks]).stream()],
    ["an async iterable", () => inFragments(twoChunks, 65_000)],
    ["an iterable", () => [twoChunks.subarray(0, 3_000_000), twoChunks.subarray(3_000_000)]],
  ])("stores content from %s", async (_what, make) => {
    const { fs, settle } = bench;
    const { file } = await settle(fs.put("files/x", make(), { attributes: { kind: "test" } }));
    expect(file).toMatchObject({ size: twoChunks.length, etag: sha256(twoChunks).toString("hex") });
    expect(file.attributes).toEqual({ kind: "test" });
    expect(equal(await contentOf("files/x"), twoChunks)).toBe(true);
    expect([0, 1].map(copiesOf)).toEqual([3, 3]);
  });

  it("leaves the chunks unchanged while their source still inspects them, even after the upload has failed", async () => {
    const { fs, settle } = bench;
    const seen = [];
    const endings = [];
    const source = {
      inspectChunks: () => (chunk) => {
        seen.push(chunk);
        return new Promise((resolve) => endings.push(resolve));
      },
      writeTo: async (sink) => {
        for await (const fragment of inFragments(content, 65_000)) await sink(fragment);
        throw new Error("disconnected");
      },
    };
    await expect(settle(fs.put("files/x", source, { size: content.length }))).rejects.toThrow("disconnected");
    await settle(fs.put("files/y", Buffer.alloc(content.length)));
    expect(equal(Buffer.concat(seen), content)).toBe(true);
    for (const end of endings) end();
  });

  it("stores what a read of another file pushes", async () => {
    const { fs, settle } = bench;
    await settle(fs.put("files/x", content.subarray(0, chunkBytes + 9)));
    const { file } = await settle(fs.put("files/y", await settle(fs.read("files/x"))));
    expect(file.etag).toBe(sha256(content.subarray(0, chunkBytes + 9)).toString("hex"));
  });

  it.each([0, 1, 131_072])("sends a stream of %i bytes in a single call", async (length) => {
    const { fs, settle, chunks } = bench;
    await settle(fs.put("files/x", inFragments(content.subarray(0, length), 10_000)));
    expect(equal(await contentOf("files/x"), content.subarray(0, length))).toBe(true);
    expect(chunks(1).offered).toHaveLength(0);
  });

  it("stores text above 128 KiB", async () => {
    const { fs, settle } = bench;
    const text = "ä".repeat(100_000);
    await settle(fs.put("files/x", text));
    expect(Buffer.from(await contentOf("files/x")).toString()).toBe(text);
  });

  it.each([131_073, chunkBytes, chunkBytes + 1, 2 * chunkBytes])("stores %i bytes", async (length) => {
    const { fs, settle } = bench;
    await settle(fs.put("files/x", content.subarray(0, length)));
    expect(equal(await contentOf("files/x"), content.subarray(0, length))).toBe(true);
  });

  it("succeeds without delay if one replica refuses connections", async () => {
    const { fs, settle, cluster } = bench;
    cluster.killNode(2);
    await settle(fs.put("files/x", content));
    expect([0, 1, 2, 3].map(copiesOf)).toEqual([2, 2, 2, 2]);
    expect(cluster.clock.nowMs()).toBeLessThan(1000);
  });

  it.each(["mute", "choke", "forget", "die"] as const)(
    "does not wait for a replica that fails on one chunk (%s)",
    async (how) => {
      const { fs, settle, cluster, chunks } = bench;
      chunks(2).onWrite = ({ index }) => (index === 1 ? how : "store");
      await settle(fs.put("files/x", content));
      expect(copiesOf(1)).toBe(2);
      expect(cluster.clock.nowMs()).toBeLessThan(1000);
      chunks(2).onWrite = () => "store";
      // The remaining streams end by themselves.
      await cluster.clock.advance(10_000);
      expect([1, 2, 3].map((id) => chunks(id).open)).toEqual([0, 0, 0]);
      expect(equal(await contentOf("files/x"), content)).toBe(true);
    },
  );

  it.each(["mute", "choke", "forget"] as const)(
    "does not wait for a stuck replica (%s) once a failed one has recovered",
    async (how) => {
      const { fs, settle, cluster, chunks } = bench;
      let failures = 0;
      const busy = new QuorumError({ code: "unavailable", message: "starting" });
      chunks(2).onWrite = ({ index }) => (index === 1 ? how : "store");
      chunks(3).onWrite = ({ index }) => (index === 1 && (failures += 1) === 1 ? busy : "store");
      await settle(fs.put("files/x", content));
      expect(copiesOf(1)).toBe(2);
      expect(cluster.clock.nowMs()).toBeLessThan(5000);
    },
  );

  it("a replica that hangs on every chunk does not slow the upload", async () => {
    const { fs, settle, cluster, chunks } = bench;
    chunks(3).onWrite = () => "mute";
    await settle(fs.put("files/x", pattern(15 * chunkBytes)));
    expect(cluster.clock.nowMs()).toBeLessThan(2500);
    // Once it holds its share of the memory, it is skipped for some chunks.
    expect(chunks(3).offered.length).toBeLessThan(12);
  });

  it("resumes when two of three replicas die and come back", async () => {
    const { fs, settle, cluster, chunks } = bench;
    let isDown = false;
    chunks(1).onWrite = ({ index }) => {
      if (index !== 2 || isDown) return "store";
      isDown = true;
      cluster.killNode(2);
      cluster.killNode(3);
      cluster.clock.after(5000, () => {
        cluster.startNode(2);
        cluster.startNode(3);
      });
      return "store";
    };
    await settle(fs.put("files/x", content));
    expect(equal(await contentOf("files/x"), content)).toBe(true);
    expect(cluster.clock.nowMs()).toBeGreaterThan(5000);
    expect(cluster.clock.nowMs()).toBeLessThan(20_000);
  });

  it("follows a new layout while chunks are being sent", async () => {
    const wide = await openBench({ nodes: 5 });
    const { fs, settle, cluster } = wide;
    for (const id of [1, 2, 3]) cluster.killNode(id);
    cluster.clock.after(3000, () => {
      const { layout } = cluster.cluster;
      if (!layout) throw new Error("the cluster has no layout");
      const number = layout.number + 1;
      const partitions = layout.partitions.map((partition) => ({ ...partition, nodes: [4, 5, 1], layout: number }));
      cluster.cluster = { ...cluster.cluster, revision: 2, layout: { ...layout, number, partitions } };
      cluster.publish({ $case: "cluster", value: cluster.cluster });
    });
    await settle(fs.put("files/x", content));
    for (const id of [4, 5]) expect(wide.chunks(id).stored.size).toBe(4);
    await fs.close();
  });

  it("with too few replicas, fails with an error that names what was missing and how to resume", async () => {
    const { fs, settle, cluster, files } = bench;
    cluster.killNode(2);
    cluster.killNode(3);
    const put = settle(fs.put("files/x", oneChunk, { timeoutMs: 8000 }));
    await expect(put).rejects.toMatchObject({
      code: "quorum_unavailable",
      details: { needed: 2, got: 1, requestId: expect.stringMatching(/^[0-9a-f]{32}$/) },
    });
    expect(cluster.clock.nowMs()).toBeLessThan(20_000);
    expect(files.applied).toBe(0);
  });

  describe("when it repeats an attempt that may have run", () => {
    const requestId = "ab".repeat(16);
    const repeat = { requestId, mayHaveRun: true, timeoutMs: 3000 };
    const unknownAfter = (code: string) => ({ code: "unknown_outcome", details: { requestId }, cause: { code } });

    it("has an unknown outcome if it fails or is cancelled before the vote", async () => {
      const { fs, settle, cluster } = bench;
      cluster.killNode(2);
      cluster.killNode(3);
      const put = (options: object) => settle(fs.put("files/x", oneChunk, { ...repeat, ...options }));
      await expect(put({})).rejects.toMatchObject(unknownAfter("quorum_unavailable"));
      await expect(put({ signal: AbortSignal.abort() })).rejects.toMatchObject(unknownAfter("cancelled"));
      await expect(put({ resume: true, mayHaveRun: false })).rejects.toMatchObject({ code: "quorum_unavailable" });
      await expect(put({ size: 1 })).rejects.toMatchObject({ code: "invalid_argument" });
    });

    it("a copy has an unknown outcome if its source cannot be read", async () => {
      const { fs, settle, cluster } = bench;
      for (const id of [1, 2, 3]) cluster.killNode(id);
      await expect(settle(fs.copy("files/x", "files/y", repeat))).rejects.toMatchObject(unknownAfter("unavailable"));
    });
  });

  it("succeeds with one full node, and fails with two", async () => {
    const { fs, settle, chunks } = bench;
    const full = new QuorumError({ code: "resource_exhausted", message: "4 % of the disk is free" });
    chunks(2).onWrite = () => full;
    await settle(fs.put("files/x", twoChunks));
    chunks(3).onWrite = () => full;
    const put = settle(fs.put("files/y", twoChunks, { timeoutMs: 5000 }));
    await expect(put).rejects.toMatchObject({ code: "resource_exhausted", details: { needed: 2, got: 1 } });
  });

  it("times out if two nodes keep accepting the bytes and then failing", async () => {
    const { fs, settle, chunks } = bench;
    chunks(2).onWrite = () => "die";
    chunks(3).onWrite = () => "die";
    const put = settle(fs.put("files/x", twoChunks, { timeoutMs: 5000 }));
    await expect(put).rejects.toMatchObject({ code: "quorum_unavailable" });
  });

  it("waits beyond its timeout for a chunk that has been sent but is still crossing a slow link", async () => {
    const { fs, settle, cluster, chunks } = bench;
    // The streams take everything at once; the replicas receive it after these delays.
    for (const [id, delayMs] of [
      [1, 20_000],
      [2, 21_000],
      [3, 30_000],
    ] as const) {
      chunks(id).onStore = (store) => void cluster.clock.after(delayMs, store);
    }
    await settle(fs.put("files/x", content.subarray(0, chunkBytes), { timeoutMs: 5000 }));
    await cluster.clock.advance(10_000);
    expect(copiesOf(0)).toBe(3);
  });

  it("fails at once if a different chunk is stored under the same name", async () => {
    const { fs, settle, cluster, chunks } = bench;
    const refusal = new QuorumError({ code: "invalid_argument", message: "another chunk is held under this name" });
    for (const id of [1, 2]) chunks(id).onWrite = () => refusal;
    await expect(settle(fs.put("files/x", content))).rejects.toMatchObject({ code: "invalid_argument" });
    expect(cluster.clock.nowMs()).toBeLessThan(1000);
  });

  it("never uses more than six buffers, however many uploads run", async () => {
    const { fs, settle, cluster, chunks } = bench;
    let most = 0;
    const underWay = new Map<string, number>();
    for (const id of [1, 2, 3]) {
      chunks(id).onWrite = ({ index, upload }) => {
        underWay.set(`${Buffer.from(upload).toString("hex")}/${index}`, cluster.clock.nowMs());
        most = Math.max(most, chunks(id).open);
        return "store";
      };
    }
    const names = Array.from({ length: 8 }, (_, index) => `files/${index}`);
    await settle(Promise.all(names.map((name) => fs.put(name, content.subarray(0, 2 * chunkBytes)))));
    expect(underWay.size).toBe(16);
    expect(most).toBeLessThanOrEqual(6);
  });

  describe("beside six other uploads", () => {
    /** Six puts whose sources yield a byte after each pause. */
    function slowPuts(pausesMs: readonly number[], method: "put" | "append" = "put"): Promise<unknown> {
      async function* source(): AsyncGenerator<Uint8Array> {
        yield content.subarray(0, 200_000);
        for (const pauseMs of pausesMs) {
          await new Promise<void>((resolve) => void bench.cluster.clock.after(pauseMs, resolve));
          yield content.subarray(0, 1);
        }
      }
      return Promise.all([1, 2, 3, 4, 5, 6].map((index) => bench.fs[method](`files/${index}`, source())));
    }

    async function seventhPut(): Promise<unknown> {
      await bench.cluster.clock.advance(100);
      return bench.settle(bench.fs.put("files/x", content.subarray(0, 200_000), { timeoutMs: 5000 }));
    }

    it.each(["put", "append"] as const)("%s does not wait for their slow sources", async (method) => {
      const others = slowPuts([4000, 60_000], method);
      await bench.cluster.clock.advance(100);
      await bench.settle(bench.fs[method]("files/x", inFragments(content.subarray(0, chunkBytes + 9), 100_000)));
      expect(bench.cluster.clock.nowMs()).toBeLessThan(1000);
      await bench.settle(others);
      expect(equal(await contentOf("files/x"), content.subarray(0, chunkBytes + 9))).toBe(true);
    });

    it("waits beyond its timeout while their chunks cross a slow link", async () => {
      for (const id of [1, 2, 3]) bench.chunks(id).onStore = (store) => void bench.cluster.clock.after(6000, store);
      const others = slowPuts([]);
      await expect(seventhPut()).resolves.toMatchObject({ file: { size: 200_000 } });
      await bench.settle(others);
    });
  });

  it("commits nothing if the content does not have the given size", async () => {
    const { fs, settle, files } = bench;
    const options = { size: twoChunks.length };
    const less = settle(fs.put("files/x", inFragments(twoChunks.subarray(1), 65_536), options));
    await expect(less).rejects.toMatchObject({ code: "invalid_argument" });
    const more = settle(fs.put("files/x", inFragments(pattern(twoChunks.length + 1), 65_536), options));
    await expect(more).rejects.toMatchObject({ code: "invalid_argument" });
    expect(files.applied).toBe(0);
  });

  it("commits nothing if the source throws, and reports its error as the cause", async () => {
    const { fs, settle, files, chunks } = bench;
    const broken = new Error("the pipe broke");
    async function* source(): AsyncGenerator<Uint8Array> {
      yield* inFragments(twoChunks, 1_000_000);
      throw broken;
    }
    await expect(settle(fs.put("files/x", source()))).rejects.toMatchObject({ cause: broken });
    expect(files.applied).toBe(0);
    expect([1, 2, 3].map((id) => chunks(id).open)).toEqual([0, 0, 0]);
  });

  it("rejects a source that yields text", async () => {
    const { fs, settle } = bench;
    const source = ["text"] as unknown as Iterable<Uint8Array>;
    await expect(settle(fs.put("files/x", source))).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("is cancelled with no effect if aborted while sending chunks", async () => {
    const { fs, settle, cluster, chunks, files } = bench;
    const abort = new AbortController();
    let returned = false;
    async function* source(): AsyncGenerator<Uint8Array> {
      try {
        for (let index = 0; index < 40; index += 1) yield pattern(chunkBytes, index);
      } finally {
        returned = true;
      }
    }
    for (const id of [1, 2, 3]) chunks(id).onWrite = () => "mute";
    const put = fs.put("files/x", source(), { signal: abort.signal });
    put.catch(() => undefined);
    await cluster.clock.quiet();
    abort.abort();
    await expect(settle(put)).rejects.toMatchObject({ code: "cancelled" });
    await cluster.clock.quiet();
    expect([1, 2, 3].map((id) => chunks(id).open)).toEqual([0, 0, 0]);
    expect(files.applied).toBe(0);
    expect(returned).toBe(true);
  });

  it("has an unknown outcome if aborted after the vote was requested", async () => {
    const { fs, settle, cluster, files } = bench;
    const abort = new AbortController();
    cluster.react = (node, request) => (request.operation?.$case === "put" ? "hang" : files.react(node, request));
    const put = fs.put("files/x", oneChunk, { signal: abort.signal });
    put.catch(() => undefined);
    await cluster.clock.advance(60);
    expect(cluster.operations).toHaveLength(1);
    abort.abort();
    await expect(settle(put)).rejects.toMatchObject({ code: "unknown_outcome" });
  });

  it("closing the client ends running uploads", async () => {
    const { fs, settle, cluster, chunks } = bench;
    for (const id of [1, 2, 3]) chunks(id).onWrite = () => "mute";
    const put = fs.put("files/x", content);
    put.catch(() => undefined);
    await cluster.clock.quiet();
    await fs.close();
    await expect(settle(put)).rejects.toMatchObject({ code: "cancelled" });
  });

  it("reports a failed condition before sending any content", async () => {
    const { fs, settle, chunks } = bench;
    await settle(fs.put("files/x", "1"));
    const put = settle(fs.put("files/x", content, { ifAbsent: true }));
    await expect(put).rejects.toMatchObject({ code: "precondition_failed", details: { currentVersion: 1 } });
    expect(chunks(1).offered).toHaveLength(0);
  });

  it("resume does not resend chunks that are already durable", async () => {
    const { fs, settle, cluster, chunks } = bench;
    for (const id of [1, 2, 3]) chunks(id).onWrite = ({ index }) => (index >= 2 ? "mute" : "store");
    const failed: unknown = await settle(fs.put("files/x", content, { timeoutMs: 3000 })).catch(
      (error: unknown) => error,
    );
    if (!(failed instanceof QuorumError)) throw new Error("the put was to fail");
    const { requestId } = failed.details;
    if (requestId === undefined) throw new Error("the error names no request id");
    for (const id of [1, 2, 3]) {
      chunks(id).onWrite = () => "store";
      chunks(id).receivedBytes = 0;
      chunks(id).offered.length = 0;
    }
    const seen: TransferProgress[] = [];
    const onProgress = (progress: TransferProgress): void => void seen.push(progress);
    await settle(fs.put("files/x", inFragments(content, 100_000), { requestId, resume: true, onProgress }));
    expect(equal(await contentOf("files/x"), content)).toBe(true);
    expect(
      chunks(1)
        .offered.map(({ index }) => index)
        .sort(),
    ).toEqual([2, 3]);
    expect(chunks(1).receivedBytes).toBe(content.length - 2 * chunkBytes);
    expect(seen.at(-1)).toEqual({ bytes: content.length, totalBytes: content.length, resumedBytes: 2 * chunkBytes });
    expect(cluster.operations.at(-2)?.request.operation).toMatchObject({ value: { mutation: { mayHaveRun: true } } });
  });

  it("reports increasing progress up to the total", async () => {
    const { fs, settle } = bench;
    const seen: TransferProgress[] = [];
    await settle(fs.put("files/x", content, { onProgress: (progress) => void seen.push(progress) }));
    expect(seen.at(-1)).toEqual({ bytes: content.length, totalBytes: content.length, resumedBytes: 0 });
    expect(seen.map(({ bytes }) => bytes)).toEqual(seen.map(({ bytes }) => bytes).sort((a, b) => a - b));
  });

  it("chunks that are lost before the vote are copied from a replica that has them", async () => {
    const { fs, settle, chunks, files } = bench;
    chunks(3).onWrite = () => new QuorumError({ code: "unavailable", message: "not now" });
    let refused = 0;
    files.before = ({ operation }) => {
      if (operation?.$case !== "put" || refused > 0) return undefined;
      refused += 1;
      chunks(2).stored.clear();
      chunks(3).onWrite = () => "store";
      return errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE, { message: "chunk 0 is on 1 of 2" });
    };
    await settle(fs.put("files/x", inFragments(content, 65_536)));
    expect(refused).toBe(1);
    expect([0, 1, 2, 3].map((index) => copiesOf(index) >= 2)).toEqual([true, true, true, true]);
    expect(equal(await contentOf("files/x"), content)).toBe(true);
  });

  it("repairs chunks that were lost while an attempt was in doubt, and reports an unknown outcome if it cannot", async () => {
    const { fs, settle, cluster, chunks, files } = bench;
    chunks(3).onWrite = () => new QuorumError({ code: "unavailable", message: "not now" });
    let attempts = 0;
    cluster.react = (node, request) => {
      if (request.operation?.$case !== "put") return files.react(node, request);
      attempts += 1;
      if (attempts === 1) return "break";
      if (attempts > 2) return files.react(node, request);
      chunks(2).stored.clear();
      chunks(3).onWrite = () => "store";
      return errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE);
    };
    await settle(fs.put("files/x", inFragments(twoChunks, 65_536)));
    expect(attempts).toBe(3);
    expect(equal(await contentOf("files/x"), twoChunks)).toBe(true);
    attempts = 0;
    chunks(3).onWrite = () => new QuorumError({ code: "unavailable", message: "not now" });
    cluster.react = (node, request) => {
      if (request.operation?.$case !== "put") return files.react(node, request);
      attempts += 1;
      if (attempts === 1) return "break";
      for (const id of [1, 2, 3]) chunks(id).stored.clear();
      return errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE);
    };
    const lost = settle(fs.put("files/x", inFragments(twoChunks, 65_536)));
    await expect(lost).rejects.toMatchObject({ code: "unknown_outcome" });
  });

  it("an onProgress that throws ends the put", async () => {
    const { fs, settle, chunks, files } = bench;
    const thrown = new Error("no");
    const onProgress = (): void => {
      throw thrown;
    };
    const put = settle(fs.put("files/x", content, { onProgress }));
    await expect(put).rejects.toMatchObject({ code: "cancelled", cause: thrown });
    expect(files.applied).toBe(0);
    expect([1, 2, 3].map((id) => chunks(id).open)).toEqual([0, 0, 0]);
  });

  it("fails if no node has a chunk any more", async () => {
    const { fs, settle, chunks, files } = bench;
    files.before = ({ operation }) => {
      if (operation?.$case !== "put") return undefined;
      for (const id of [1, 2, 3]) chunks(id).stored.clear();
      return errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE);
    };
    const put = settle(fs.put("files/x", oneChunk));
    await expect(put).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("resume"),
    });
  });

  it("the manifest describes the stored chunks", async () => {
    const { fs, settle, files } = bench;
    await settle(fs.put("files/x", content));
    const manifest = decodeManifest(files.files.get("x")?.manifest ?? new Uint8Array(0));
    expect(manifest.extents).toHaveLength(1);
    expect(manifest.extents[0]).toMatchObject({ first: 0, chunkBytes, lastBytes: 12_345 });
    expect(manifest.hashState).toHaveLength(0);
  });
});
