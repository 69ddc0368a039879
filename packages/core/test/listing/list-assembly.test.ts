import { describe, expect, it } from "@jest/globals";
import * as fc from "fast-check";
import { checkPath, commonPrefixOf, comparePaths, ListAssembly, type ListQuery } from "../../src/index.js";
import { behindPrefix } from "../../src/listing/list-assembly.js";
import { value } from "./support.js";

const everything: ListQuery = { prefix: "", delimiter: "", after: "", limit: 100 };

/** Lists one page out of sorted paths, in ranges of `rangeLimit`, as a lister does. */
function listPage(paths: readonly string[], query: ListQuery, rangeLimit: number) {
  const assembly = new ListAssembly(query);
  let ranges = 0;
  while (!assembly.done) {
    ranges += 1;
    const { cursor } = assembly;
    const behind = paths.filter((path) => path.startsWith(query.prefix) && comparePaths(path, cursor) > 0);
    const range = cursor === "" ? paths.filter((path) => path.startsWith(query.prefix)) : behind;
    for (const path of range.slice(0, rangeLimit)) assembly.add({ path, value: value(1) });
    assembly.reached(range.length > rangeLimit ? range[rangeLimit - 1] : undefined);
  }
  const files = assembly.files.map(({ path }) => path);
  return { files, commonPrefixes: assembly.commonPrefixes, nextAfter: assembly.nextAfter, ranges };
}

describe("list assembly", () => {
  const paths = ["a", "b/1", "b/2", "b/3", "c", "d/1", "e"];

  it("a page that holds all files is the last one", () => {
    expect(listPage(paths, everything, 100)).toMatchObject({ files: paths, nextAfter: "" });
  });

  it("a page that the last file fills exactly is the last page", () => {
    expect(listPage(paths, { ...everything, limit: paths.length }, 100).nextAfter).toBe("");
  });

  it("a full page says where the next one starts", () => {
    expect(listPage(paths, { ...everything, limit: 2 }, 100)).toMatchObject({ files: ["a", "b/1"], nextAfter: "b/1" });
  });

  it("large attributes end a page before it exceeds the message size limit", () => {
    const attributes = new Map([["a", "é".repeat(8000)]]);
    const assembly = new ListAssembly({ ...everything, limit: 1000 });
    for (let index = 100; !assembly.done; index += 1) {
      assembly.add({ path: String(index), value: { ...value(1), attributes } });
    }
    const bytes = assembly.files.length * 16_001;
    expect(bytes).toBeGreaterThan(1_900_000);
    expect(bytes).toBeLessThan(3_000_000);
    expect(assembly.nextAfter).toBe(assembly.files.at(-1)?.path);
  });

  it("common prefixes and files together fill a page", () => {
    expect(listPage(paths, { ...everything, delimiter: "/", limit: 3 }, 100)).toMatchObject({
      files: ["a", "c"],
      commonPrefixes: ["b/"],
      nextAfter: "c",
    });
  });

  it("a page that starts after a common prefix skips all paths under it", () => {
    expect(listPage(paths, { ...everything, delimiter: "/", after: "b/" }, 100)).toMatchObject({
      files: ["c", "e"],
      commonPrefixes: ["d/"],
    });
  });

  it("skips a common prefix of many files with a single further range", () => {
    const many = Array.from({ length: 1000 }, (_, index) => `b/${String(index).padStart(4, "0")}`);
    const { commonPrefixes, files, ranges } = listPage(["a", ...many, "c"], { ...everything, delimiter: "/" }, 10);
    expect({ commonPrefixes, files, ranges }).toEqual({ commonPrefixes: ["b/"], files: ["a", "c"], ranges: 2 });
  });

  it("long paths end a page before it exceeds the message size limit", () => {
    const long = Array.from({ length: 2000 }, (_, index) => `${"x".repeat(1000)}${String(index).padStart(4, "0")}`);
    const { files, nextAfter } = listPage(long, { ...everything, limit: 2000 }, 2000);
    expect(files.length).toBeLessThan(2000);
    expect(nextAfter).toBe(files.at(-1));
  });

  it("after a page that ends early, the next page starts where it ended", () => {
    const assembly = new ListAssembly(everything);
    assembly.add({ path: "a", value: value(1) });
    assembly.reached("k");
    expect(assembly.stopHere("k")).toBe(true);
    expect(assembly.nextAfter).toBe("k");
  });

  it("a page does not stop at a path that could be mistaken for a common prefix", () => {
    const assembly = new ListAssembly({ ...everything, delimiter: "-" });
    expect(assembly.stopHere("a-")).toBe(false);
  });

  it("behindPrefix sorts after all paths with the prefix, and before all later ones", () => {
    const longest = `a/${"\u{10ffff}".repeat(255)}`;
    for (const path of ["a/b", "a/\u{10ffff}", checkPath(longest)]) {
      expect(comparePaths(path, behindPrefix("a/"))).toBeLessThan(0);
    }
    expect(comparePaths("a0", behindPrefix("a/"))).toBeGreaterThan(0);
  });
});

describe("list assembly, page after page", () => {
  const segment = fc.constantFrom("a", "b", "-", "a-b", "é", "\u{1f600}");
  const path = fc.array(segment, { minLength: 1, maxLength: 4 }).map((segments) => segments.join("/"));
  const scenario = fc.record({
    paths: fc.uniqueArray(path, { maxLength: 40 }),
    prefix: fc.constantFrom("", "a", "a/", "-", "zz"),
    delimiter: fc.constantFrom("", "/", "-", "a/"),
    limit: fc.integer({ min: 1, max: 5 }),
    rangeLimit: fc.integer({ min: 1, max: 7 }),
  });

  it("shows everything once and in order, whatever the page and range sizes", async () => {
    await fc.assert(
      fc.property(scenario, ({ paths, prefix, delimiter, limit, rangeLimit }) => {
        const sorted = [...paths].sort(comparePaths);
        const seen = { files: [] as string[], commonPrefixes: [] as string[] };
        let after = "";
        for (let page = 0; page === 0 || after !== ""; page += 1) {
          expect(page).toBeLessThanOrEqual(sorted.length);
          const shown = listPage(sorted, { prefix, delimiter, after, limit }, rangeLimit);
          expect(shown.files.length + shown.commonPrefixes.length).toBeLessThanOrEqual(limit);
          seen.files.push(...shown.files);
          seen.commonPrefixes.push(...shown.commonPrefixes);
          after = shown.nextAfter;
        }
        const matching = sorted.filter((candidate) => candidate.startsWith(prefix));
        const rollUp = (candidate: string) => commonPrefixOf(candidate, { prefix, delimiter });
        const files = matching.filter((candidate) => rollUp(candidate) === undefined);
        const rolledUp = new Set(matching.map(rollUp).filter((common) => common !== undefined));
        expect(seen).toEqual({ files, commonPrefixes: [...rolledUp] });
      }),
      { numRuns: 1000 },
    );
  });
});
