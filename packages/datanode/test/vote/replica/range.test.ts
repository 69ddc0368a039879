import { describe, expect, test } from "@jest/globals";
import { bucketId, comparePaths, type RangeEntry, type RangePage } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import * as fc from "fast-check";
import type { LocalReplica } from "../../../src/vote/replica/local-replica.js";
import { paths } from "../../support/arbitraries.js";
import {
  accept,
  ask,
  ballot,
  context,
  decoded,
  files,
  openReplica,
  prepare,
  scratch,
  tombstoneOf,
  valueOf,
} from "./fixture.js";
import { TestStore } from "./lmdb.js";

const store = new TestStore();

function page(
  replica: LocalReplica,
  request: { prefix?: string; after?: string; delimiter?: string; limit?: number },
): Promise<RangePage> {
  return replica.scans.rangeRead({ bucket: files, prefix: "", after: "", limit: 100, ...request });
}

async function allPages(replica: LocalReplica, options: { prefix: string; limit: number }): Promise<RangeEntry[]> {
  const entries: RangeEntry[] = [];
  for (let after = ""; ;) {
    const next = await page(replica, { ...options, after });
    expect(next.entries.length).toBeLessThanOrEqual(options.limit);
    entries.push(...next.entries);
    if (!next.truncated) return entries;
    expect(next.lastPath).toBe(next.entries.at(-1)?.path);
    after = next.lastPath;
  }
}

function pathsOf(entries: readonly RangeEntry[]): string[] {
  return entries.map((entry) => entry.path);
}

