import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import type { FileContent, StoredContent } from "../../src/index.js";
import { sha256 } from "../fakes/fake-cluster.js";
import { type Bench, openBench } from "../fakes/open-client.js";
import { inFragments, pattern } from "../fakes/pattern.js";

const large = pattern(5_000_000);
const small = pattern(1000);

const contents: [string, Uint8Array, () => FileContent][] = [
  ["small, in memory", small, () => small],
  ["small, a stream", small, () => inFragments(small, 100)],
  ["in chunks", large, () => inFragments(large, 65_000)],
];

let bench: Bench;

beforeEach(async () => {
  bench = await openBench();
});

afterEach(async () => {
  await bench.fs.close();
});

describe("attributes computed from the stored content", () => {
  it.each(contents)("%s: computed once from its size and etag, before onCommit", async (_what, bytes, make) => {
    const { fs, settle } = bench;
    const calls: (StoredContent | "onCommit")[] = [];
    const attributes = (content: StoredContent) => {
      calls.push(content);
      return { md5: "x" };
    };
    const { file } = await settle(
      fs.put("files/x", make(), { attributes, onCommit: () => void calls.push("onCommit") }),
    );
    expect(file.attributes).toEqual({ md5: "x" });
    expect(calls).toEqual([{ size: bytes.length, etag: sha256(bytes).toString("hex") }, "onCommit"]);
  });

  it.each(contents)("%s: an error ends the put without effect", async (_what, _bytes, make) => {
    const { fs, settle, files } = bench;
    const refusal = new QuorumError({ code: "invalid_argument", message: "the checksum does not match" });
    const put = (thrown: unknown) =>
      settle(
        fs.put("files/x", make(), {
          attributes: () => {
            throw thrown;
          },
        }),
      );
    await expect(put(refusal)).rejects.toMatchObject({
      code: refusal.code,
      message: refusal.message,
      cause: refusal,
    });
    const other = new TypeError("no such property");
    await expect(put(other)).rejects.toMatchObject({ code: "internal", cause: other });
    expect(files.applied).toBe(0);
  });

  it("rejects too many attributes", async () => {
    const attributes = () => Object.fromEntries(Array.from({ length: 129 }, (_, index) => [`a${index}`, ""]));
    await expect(bench.settle(bench.fs.put("files/x", small, { attributes }))).rejects.toMatchObject({
      code: "invalid_argument",
    });
  });
});
