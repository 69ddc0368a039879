import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { ErrorCode } from "@quorumfs/proto";
import { decodeManifest, encodeManifest } from "@quorumfs/rpc";
import { connect, type QuorumFs } from "../../src/index.js";
import { mergeableTail } from "../../src/transfer/write/append-base.js";
import { errorResult, sha256, superNodeAddress } from "../fakes/fake-cluster.js";
import { type Bench, openBench } from "../fakes/open-client.js";
import { inFragments, pattern } from "../fakes/pattern.js";

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const chunkBytes = 4 * mebibyte;

let bench: Bench;

beforeEach(async () => {
  bench = await openBench();
});

afterEach(async () => {
  await bench.fs.close();
});

async function expectContent(expected: Uint8Array): Promise<void> {
  const { file, content } = await bench.settle(bench.fs.get("files/x"));
  expect(file.etag).toBe(sha256(expected).toString("hex"));
  expect(Buffer.compare(content, expected)).toBe(0);
}

function manifest() {
  return decodeManifest(bench.files.files.get("x")?.manifest ?? new Uint8Array(0));
}

function readsOf(): number {
  return [1, 2, 3].reduce((sum, id) => sum + bench.chunks(id).reads.length, 0);
}

describe("append", () => {
  it("creates the file, then appends to it and keeps its attributes", async () => {
    const { fs, settle } = bench;
    await settle(fs.append("files/x", "one "));
    await expectContent(Buffer.from("one "));
    await settle(fs.put("files/x", "two ", { attributes: { kind: "log" } }));
    const { file } = await settle(fs.append("files/x", "three"));
    expect(file.attributes).toEqual({ kind: "log" });
    await expectContent(Buffer.from("two three"));
  });

  it("creates no new version when appending nothing to an existing file", async () => {
    const { fs, settle } = bench;
    const { file: before } = await settle(fs.put("files/x", "1"));
    const { file: after } = await settle(fs.append("files/x", ""));
    expect(after.version).toBe(before.version);
    await settle(fs.append("files/y", ""));
    expect((await settle(fs.get("files/y"))).content).toHaveLength(0);
  });

  it.each([
    ["an inline file grows into chunks", 100 * kibibyte, 50 * kibibyte],
    ["more than a chunk is appended to an inline file", 100 * kibibyte, 5 * mebibyte],
    ["more than a chunk is appended to an absent file", 0, 9 * mebibyte],
    ["a few bytes are appended to a chunked file", 5 * mebibyte, 1],
    ["the append is as large as the last chunk", 5 * mebibyte, mebibyte],
    ["more than a chunk is appended to a chunked file", 5 * mebibyte, 5 * mebibyte],
    ["exactly a chunk is appended to a file of one full chunk", chunkBytes, chunkBytes],
  ])("the content is intact when %s", async (_what, before, added) => {
    const { fs, settle } = bench;
    const whole = pattern(before + added);
    if (before > 0) await settle(fs.put("files/x", whole.subarray(0, before)));
    await settle(fs.append("files/x", inFragments(whole.subarray(before), 300_000)));
    await expectContent(whole);
  });

  it("many small appends leave few chunks, and read only what they merge", async () => {
    const { fs, settle } = bench;
    const fragment = 110 * kibibyte;
    const whole = pattern(40 * fragment);
    let chunksMax = 0;
    for (let at = 0; at < whole.length; at += fragment) {
      await settle(fs.append("files/x", whole.subarray(at, at + fragment)));
      if (at < 2 * fragment) continue;
      const { extents } = manifest();
      chunksMax = Math.max(
        chunksMax,
        extents.reduce((sum, { checksums }) => sum + checksums.length, 0),
      );
    }
    expect(chunksMax).toBeLessThanOrEqual(6);
    expect(bench.chunks(1).receivedBytes).toBeLessThan(6 * whole.length);
    await expectContent(whole);
  });

  it("reads a file written by put only for the first append", async () => {
    const { fs, settle } = bench;
    const whole = pattern(9 * mebibyte + 2);
    await settle(fs.put("files/x", whole.subarray(0, 9 * mebibyte)));
    await settle(fs.append("files/x", whole.subarray(9 * mebibyte, 9 * mebibyte + 1)));
    const before = readsOf();
    expect(before).toBeGreaterThan(2);
    await settle(fs.append("files/x", whole.subarray(9 * mebibyte + 1)));
    expect(readsOf() - before).toBe(1);
    await expectContent(whole);
  });

  it("reads the file if the saved hash state does not match it", async () => {
    const { fs, settle, files } = bench;
    const whole = pattern(200 * kibibyte);
    await settle(fs.append("files/x", whole.subarray(0, 150 * kibibyte)));
    await settle(fs.append("files/other", pattern(150 * kibibyte, 7)));
    const { hashState } = decodeManifest(files.files.get("other").manifest);
    expect(hashState).not.toEqual(manifest().hashState);
    files.files.set("x", { ...files.files.get("x"), manifest: encodeManifest({ ...manifest(), hashState }) });
    await settle(fs.append("files/x", whole.subarray(150 * kibibyte)));
    await expectContent(whole);
  });

  it("concurrent appends by one client all land in order", async () => {
    const { fs, settle } = bench;
    const fragments = Array.from({ length: 12 }, (_, index) => pattern(20 * kibibyte, index + 1));
    await settle(Promise.all(fragments.map((fragment) => fs.append("files/x", fragment))));
    await expectContent(Buffer.concat(fragments));
  });

  it("concurrent appends by several clients all land intact", async () => {
    const { cluster, settle } = bench;
    const { network, clock } = cluster;
    const clients: QuorumFs[] = [];
    for (let seed = 1; seed <= 5; seed += 1) {
      let count = seed / 7;
      const random = {
        fraction: () => (count = (count + 0.381966) % 1),
        bytes: (length: number) => Buffer.alloc(length).fill(`client ${seed} id ${(count += 1)} `),
      };
      clients.push(await clock.settle(connect({ endpoints: [superNodeAddress], network, clock, random })));
    }
    const fragments = clients.map((_, index) => pattern(300 * kibibyte, index + 1));
    await settle(Promise.all(clients.map((client, index) => client.append("files/x", fragments[index] ?? ""))));
    const large = pattern(5 * mebibyte, 9);
    const small = pattern(10, 10);
    await settle(
      Promise.all([clients[0]?.append("files/x", inFragments(large, mebibyte)), clients[1]?.append("files/x", small)]),
    );
    const { content, file } = await settle(bench.fs.get("files/x"));
    expect(file.size).toBe(5 * 300 * kibibyte + large.length + small.length);
    for (const fragment of [...fragments, large])
      expect(Buffer.from(content).includes(Buffer.from(fragment))).toBe(true);
    for (const client of clients) await client.close();
  });

  it.each([10 * kibibyte, 300 * kibibyte, 5 * mebibyte])(
    "reuses its stored chunks after losing a race (%i bytes)",
    async (length) => {
      const { fs, settle, files } = bench;
      const base = pattern(200 * kibibyte, 3);
      await settle(fs.put("files/x", base));
      const added = pattern(length, 4);
      let overtaken = false;
      let other: Promise<unknown> | undefined;
      files.before = ({ operation }) => {
        if (operation?.$case !== "put" || overtaken) return undefined;
        overtaken = true;
        files.before = () => undefined;
        other = fs.put("files/x", "short");
        return errorResult(ErrorCode.ERROR_CODE_PRECONDITION_FAILED, { currentVersion: 99 });
      };
      await settle(fs.append("files/x", inFragments(added, mebibyte)));
      await settle(Promise.resolve(other));
      const { content } = await settle(fs.get("files/x"));
      expect(Buffer.compare(content, Buffer.concat([Buffer.from("short"), added]))).toBe(0);
      if (length > chunkBytes)
        expect(bench.chunks(1).offered.filter(({ size }) => size === chunkBytes)).toHaveLength(1);
    },
  );

  it.each([300 * kibibyte, 5 * mebibyte])(
    "retries under a new id if its id was refused earlier (%i bytes)",
    async (length) => {
      const { fs, settle, files, cluster } = bench;
      const added = pattern(length, 4);
      let refused = 0;
      files.before = ({ operation }) => {
        if (operation?.$case !== "put" || refused > 0) return undefined;
        refused += 1;
        return errorResult(ErrorCode.ERROR_CODE_PRECONDITION_FAILED);
      };
      await settle(fs.append("files/x", inFragments(added, mebibyte)));
      await expectContent(added);
      const ids = cluster.operations.flatMap(({ request: { operation } }) =>
        operation?.$case === "put" ? [Buffer.from(operation.value.mutation?.requestId ?? []).toString("hex")] : [],
      );
      expect(new Set(ids).size).toBe(2);
    },
  );

  it("reports an unknown outcome instead of retrying under another id", async () => {
    const { fs, settle, cluster, files } = bench;
    cluster.react = (node, request) => (request.operation?.$case === "put" ? "hang" : files.react(node, request));
    const append = settle(fs.append("files/x", "1", { timeoutMs: 3000 }));
    await expect(append).rejects.toMatchObject({ code: "unknown_outcome" });
    expect(files.applied).toBe(0);
  });
});

