import { describe, expect, test } from "@jest/globals";
import { type Extent, firstPageIndex, type Manifest, nodeId, QuorumError } from "@quorumfs/core";
import { encodeManifest } from "@quorumfs/rpc";
import { ManifestPages, pagesBytesMax } from "../../../src/content/files/manifest-pages.js";
import { extent, extentOf, noise, owner } from "../../serve/large-files/fixture.js";

const hashState = new Uint8Array(0);
const file = noise(200_000, 1);
const extents = [extentOf(1, file)];
const inner = encodeManifest({ extents, hashState });
const pages: Extent = { ...extentOf(1, inner, 20), first: firstPageIndex };
const manifest: Manifest = { extents: [], pages, hashState };
const never = new AbortController().signal;

type Replica = (page: Uint8Array) => Uint8Array | QuorumError;
const good: Replica = (page) => page;
const absent: Replica = () => new QuorumError({ code: "not_found", message: "no such chunk" });
const lying: Replica = (page) => page.map((byte) => byte ^ 1);
const short: Replica = (page) => page.subarray(1);

/** Manifest pages whose replicas, nearest first, behave as given. */
function pagesOf(...replicas: readonly Replica[]): ManifestPages {
  return new ManifestPages({
    pieces: {
      read: async (node, { index }, { target }) => {
        const start = (index - firstPageIndex) * pages.chunkBytes;
        const sent = await Promise.resolve(replicas[node - 1]?.(inner.slice(start, start + pages.chunkBytes)));
        if (!(sent instanceof Uint8Array)) throw sent ?? new Error("no such replica");
        target.set(sent);
      },
    },
    locations: {
      nearestFirst: () => replicas.slice(0, 1).map(() => nodeId(1)),
      elsewhere: () => replicas.slice(1).map((_, index) => nodeId(index + 2)),
    },
  });
}

describe("the pages of a manifest", () => {
  const rows: readonly (readonly [string, readonly Replica[]])[] = [
    ["the nearest replica", [good]],
    ["the next one, if the nearest lacks them", [absent, good]],
    ["the next one, if the nearest has different bytes", [lying, good]],
    ["the next one, if the nearest has too few bytes", [short, good]],
  ];
  test.each(rows)("are read from %s", async (_name, replicas) => {
    const found = await pagesOf(...replicas).extentsOf(owner, { manifest, size: file.length }, never);
    expect(found).toEqual(extents);
  });

  test("fail as unavailable, naming the page, if no replica has an intact copy", async () => {
    const reading = pagesOf(absent, lying).extentsOf(owner, { manifest, size: file.length }, never);
    await expect(reading).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining(`page ${firstPageIndex} of upload ${"01".repeat(16)}`),
    });
  });

  test("are not read if they would take too much memory", async () => {
    const checksums = Array.from({ length: 5 }, () => 0);
    const huge: Manifest = { ...manifest, pages: extent(1, { first: firstPageIndex, checksums }) };
    expect(5 * extent(1).chunkBytes).toBeGreaterThan(pagesBytesMax);
    const reading = pagesOf(() => new QuorumError({ code: "internal", message: "it was read" }));
    await expect(reading.extentsOf(owner, { manifest: huge, size: file.length }, never)).rejects.toMatchObject({
      code: "invalid_argument",
    });
  });

  test("are not needed if the manifest holds the extents itself", async () => {
    const found = pagesOf().extentsOf(owner, { manifest: { extents, hashState }, size: file.length }, never);
    expect(await found).toBe(extents);
  });
});
