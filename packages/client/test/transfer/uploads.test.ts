import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { chunkBytesMax, isContentHash } from "@quorumfs/core";
import { ErrorCode } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { UploadedPart } from "../../src/index.js";
import { etagOfParts } from "../../src/transfer/write/complete.js";
import { errorResult, sha256 } from "../fakes/fake-cluster.js";
import { type Bench, openBench } from "../fakes/open-client.js";
import { inFragments, pattern } from "../fakes/pattern.js";

const uploadId = "0123456789abcdef".repeat(2);
const name = "files/x";

let bench: Bench;

beforeEach(async () => {
  bench = await openBench();
});

afterEach(async () => {
  await bench.fs.close();
});

function store(number: number, content: Uint8Array): Promise<UploadedPart> {
  return bench.settle(bench.fs.uploads.part(name, { uploadId, number, content: inFragments(content, 700_000) }));
}

function complete(parts: readonly UploadedPart[], options = {}) {
  return bench.settle(bench.fs.uploads.complete(name, { uploadId, parts, ...options }));
}

async function content(): Promise<Buffer> {
  return Buffer.from((await bench.settle(bench.fs.get(name))).content);
}

function etagOf(bytes: Uint8Array): string {
  return sha256(bytes).toString("hex");
}

describe("an upload in parts", () => {
  const first = pattern(chunkBytesMax + 1000);
  const second = pattern(300_000).reverse();

  it("accepts parts stored in any order, even if their UploadedPart objects went through JSON", async () => {
    const late = await store(2, second);
    const early = await store(1, first);
    expect(early).toMatchObject({ number: 1, size: first.length, etag: etagOf(first) });
    const parts = JSON.parse(JSON.stringify([early, late])) as UploadedPart[];
    const { file } = await complete(parts, { attributes: { a: "b" } });
    expect(file).toMatchObject({ size: first.length + second.length, attributes: { a: "b" } });
    expect(isContentHash(file.etag)).toBe(false);
    expect(Buffer.compare(await content(), Buffer.concat([first, second]))).toBe(0);
  });

  it("the etag is the same for the same parts, and differs otherwise", () => {
    const etag = (...parts: readonly (readonly [string, number])[]): string =>
      Buffer.from(etagOfParts(parts.map(([text, size]) => ({ etag: etagOf(Buffer.from(text)), size })))).toString(
        "hex",
      );
    expect(etag(["a", 1], ["b", 1])).toMatch(/^0{16}[0-9a-f]{48}$/);
    expect(etag(["a", 1], ["", 0], ["b", 1])).toBe(etag(["a", 1], ["b", 1]));
    expect(etag(["b", 1], ["a", 1])).not.toBe(etag(["a", 1], ["b", 1]));
    expect(etag(["a", 1], ["b", 2])).not.toBe(etag(["a", 1], ["b", 1]));
  });

  it("resending a part leaves the earlier copy intact", async () => {
    const before = await store(1, first);
    const after = await store(1, pattern(first.length).reverse());
    expect(after.chunks).not.toBe(before.chunks);
    await complete([before]);
    expect(Buffer.compare(await content(), first)).toBe(0);
  });

  it("has the SHA-256 of the content as its etag if there is a single part", async () => {
    const { file } = await complete([await store(7, first), await store(8, new Uint8Array(0))]);
    expect(file.etag).toBe(etagOf(first));
  });

  it("stores small content inline", async () => {
    const parts = [
      await store(1, Buffer.from("ab")),
      await store(2, Buffer.alloc(0)),
      await store(3, Buffer.from("c")),
    ];
    const { file } = await complete(parts);
    expect(file.etag).toBe(etagOf(Buffer.from("abc")));
    expect(bench.files.files.get("x")?.content.toString()).toBe("abc");
  });

  it("creates an empty file from an empty part", async () => {
    const { file } = await complete([await store(1, Buffer.alloc(0))]);
    expect(file.size).toBe(0);
  });

  it("computes the attributes once the etag is known", async () => {
    const parts = [await store(1, first), await store(2, second)];
    const { file } = await complete(parts, {
      attributes: ({ etag, size }: { etag: string; size: number }) => ({ etag, size: String(size) }),
    });
    expect(file.attributes).toEqual({ etag: file.etag, size: String(file.size) });
    const refusal = new Error("no");
    const refuse = () => {
      throw refusal;
    };
    await expect(complete(parts, { attributes: refuse })).rejects.toMatchObject({ cause: refusal });
    expect(bench.files.applied).toBe(1);
  });

  it("stores a part with more chunks than an UploadedPart object can list", async () => {
    // Each replica would hold another 264 MiB.
    await bench.fs.close();
    bench = await openBench({ nodes: 1 });
    const large = pattern(66 * chunkBytesMax + 5);
    const part = await store(10_000, large);
    expect(JSON.stringify(part).length).toBeLessThan(600);
    await complete([await store(1, second), part]);
    const manifest = decodeManifest(bench.files.files.get("x")?.manifest ?? Buffer.alloc(0));
    expect(manifest.extents.map(({ checksums }) => checksums.length)).toEqual([1, 67]);
    const end = await bench.settle(bench.fs.get(name, { offset: second.length + large.length - 100 }));
    expect(Buffer.compare(end.content, large.subarray(-100))).toBe(0);
  });

  it("fails clearly and with no effect if a part is gone", async () => {
    const parts = [await store(1, first), await store(2, second)];
    const index = Buffer.from(parts[1]?.chunks ?? "", "base64url").readUInt32BE();
    for (const id of [1, 2, 3]) bench.chunks(id).stored.delete(`${uploadId}/${index}`);
    bench.files.before = ({ operation }) =>
      operation?.$case === "put" ? errorResult(ErrorCode.ERROR_CODE_UNAVAILABLE) : undefined;
    await expect(complete(parts)).rejects.toMatchObject({
      code: "invalid_argument",
      message: "part 2 of files/x is not stored any more; send it again",
    });
    expect(bench.files.applied).toBe(0);
  });

  it.each([
    ["unknown_outcome", ErrorCode.ERROR_CODE_UNAVAILABLE],
    ["precondition_failed", ErrorCode.ERROR_CODE_PRECONDITION_FAILED],
  ])("after a vote in doubt and a failed repair, needs a definite answer (%s)", async (code, lastAnswer) => {
    const { cluster, files, chunks } = bench;
    const parts = [await store(1, second)];
    for (const id of [1, 2, 3]) chunks(id).stored.clear();
    let attempts = 0;
    cluster.react = (node, request) => {
      if (request.operation?.$case !== "put") return files.react(node, request);
      attempts += 1;
      if (attempts === 1) return "break";
      return errorResult(attempts === 2 ? ErrorCode.ERROR_CODE_UNAVAILABLE : lastAnswer);
    };
    await expect(complete(parts)).rejects.toMatchObject({ code });
    expect(attempts).toBe(3);
  });

  it("refuses a part of another upload for certain, even if no coordinator answers", async () => {
    const parts = [await store(1, second)];
    bench.cluster.react = () => "break";
    await expect(complete(parts, { uploadId: "f".repeat(32) })).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("accepts a part that an earlier release has described", async () => {
    const { uploadId: _, ...part } = await store(1, second);
    expect((await complete([part])).file.size).toBe(second.length);
  });

  it("renew reaches every DataNode", async () => {
    const parts = [await store(1, first)];
    const count = (): number => [1, 2, 3].filter((id) => bench.chunks(id).stats.some(({ renew }) => renew)).length;
    await bench.settle(bench.fs.uploads.renew(name, { uploadId }));
    expect(count()).toBe(3);
    await bench.settle(bench.fs.uploads.renew(name, { uploadId, parts }));
    expect(bench.chunks(1).stats.at(-1)?.ranges).toMatchObject([{ count: 2 }]);
  });

  it("can be appended to, which reads the content once and changes the etag to its SHA-256", async () => {
    await complete([await store(1, first), await store(2, second)]);
    const { file } = await bench.settle(bench.fs.append(name, "!"));
    expect(file.etag).toBe(etagOf(Buffer.concat([first, second, Buffer.from("!")])));
  });

  it("reports a read error of the content as the cause", async () => {
    const broken = (async function* () {
      yield first;
      throw new Error("the disk is gone");
    })();
    await expect(
      bench.settle(bench.fs.uploads.part(name, { uploadId, number: 1, content: broken })),
    ).rejects.toMatchObject({ code: "invalid_argument", cause: new Error("the disk is gone") });
  });

  it("rejects invalid ids, part numbers and parts", async () => {
    const part = await store(1, first);
    const { uploads } = bench.fs;
    const content = "x";
    const refused = { code: "invalid_argument" };
    await expect(uploads.part(name, { uploadId: "1", number: 1, content })).rejects.toMatchObject(refused);
    await expect(uploads.part(name, { uploadId, number: 0, content })).rejects.toMatchObject(refused);
    await expect(uploads.part(name, { uploadId, number: 10_001, content })).rejects.toMatchObject(refused);
    for (const parts of [
      [],
      [part, part],
      [{ ...part, size: -1 }],
      [{ ...part, size: part.size * 2 }],
      [{ ...part, number: 2 }],
      [{ ...part, etag: "" }],
      [{ ...part, chunks: "" }],
      [{ ...part, chunks: "#" }],
    ]) {
      await expect(complete(parts)).rejects.toMatchObject(refused);
    }
  });
});