describe("tail of an append", () => {
  const upload = Buffer.alloc(16, 1);
  const extent = (sizes: { chunks: number; last: number }) => ({
    upload,
    first: 0,
    chunkBytes,
    lastBytes: sizes.last,
    checksums: Array.from({ length: sizes.chunks }, (_, index) => index),
  });

  it.each([
    ["a full chunk is never touched", [extent({ chunks: 2, last: chunkBytes })], chunkBytes, 0, 1],
    ["a larger chunk is left alone", [extent({ chunks: 2, last: 1001 })], 1000, 0, 1],
    ["a chunk of the same size is merged", [extent({ chunks: 2, last: 1000 })], 1000, 1000, 1],
    [
      "a larger chunk is merged too once the merged bytes reach its size",
      [extent({ chunks: 1, last: 2000 }), extent({ chunks: 1, last: 1000 })],
      1000,
      3000,
      0,
    ],
    [
      "merging stops before more than two full chunks would be written",
      [extent({ chunks: 1, last: 3 * mebibyte }), extent({ chunks: 1, last: 3 * mebibyte })],
      3 * mebibyte,
      3 * mebibyte,
      1,
    ],
  ])("%s", (_what, extents, added, bytes, kept) => {
    const tail = mergeableTail(extents, added);
    expect(tail.bytes).toBe(bytes);
    expect(tail.kept).toHaveLength(kept);
  });
});
