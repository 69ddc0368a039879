import { Readable } from "node:stream";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "@jest/globals";
import { blockBytes, QuorumError } from "@quorumfs/core";
import { bytesOf, downloading } from "@quorumfs/platform";
import { ErrorCode } from "@quorumfs/proto";
import { decodeManifest, encodeManifest } from "@quorumfs/rpc";
import type { TransferProgress } from "../../src/index.js";
import { readAheadBytesMax, downloadBytesMax } from "../../src/transfer/read/read-ahead.js";
import { errorResult } from "../fakes/fake-cluster.js";
import type { FakeFile } from "../fakes/fake-files.js";
import { type Bench, openBench } from "../fakes/open-client.js";
import { pattern } from "../fakes/pattern.js";

const mebibyte = 1024 * 1024;
const chunkBytes = 4 * mebibyte;
const content = pattern(2 * chunkBytes + 12_345);
const nodes = [1, 2, 3];

/** Stores the file once. Each test gets a new cluster with the same record and chunks. */
let original: Bench;
let bench: Bench;

beforeAll(async () => {
  original = await openBench();
  await original.settle(original.fs.put("files/x", content, { requestId: "ee".repeat(16) }));
  await original.fs.close();
});

beforeEach(async () => {
  bench = await openBench();
  bench.files.files.set("x", original.files.files.get("x"));
  for (const id of nodes)
    for (const [key, bytes] of original.chunks(id).stored) bench.chunks(id).stored.set(key, bytes);
});

afterEach(async () => {
  await bench.fs.close();
});

function isContent(bytes: Uint8Array, from = 0): boolean {
  return Buffer.compare(bytes, content.subarray(from, from + bytes.length)) === 0;
}

async function collect(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const fragments: Uint8Array[] = [];
  for await (const fragment of body) fragments.push(fragment);
  return Buffer.concat(fragments);
}

/** Bytes that were asked for, of all nodes. */
function askedBytes(): number {
  return nodes.reduce((sum, id) => sum + bench.chunks(id).reads.reduce((bytes, { length }) => bytes + length, 0), 0);
}