describe("range read", () => {
  test("consecutive pages of any size return all stored files in byte order of path", async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(paths, { maxLength: 30 }),
        fc.string({ unit: "grapheme", maxLength: 2 }),
        fc.integer({ min: 1, max: 12 }),
        async (stored, prefix, limit) => {
          const { replica } = openReplica(new MemoryDisk());
          await Promise.all(stored.map((path) => ask(replica, path, accept(1))));
          const expected = stored.filter((path) => path.startsWith(prefix)).sort(comparePaths);
          expect(pathsOf(await allPages(replica, { prefix, limit }))).toEqual(expected);
        },
      ),
    );
  });

  test("an entry omits only the value's content and ring", async () => {
    const { replica } = openReplica(await store.reopen());
    await ask(replica, "a", accept(4));
    await ask(replica, "a", { kind: "commit", ballot: ballot(4) });
    await ask(replica, "b", accept(2, tombstoneOf(2)));
    const { entries } = await page(replica, {});
    const { etag, size, attributes, modifiedAtMs } = valueOf(4);
    expect(entries.map(decoded)).toEqual([
      {
        kind: "record",
        path: "a",
        accepted: ballot(4),
        committed: ballot(4),
        value: {
          kind: "live",
          version: ballot(4),
          size,
          etag,
          modifiedAtMs,
          content: { kind: "omitted" },
          attributes,
          ring: [],
        },
      },
      expect.objectContaining({ path: "b", value: expect.objectContaining({ kind: "tombstone" }) }),
    ]);
  });

  test("files that have only a promise are not listed", async () => {
    const { replica } = openReplica(await store.reopen());
    await ask(replica, "a", prepare(1));
    expect(await page(replica, {})).toMatchObject({ entries: [], truncated: false, lastPath: "", floor: 0 });
  });

  test("other buckets are not listed, and the last bucket ends at the end of the table", async () => {
    const everything = { ...context, bucket: () => ({ name: "files", deleting: false, durability: "fsync" as const }) };
    const { replica } = openReplica(await store.reopen(), { context: everything });
    const buckets = [1, 2, 255, 256, 0xffff_ffff].map(bucketId);
    for (const bucket of buckets) await ask(replica, `in-${bucket}`, accept(1), { bucket });
    for (const bucket of buckets) {
      const { entries } = await replica.scans.rangeRead({ bucket, prefix: "", after: "", limit: 10 });
      expect(pathsOf(entries)).toEqual([`in-${bucket}`]);
    }
  });

  test("the start position may be before, within or past the prefix", async () => {
    const { replica } = openReplica(await store.reopen());
    for (const path of ["a/1", "b/1", "b/2", "b/3", "c/1"]) await ask(replica, path, accept(1));
    const list = async (after: string) => pathsOf((await page(replica, { prefix: "b/", after })).entries);
    expect(await list("a")).toEqual(["b/1", "b/2", "b/3"]);
    expect(await list("b/1")).toEqual(["b/2", "b/3"]);
    expect(await list("b/2\u{10ffff}")).toEqual(["b/3"]);
    expect(await list("b/\u{10ffff}")).toEqual([]);
    expect(await list("c")).toEqual([]);
  });

  test("with a delimiter, each common prefix is listed only up to its first live file", async () => {
    const { replica } = openReplica(await store.reopen());
    const many = Array.from({ length: 40 }, (_, index) => String(index).padStart(2, "0"));
    for (const name of many) await ask(replica, `a/b/${name}`, accept(1));
    for (const name of many.slice(0, 3)) await ask(replica, `a/c/${name}`, accept(2, tombstoneOf(2)));
    for (const path of ["a/c/03", "a/c/04", "a/c0", "a/d/1", "b/1", "b/2"]) await ask(replica, path, accept(1));
    const list = async (request: { prefix?: string; after?: string; delimiter?: string; limit?: number }) => {
      const { entries, truncated } = await page(replica, { delimiter: "/", ...request });
      const listed = entries.map(
        (entry) => `${entry.path}${entry.kind === "record" && entry.isRestSkipped ? " …" : ""}`,
      );
      return truncated ? [...listed, "more"] : listed;
    };
    const inA = ["a/b/00 …", "a/c/00", "a/c/01", "a/c/02", "a/c/03 …", "a/c0", "a/d/1 …"];
    expect(await list({ prefix: "a/" })).toEqual(inA);
    expect(await list({ prefix: "a/", limit: 1 })).toEqual(["a/b/00 …", "more"]);
    expect(await list({ prefix: "a/", after: "a/b/07", limit: 2 })).toEqual(["a/b/08 …", "a/c/00", "more"]);
    expect(await list({})).toEqual(["a/b/00 …", "b/1 …"]);
    expect(await list({ delimiter: "/c" })).toEqual([
      ...many.map((name) => `a/b/${name}`),
      ...inA.slice(1, 5),
      "a/d/1",
      "b/1",
      "b/2",
    ]);
  });

  test("a page that spans several read steps has each record once", async () => {
    const { replica } = openReplica(await store.reopen());
    const stored = Array.from({ length: 1200 }, (_, index) => `file-${String(index).padStart(4, "0")}`);
    await Promise.all(stored.map((path) => ask(replica, path, accept(1))));
    expect(pathsOf((await page(replica, { limit: 10_000 })).entries)).toEqual(stored);
    expect(pathsOf((await page(replica, { limit: 700, after: "file-0099" })).entries)).toEqual(stored.slice(100, 800));
  });

  test("large attributes end a page early", async () => {
    const { replica } = openReplica(await store.reopen());
    const attributes = new Map([["note", "n".repeat(8000)]]);
    const paths = Array.from({ length: 400 }, (_, index) => `file-${String(index).padStart(3, "0")}`);
    await Promise.all(paths.map((path) => ask(replica, path, accept(1, { ...valueOf(1), attributes }))));
    const first = await page(replica, { limit: 10_000 });
    expect(first.truncated).toBe(true);
    expect(first.entries.length).toBeGreaterThan(100);
    expect(first.entries.length).toBeLessThan(400);
    // The etags are views of the page's buffer, which must not be sized for 10,000 such records.
    const [entry] = first.entries;
    expect(entry?.kind === "record" && entry.value.etag.buffer.byteLength).toBeLessThan(3 * 1024 * 1024);
    expect(pathsOf(await allPages(replica, { prefix: "", limit: 10_000 }))).toEqual(paths);
  });

  test.each([0, -1, 1.5, 10_001, Number.NaN])("a limit of %p is refused", async (limit) => {
    const { replica } = openReplica(new MemoryDisk());
    await expect(page(replica, { limit })).rejects.toMatchObject({ code: "invalid_argument" });
  });
});

describe("scan", () => {
  async function scan(replica: LocalReplica): Promise<string[]> {
    const found: string[] = [];
    for await (const part of replica.scans.scan()) {
      expect(part.length).toBeGreaterThan(0);
      for (const { bucket, entry } of part) found.push(`${bucket}:${entry.path}`);
    }
    return found;
  }

  test("returns all buckets in order", async () => {
    const { replica } = openReplica(await store.reopen());
    for (const path of ["a/1", "a/2", "b/1"]) {
      await ask(replica, path, accept(1));
      await ask(replica, path, accept(1), { bucket: scratch });
    }
    expect(await scan(replica)).toEqual(["1:a/1", "1:a/2", "1:b/1", "2:a/1", "2:a/2", "2:b/1"]);
  });

  test("spans several pages, and can be stopped midway", async () => {
    const { replica } = openReplica(await store.reopen());
    const paths = Array.from({ length: 1200 }, (_, index) => `file-${String(index).padStart(4, "0")}`);
    await Promise.all(paths.map((path) => ask(replica, path, accept(1))));
    expect(await scan(replica)).toEqual(paths.map((path) => `1:${path}`));
    for await (const part of replica.scans.scan()) {
      expect(part.length).toBeLessThan(1200);
      break;
    }
    expect(replica.recordCount).toBe(1200);
  });
});
