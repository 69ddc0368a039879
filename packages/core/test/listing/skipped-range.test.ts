import { describe, expect, it } from "@jest/globals";
import * as fc from "fast-check";
import {
  commonPrefixOf,
  comparePaths,
  electorate,
  ListAssembly,
  type ListQuery,
  mergeRange,
  nodeId,
  type RangeEntry,
} from "../../src/index.js";
import { page, pages, record, value } from "./support.js";

const voters = electorate([{ members: [1, 2, 3].map(nodeId), read: 2, write: 2 }]);
const directories: ListQuery = { prefix: "", delimiter: "/", after: "", limit: 100 };
const merge = (...perNode: readonly (readonly RangeEntry[])[]) =>
  mergeRange({
    pages: pages(...perNode.map((entries) => page(entries))),
    votersOf: () => voters,
    commonPrefixOf: (path) => commonPrefixOf(path, directories),
  }).entries.map(({ path, kind }) => `${path}:${kind}`);

describe("range merge of pages that skip the rest of a common prefix (N=3 R=2 W=2)", () => {
  const skipping = { isRestSkipped: true };
  const deleted = { kind: "tombstone" } as const;

  it("does not ask for the skipped paths if a reported file under the prefix is live", () => {
    const reported = [record("a/1", 1, skipping), record("b", 1)];
    expect(merge(reported, reported)).toEqual(["a/1:live", "b:live"]);
  });

  it("a replica that skipped a path does not confirm that it is absent", () => {
    const reported = record("a/2", 1, { ...skipping, committed: 1 });
    expect(merge([record("a/1", 1, skipping)], [record("a/1", 2, deleted), reported])).toEqual([
      "a/1:unknown",
      "a/1:skipped",
    ]);
  });

  it("asks for the skipped paths if all reported files turn out to be deleted", () => {
    const tombstone = record("a/1", 2, deleted);
    const held = [[record("a/1", 1, skipping), record("b", 1)], ...[1, 2].map(() => [tombstone, record("b", 1)])];
    expect(merge(...held)).toEqual(["a/1:skipped", "b:live"]);
  });
});

describe("listing directories when replicas skip common prefixes", () => {
  interface Cell {
    /** The chosen value. */
    readonly chosen: "live" | "tombstone" | "nothing";
    /** The stale value on the node that missed the write. */
    readonly missed: "live" | "tombstone" | "nothing";
    /** The node that missed the write; 4 if none did. */
    readonly missedBy: number;
  }
  const paths = ["a", "a-b/1", "a/1", "a/2", "a/3", "a/4", "b/1", "b/2", "b/3/4", "c"];
  const kind = fc.constantFrom("live", "tombstone", "nothing");
  const cell: fc.Arbitrary<Cell> = fc.record({ chosen: kind, missed: kind, missedBy: fc.integer({ min: 1, max: 4 }) });
  const scenario = fc.record({
    cells: fc.array(cell, { minLength: paths.length, maxLength: paths.length }),
    prefix: fc.constantFrom("", "a", "a/", "b/"),
    rangeLimit: fc.integer({ min: 1, max: 6 }),
    silent: fc.integer({ min: 1, max: 4 }),
  });

  it("lists exactly the existing files and prefixes, whatever the nodes have missed and skipped", async () => {
    await fc.assert(
      fc.property(scenario, ({ cells, prefix, rangeLimit, silent }) => {
        const query: ListQuery = { ...directories, prefix };
        const heldBy = (node: number) =>
          paths.flatMap((path, index): RangeEntry[] => {
            const { chosen, missed, missedBy } = cells[index] ?? { chosen: "nothing", missed: "nothing", missedBy: 4 };
            if (missedBy !== node) return chosen === "nothing" ? [] : [record(path, 2, { kind: chosen })];
            return missed === "nothing" || chosen === "nothing" ? [] : [record(path, 1, { kind: missed })];
          });
        const isThere = (path: string) => path.startsWith(prefix) && cells[paths.indexOf(path)]?.chosen === "live";
        const rollUp = (path: string) => commonPrefixOf(path, query);

        const assembly = new ListAssembly(query);
        for (let ranges = 0; !assembly.done; ranges += 1) {
          expect(ranges).toBeLessThan(2 * paths.length);
          const { cursor } = assembly;
          const pageOf = (node: number) => {
            const behind = heldBy(node).filter(
              ({ path }) => path.startsWith(prefix) && (cursor === "" || comparePaths(path, cursor) > 0),
            );
            return page(skimmed(behind, rollUp), rangeLimit);
          };
          const answering = [1, 2, 3].filter((node) => node !== silent);
          const { entries, upTo } = mergeRange({
            pages: new Map(answering.map((node) => [nodeId(node), pageOf(node)])),
            votersOf: () => voters,
            commonPrefixOf: rollUp,
          });
          let reached = upTo;
          for (const { kind: found, path } of entries) {
            if (found === "skipped" && !assembly.covers(path)) {
              reached = path;
              break;
            }
            // An unknown path is settled by a read, which returns the truth.
            if (found === "live") expect(isThere(path)).toBe(true);
            if (found !== "skipped" && isThere(path)) assembly.add({ path, value: value(2) });
          }
          assembly.reached(reached);
        }

        const there = paths.filter(isThere).sort(comparePaths);
        expect(assembly.files.map(({ path }) => path)).toEqual(there.filter((path) => rollUp(path) === undefined));
        const commonPrefixes = there.map(rollUp).filter((common) => common !== undefined);
        expect(assembly.commonPrefixes).toEqual([...new Set(commonPrefixes)]);
      }),
      { numRuns: 1500 },
    );
  });

  /** The entries as a replica reports them: none after the first live file of a common prefix. */
  function skimmed(
    entries: readonly RangeEntry[],
    rollUp: (path: string) => string | undefined,
  ): readonly RangeEntry[] {
    let skipped: string | undefined;
    return [...entries]
      .sort((a, b) => comparePaths(a.path, b.path))
      .flatMap((entry): RangeEntry[] => {
        if (skipped !== undefined && entry.path.startsWith(skipped)) return [];
        if (entry.kind !== "record" || entry.value.kind !== "live") return [entry];
        skipped = rollUp(entry.path);
        return skipped === undefined ? [entry] : [{ ...entry, isRestSkipped: true }];
      });
  }
});
