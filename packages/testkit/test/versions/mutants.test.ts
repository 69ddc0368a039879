/**
 * Mutation tests for the rules of PROTOCOL.md, "Versions", that prevent races. Those that need a whole cluster are in
 * `system/mutants`.
 */
import { describe, expect, test } from "@jest/globals";
import { mutantLoader, type SourcePatch } from "../patched-sources.js";
import { play, type Race, raceNames } from "./races.js";

const entry = "core/src/versions/entry.ts";
const changes = "datanode/src/content/files/versioned-changes.ts";
const history = "datanode/src/content/files/history.ts";

const mutants: readonly { rule: string; race: Race; patches: readonly SourcePatch[] }[] = [
  {
    rule: "a change applies only at the revision that it was planned for",
    race: "two concurrent writers each create a version",
    patches: [
      {
        file: "core/src/versions/change.ts",
        find: "return blockOf(current).revision === blockOf(head).revision;",
        replace: "return true;",
      },
    ],
  },
  {
    rule: "an entry keeps the alias of its version",
    race: "a purge by an old id removes that version, whatever is written meanwhile",
    patches: [
      { file: entry, find: "alias, aliasesBelow, isMarker, lock, revision", replace: "isMarker, lock, revision" },
    ],
  },
  {
    rule: "a number is an alias only if the first version has reserved it",
    race: "an old id is never one that the file has made itself",
    patches: [{ file: "core/src/versions/change.ts", find: ">= (before.aliasesBelow ?? 1)", replace: "< 0" }],
  },
  {
    rule: "a change first completes the pending one",
    race: "a purged version stays hidden even if its entry could not be removed",
    patches: [{ file: changes, find: "head && !(await this.#completePending(run, head, signal))", replace: "false" }],
  },
  {
    rule: "1: an entry is chosen before the vote that replaces its version is sent",
    race: "a version stays if the coordinator that replaces it dies before the copy",
    patches: [
      { file: changes, find: "needsCopy && !(await this.#writeEntry(", replace: "needsCopy && !(this.#writeEntry(" },
    ],
  },
  {
    rule: "2: an entry counts only if its id is below the head's",
    race: "a version is listed once if the coordinator that replaces it dies after the copy",
    patches: [{ file: entry, find: "if (block.id >= head.id) return undefined;", replace: "" }],
  },
  {
    rule: "2: a null version counts only if the head names it",
    race: "a copy does not bring back a null version that a plain put has replaced",
    patches: [{ file: entry, find: "block.isNull && block.id !== head.nullId", replace: "false" }],
  },
  {
    rule: "2: readers apply the pending change",
    race: "a purged version stays hidden even if its entry could not be removed",
    patches: [{ file: entry, find: "if (pending?.id !== block.id) return entry;", replace: "return entry;" }],
  },
  {
    rule: "2: a listing reads heads before entries",
    race: "a listing includes a version that is replaced during the listing",
    patches: [
      {
        file: history,
        find: "const [resumedFile, laterFiles] =",
        replace:
          "const early = await this.#page({ bucket: twinOf(bucket), query }, signal); const [resumedFile, laterFiles] =",
      },
      { file: history, find: "mergeVersions({ heads, entries }", replace: "mergeVersions({ heads, entries: early }" },
    ],
  },
  {
    rule: "3: a write does not replace an entry of a higher revision",
    race: "a late copy does not undo an amendment",
    patches: [{ file: entry, find: "blockOf(current).revision <= revision", replace: "true" }],
  },
  {
    rule: "3: a removal writes a tombstone even if there is no entry",
    race: "a late copy does not bring back a purged version",
    patches: [
      { file: entry, find: 'judge: () => "apply"', replace: 'judge: (current) => (current ? "apply" : "outdated")' },
    ],
  },
  {
    rule: "3: the counter of a removal is above its revision",
    race: "a late copy does not bring back a purged version",
    patches: [{ file: changes, find: "{ seenVersion: revision, signal }", replace: "{ signal }" }],
  },
  {
    rule: "3: a write does not replace a later tombstone",
    race: "a late copy does not bring back a purged version",
    patches: [{ file: entry, find: "Math.max(erased, current?.version.counter ?? 0)", replace: "erased" }],
  },
  {
    rule: "3: a write does not fill a register if something later was erased",
    race: "a late copy does not bring back a purged version whose tombstone was collected",
    patches: [{ file: entry, find: "Math.max(erased, ", replace: "Math.max(0, " }],
  },
  {
    rule: "3: a refused write is repeated only if the head still has its revision",
    race: "a late copy does not bring back a purged version",
    patches: [{ file: changes, find: "if (blockOf(head?.value).revision !== revision) return false;", replace: "" }],
  },
  {
    rule: "4: a plain put or delete never replaces a value with a block",
    race: "a plain put does not cut a file off from its versions",
    patches: [
      {
        file: "core/src/register/mutation.ts",
        find: 'hasVersions(current) ? "outdated" : "apply"',
        replace: '"apply"',
      },
    ],
  },
  {
    rule: "4: a node that finds a block before it learns of versioning refuses to list versions",
    race: "a node that has not learned of versioning does not list a partial history",
    patches: [{ file: history, find: "if (bucket.versioning || !hasVersions(head)) return;", replace: "return;" }],
  },
  {
    rule: "7: a sweep is given up if a version with chunks was removed meanwhile",
    race: "a sweep does not retire the chunk of a version that is restored and purged meanwhile",
    patches: [
      {
        file: "datanode/src/content/files/needed-chunks.ts",
        find: "blockOf(headAfterScan?.value).chunksRemovedAt !== block.chunksRemovedAt",
        replace: "false",
      },
    ],
  },
];

test.each(raceNames)("%s", async (race) => {
  await expect(play(race)).resolves.toBeUndefined();
});

describe("a race breaks a guarantee without this rule", () => {
  const load = mutantLoader(
    "testkit/test/versions/races.ts",
    mutants.map(({ patches }) => patches),
  );

  test.each(mutants)("$rule", async ({ race, patches }) => {
    const mutant = await load(patches);
    await expect(mutant.play(race)).rejects.toMatchObject({ code: "ERR_ASSERTION" });
  });
});