describe("download", () => {
  it("reads from the DataNode of its own machine, and from the others if that fails", async () => {
    const { fs, settle, cluster, chunks } = bench;
    // A client finds out which node is local from its connections.
    await settle(fs.put("files/other", content.subarray(0, 200_000)));
    Object.assign(cluster.network.servers.get("node2:7000") ?? {}, { isLocal: true });
    await settle(fs.get("files/x"));
    expect(nodes.filter((id) => chunks(id).reads.length > 0)).toEqual([2]);
    cluster.killNode(2);
    expect(isContent((await settle(fs.get("files/x"))).content)).toBe(true);
  });

  it("lets many readers take turns, which a silent DataNode cannot keep", async () => {
    const { fs, settle, cluster, chunks } = bench;
    for (const id of nodes) chunks(id).onRead = () => "mute";
    const reads = Array.from({ length: 200 }, (_, offset) => fs.read("files/x", { offset }));
    for (const { body } of await settle(Promise.all(reads))) collect(body).catch(() => undefined);
    const asking = () => new Set(nodes.flatMap((id) => chunks(id).reads.map(({ offset }) => offset))).size;
    await cluster.clock.advance(1);
    expect(asking()).toBe(16 + 32);
    await cluster.clock.advance(2000);
    expect(asking()).toBe(16 + 64);
  });

  it("gives paused readers small fragments once they hold too much, and lets them go on where they stopped", async () => {
    const { fs, settle, cluster } = bench;
    const paused = [];
    for (let offset = 0; offset < 140; offset += 1) {
      const { body } = await settle(fs.read("files/x", { offset, length: (offset < 20 ? 5 : 0.5) * mebibyte }));
      const reader = body.getReader();
      paused.push({ offset, body, first: (await settle(reader.read())).value });
      reader.releaseLock();
      await cluster.clock.advance(300);
    }
    expect(paused.at(-1).first).toHaveLength(blockBytes);
    for (const { offset, body, first } of [...paused.slice(-2), ...paused.slice(0, 2)]) {
      const bytes = Buffer.concat([first, await settle(collect(body))]);
      expect([bytes.length, isContent(bytes, offset)]).toEqual([(offset < 20 ? 5 : 0.5) * mebibyte, true]);
    }
  });

  it("returns a whole file as one buffer or as a stream", async () => {
    const { fs, settle } = bench;
    const got = await settle(fs.get("files/x"));
    expect(got.offset).toBe(0);
    expect(got.content).toHaveLength(content.length);
    expect(isContent(got.content)).toBe(true);
    const read = await settle(fs.read("files/x"));
    expect(read).toMatchObject({ offset: 0, length: content.length });
    const streamed = await settle(collect(read.body));
    expect(streamed).toHaveLength(content.length);
    expect(isContent(streamed)).toBe(true);
  });

  it("writeTo passes all bytes in order, and can be used only once", async () => {
    const read = await bench.settle(bench.fs.read("files/x"));
    const fragments: Buffer[] = [];
    await bench.settle(read.writeTo((bytes) => void fragments.push(Buffer.from(bytes))));
    expect(Buffer.concat(fragments).equals(content)).toBe(true);
    await expect(read.writeTo(() => undefined)).rejects.toMatchObject({ code: "invalid_argument" });
    expect(() => read.body).toThrow("only once");
  });

  it("writeTo stops with the error of its sink", async () => {
    const read = await bench.settle(bench.fs.read("files/x"));
    const full = new Error("the disk is full");
    await expect(bench.settle(read.writeTo(() => Promise.reject(full)))).rejects.toBe(full);
  });

  it("can be read as a Node stream", async () => {
    const { fs, settle } = bench;
    const { body } = await settle(fs.read("files/x"));
    const streamed = await settle(collect(Readable.fromWeb(body)));
    expect(isContent(streamed)).toBe(true);
  });

  it.each([
    ["the first byte", 0, 1, 1],
    ["across two chunks", chunkBytes - 10, 20, 20],
    ["within a block", 70_000, 100, 100],
    ["a whole chunk", chunkBytes, chunkBytes, chunkBytes],
    ["cut off at the end", content.length - 5, 100, 5],
    ["up to the end", content.length - 200_000, undefined, 200_000],
    ["nothing", 17, 0, 0],
    ["at the end", content.length, undefined, 0],
  ])("range: %s", async (_what, offset, length, expected) => {
    const { fs, settle } = bench;
    const range = length === undefined ? { offset } : { offset, length };
    const got = await settle(fs.get("files/x", range));
    expect(got.content).toHaveLength(expected);
    expect(isContent(got.content, offset)).toBe(true);
    const read = await settle(fs.read("files/x", range));
    expect(read).toMatchObject({ offset, length: expected });
    expect(isContent(await settle(collect(read.body)), offset)).toBe(true);
  });

  it("range: asks for no more than it needs", async () => {
    const { fs, settle } = bench;
    await settle(fs.get("files/x", { offset: 5_000_000, length: 1000 }));
    expect(askedBytes()).toBe(1000);
  });

  it.each([{ offset: -1 }, { offset: 0.5 }, { length: -1 }, { offset: content.length + 1 }])(
    "range: %j is refused",
    async (range) => {
      const { fs, settle } = bench;
      await expect(settle(fs.get("files/x", range))).rejects.toMatchObject({ code: "invalid_argument" });
      await expect(settle(fs.read("files/x", range))).rejects.toMatchObject({ code: "invalid_argument" });
    },
  );

  it("reads a range of a small file, and an empty file", async () => {
    const { fs, settle } = bench;
    await settle(fs.put("files/small", "0123456789"));
    const { content: part } = await settle(fs.get("files/small", { offset: 3, length: 4 }));
    expect(Buffer.from(part).toString()).toBe("3456");
    await settle(fs.put("files/empty", ""));
    const { body, length } = await settle(fs.read("files/empty"));
    expect(length).toBe(0);
    expect(await settle(collect(body))).toHaveLength(0);
  });

  it("rejects a get of more than 256 MiB and suggests read", async () => {
    const { fs, settle, files } = bench;
    const file = files.files.get("x");
    if (!file) throw new Error("the file is not there");
    const [extent] = decodeManifest(file.manifest).extents;
    if (!extent) throw new Error("the file is not in chunks");
    const checksums = Array.from({ length: 65 }, () => 0);
    const manifest = encodeManifest({
      extents: [{ ...extent, checksums, lastBytes: chunkBytes }],
      hashState: new Uint8Array(0),
    });
    files.files.set("x", { ...file, manifest, info: { ...file.info, size: 65 * chunkBytes } });
    const get = settle(fs.get("files/x"));
    await expect(get).rejects.toMatchObject({ code: "invalid_argument", message: expect.stringContaining("read") });
  });

  it.each(["die", "damage", "lie"] as const)("switches to another replica if one fails (%s)", async (how) => {
    const { fs, settle, cluster, chunks } = bench;
    chunks(2).onRead = () => how;
    const { content: got } = await settle(fs.get("files/x"));
    expect(isContent(got)).toBe(true);
    expect(cluster.clock.nowMs()).toBeLessThan(1000);
  });

  it("delivers no byte of a chunk if all replicas send wrong content", async () => {
    const { fs, settle, chunks } = bench;
    for (const id of nodes) chunks(id).onRead = ({ index }) => (index === 1 ? "lie" : "serve");
    const { body } = await settle(fs.read("files/x", { timeoutMs: 2000 }));
    const taken: Uint8Array[] = [];
    const reading = (async () => {
      for await (const fragment of body) taken.push(fragment);
    })();
    await expect(settle(reading)).rejects.toMatchObject({ code: "corrupt" });
    const bytes = Buffer.concat(taken);
    expect(bytes).toHaveLength(chunkBytes);
    expect(isContent(bytes)).toBe(true);
    const range = { offset: chunkBytes + 300_000, length: 10, timeoutMs: 2000 };
    await expect(settle(fs.get("files/x", range))).rejects.toMatchObject({ code: "corrupt" });
  });

  it("asks another replica two seconds after one stalls", async () => {
    const { fs, settle, cluster, chunks } = bench;
    chunks(1).onRead = () => "stall";
    const { content: got } = await settle(fs.get("files/x"));
    expect(isContent(got)).toBe(true);
    expect(cluster.clock.nowMs()).toBeGreaterThanOrEqual(2000);
    expect(cluster.clock.nowMs()).toBeLessThan(6000);
    await cluster.clock.quiet();
    expect(nodes.map((id) => chunks(id).open)).toEqual([0, 0, 0]);
  });

  it("waits beyond its timeout for a fragment whose blocks keep arriving", async () => {
    const { fs, settle, cluster, chunks } = bench;
    for (const id of nodes) chunks(id).onRead = () => "mute";
    const failedAtMs = fs.get("files/x", { timeoutMs: 10_000 }).catch(() => cluster.clock.nowMs());
    const startedMs = cluster.clock.nowMs();
    for (let blocks = 1; blocks <= 8; blocks += 1) {
      await cluster.clock.advance(5000);
      for (const server of cluster.network.servers.values()) server.partialBytes = blocks * blockBytes;
    }
    expect(await settle(failedAtMs)).toBeGreaterThanOrEqual(startedMs + 50_000);
  });

  it("hedges soon if a replica's first bytes are late, and asks that replica last afterwards", async () => {
    const { fs, settle, cluster, chunks } = bench;
    chunks(1).onRead = () => "mute";
    const startedMs = cluster.clock.nowMs();
    while (chunks(1).reads.length === 0) expect(isContent((await settle(fs.get("files/x"))).content)).toBe(true);
    expect(cluster.clock.nowMs() - startedMs).toBeLessThan(1000);
    const asked = chunks(1).reads.length;
    for (let index = 0; index < 5; index += 1) await settle(fs.get("files/x"));
    expect(chunks(1).reads).toHaveLength(asked);
    await cluster.clock.quiet();
    expect(nodes.map((id) => chunks(id).open)).toEqual([0, 0, 0]);
  });

  it("resumes at the last verified byte if a replica dies mid-chunk", async () => {
    const { fs, settle, chunks } = bench;
    let died = 0;
    for (const id of nodes) chunks(id).onRead = () => ((died += 1) === 1 ? "die" : "serve");
    const { content: got } = await settle(fs.get("files/x", { length: chunkBytes }));
    expect(isContent(got)).toBe(true);
    const [first, second] = nodes.flatMap((id) => chunks(id).reads).sort((a, b) => a.offset - b.offset);
    expect(first).toMatchObject({ offset: 0, length: chunkBytes });
    expect(second).toMatchObject({ offset: 262_144, length: chunkBytes - 262_144 });
  });

  it("fails over at once if connections are refused", async () => {
    const { fs, settle, cluster } = bench;
    cluster.killNode(1);
    cluster.killNode(3);
    expect(isContent((await settle(fs.get("files/x"))).content)).toBe(true);
    expect(cluster.clock.nowMs()).toBeLessThan(1000);
  });

  it("survives a temporary outage of all replicas", async () => {
    const { fs, settle, cluster, chunks } = bench;
    const away = new QuorumError({ code: "unavailable", message: "restarting" });
    for (const id of nodes) chunks(id).onRead = () => (cluster.clock.nowMs() < 8000 ? away : "serve");
    expect(isContent((await settle(fs.get("files/x"))).content)).toBe(true);
    expect(cluster.clock.nowMs()).toBeLessThan(12_000);
  });

  it("fails if all replicas stay down, or all copies are damaged or missing", async () => {
    const { fs, settle, chunks } = bench;
    for (const id of nodes) chunks(id).onRead = () => new QuorumError({ code: "unavailable", message: "away" });
    const away = settle(fs.get("files/x", { timeoutMs: 3000 }));
    await expect(away).rejects.toMatchObject({ code: "unavailable" });
    for (const id of nodes) chunks(id).onRead = () => "damage";
    const damaged = settle(fs.get("files/x", { timeoutMs: 3000 }));
    await expect(damaged).rejects.toMatchObject({ code: "corrupt" });
    for (const id of nodes) chunks(id).stored.clear();
    await expect(settle(fs.get("files/x", { timeoutMs: 3000 }))).rejects.toMatchObject({ code: "corrupt" });
  });

  it("does not wait for a repair if the only copy is damaged", async () => {
    const { fs, settle, cluster, chunks } = await openBench({ nodes: 1 });
    await settle(fs.put("files/x", content.subarray(0, 200_000)));
    chunks(1).onRead = () => "damage";
    await expect(settle(fs.get("files/x"))).rejects.toMatchObject({ code: "corrupt" });
    expect(cluster.clock.nowMs()).toBeLessThan(3000);
    await fs.close();
  });

  describe("a file that is overwritten and collected during the read", () => {
    const newer = pattern(200_000, 2);

    /** Overwrites the file and drops its chunks at the first chunk read. */
    function overwriteAtFirstRead(overwrite: () => void): void {
      let gone: string | undefined;
      for (const id of nodes) {
        bench.chunks(id).onRead = ({ upload }) => {
          const name = Buffer.from(upload).toString("hex");
          if (gone === undefined) {
            gone = name;
            overwrite();
          }
          return name === gone ? new QuorumError({ code: "not_found", message: "no such chunk" }) : "serve";
        };
      }
    }

    async function putNewer(): Promise<FakeFile> {
      const older = bench.files.files.get("x");
      await bench.settle(bench.fs.put("files/x", newer));
      const file = bench.files.files.get("x");
      if (!older || !file) throw new Error("both were put");
      bench.files.files.set("x", older);
      return file;
    }

    it("get returns the new version", async () => {
      const file = await putNewer();
      overwriteAtFirstRead(() => bench.files.files.set("x", file));
      const got = await bench.settle(bench.fs.get("files/x"));
      expect(Buffer.compare(got.content, newer)).toBe(0);
      expect(got.file.version).toBe(file.info.version);
    });

    it("get fails with not_found if the file was deleted instead", async () => {
      overwriteAtFirstRead(() => bench.files.files.delete("x"));
      await expect(bench.settle(bench.fs.get("files/x"))).rejects.toMatchObject({ code: "not_found" });
    });

    it("read reports the overwrite rather than damage", async () => {
      const file = await putNewer();
      overwriteAtFirstRead(() => bench.files.files.set("x", file));
      const { body } = await bench.settle(bench.fs.read("files/x"));
      await expect(bench.settle(collect(body))).rejects.toMatchObject({
        code: "unavailable",
        message: expect.stringContaining("overwritten while it was being read"),
      });
    });

    it("missing chunks count as damage if the file was not overwritten", async () => {
      overwriteAtFirstRead(() => undefined);
      await expect(bench.settle(bench.fs.get("files/x"))).rejects.toMatchObject({ code: "corrupt" });
    });
  });

  it("reports a SHA-256 mismatch at the end of the stream", async () => {
    const { fs, settle, files } = bench;
    const file = files.files.get("x");
    if (!file) throw new Error("the file is not there");
    files.files.set("x", { ...file, info: { ...file.info, etag: Buffer.alloc(32, 1) } });
    await expect(settle(fs.get("files/x"))).rejects.toMatchObject({ code: "corrupt" });
    const { body } = await settle(fs.read("files/x"));
    await expect(settle(collect(body))).rejects.toMatchObject({ code: "corrupt" });
    const lent = downloading(await settle(fs.read("files/x")), bytesOf);
    await expect(settle(lent)).rejects.toMatchObject({ code: "corrupt" });
  });

  it("a slow reader limits the read-ahead", async () => {
    const { fs, settle, cluster } = bench;
    await settle(fs.put("files/long", pattern(6 * chunkBytes)));
    const { body } = await settle(fs.read("files/long"));
    await cluster.clock.quiet();
    expect(askedBytes()).toBe(chunkBytes);
    const reader = body.getReader();
    const { value } = await settle(reader.read());
    expect(value && isContent(value)).toBe(true);
    await cluster.clock.advance(60_000);
    expect(askedBytes()).toBe(downloadBytesMax);
    await settle(reader.read());
    expect(askedBytes()).toBe(downloadBytesMax);
    await reader.cancel();
  });

  it("an idle reader does not block others", async () => {
    const { fs, settle } = bench;
    await settle(fs.put("files/long", pattern(6 * chunkBytes)));
    const sleeping = [];
    for (let held = 0; held < readAheadBytesMax; held += chunkBytes) {
      const reader = (await settle(fs.read("files/long"))).body.getReader();
      await settle(reader.read());
      sleeping.push(reader);
    }
    const before = askedBytes();
    const { body } = await settle(fs.read("files/x"));
    expect(isContent(await settle(collect(body)))).toBe(true);
    for (const reader of sleeping) await reader.cancel();
    const { body: next } = await settle(fs.read("files/x"));
    expect(askedBytes() - before).toBe(content.length + chunkBytes);
    await next.cancel();
  });

  it("cancelling the body ends its streams", async () => {
    const { fs, settle, cluster, chunks } = bench;
    for (const id of nodes) chunks(id).onRead = () => "stall";
    const { body } = await settle(fs.read("files/x"));
    await cluster.clock.quiet();
    expect(nodes.reduce((sum, id) => sum + chunks(id).open, 0)).toBeGreaterThan(0);
    await body.cancel();
    expect(nodes.map((id) => chunks(id).open)).toEqual([0, 0, 0]);
  });

  it("aborting or closing the client cancels an open stream", async () => {
    const { fs, settle, cluster } = bench;
    const abort = new AbortController();
    const first = await settle(fs.read("files/x", { signal: abort.signal }));
    const second = await settle(fs.read("files/x"));
    abort.abort();
    await expect(settle(collect(first.body))).rejects.toMatchObject({ code: "cancelled" });
    await fs.close();
    await cluster.clock.quiet();
    await expect(settle(collect(second.body))).rejects.toMatchObject({ code: "cancelled" });
  });

  it("renews a slow reader's lease until it finishes or is abandoned", async () => {
    const { fs, settle, cluster, chunks } = bench;
    const { body } = await settle(fs.read("files/x"));
    await cluster.clock.advance(10 * 60_000);
    expect(chunks(1).stats.filter(({ renew }) => renew).length).toBe(3);
    expect(isContent(await settle(collect(body)))).toBe(true);
    await cluster.clock.advance(10 * 60_000);
    expect(chunks(1).stats).toHaveLength(3);
    const forgotten = await settle(fs.read("files/x"));
    for (let minutes = 0; minutes < 7 * 60; minutes += 1) await cluster.clock.sleep(60_000);
    expect(chunks(1).stats.length).toBeLessThan(150);
    await expect(settle(collect(forgotten.body))).rejects.toMatchObject({ code: "cancelled" });
  });

  it("reads are spread over the replicas", async () => {
    const { fs, settle, chunks } = bench;
    for (let round = 0; round < 6; round += 1) await settle(fs.get("files/x"));
    for (const id of nodes) expect(chunks(id).reads.length).toBeGreaterThan(3);
  });

  it("reports progress up to the total", async () => {
    const { fs, settle } = bench;
    const seen: TransferProgress[] = [];
    await settle(fs.get("files/x", { offset: 100, onProgress: (progress) => void seen.push(progress) }));
    const bytes = content.length - 100;
    expect(seen.at(-1)).toEqual({ bytes, totalBytes: bytes, resumedBytes: 0 });
  });

  it("fails if the file does not exist", async () => {
    const { fs, settle, files } = bench;
    files.before = () => errorResult(ErrorCode.ERROR_CODE_NOT_FOUND);
    await expect(settle(fs.read("files/y"))).rejects.toMatchObject({ code: "not_found" });
  });
});
