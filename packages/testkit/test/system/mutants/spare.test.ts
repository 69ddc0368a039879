/** Mutation tests for PROTOCOL.md, "Spare records": removing any one rule must fail a story. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { loadPatched, type SourcePatch } from "../../patched-sources.js";

const spare = "datanode/src/damage/spare/spare-records.ts";
const copier = "datanode/src/damage/spare/row-copier.ts";
const restore = "datanode/src/damage/spare/restore.ts";

/** Each patch replaces an expression. `story` is a part of the story's name. */
const mutants: readonly (SourcePatch & { rule: string; story: string; failure: RegExp })[] = [
  {
    rule: "only a sole holder keeps a spare",
    story: "has replicas",
    file: spare,
    find: "nodes.length === 1",
    replace: "true",
    failure: /there is a spare/,
  },
  {
    rule: "the end of a large version is copied",
    story: "follows large files",
    file: spare,
    find: "isLarge(before)",
    replace: "false",
    failure: /still in the spare/,
  },
  {
    rule: "a spare that has missed a run is compared",
    story: "release without a spare",
    file: spare,
    find: "state?.completeRun === local.identity.incarnation - 1",
    replace: "true",
    failure: /out of date/,
  },
  {
    rule: "a change is logged with its vote",
    story: "without a comparison",
    file: spare,
    find: "this.#log.add(file.key.bytes)",
    replace: "undefined",
    failure: /out of date/,
  },
  {
    rule: "the log covers only the last run",
    story: "does not stand for a run",
    file: spare,
    find: "state?.position?.incarnation === incarnation - 1",
    replace: "true",
    failure: /out of date/,
  },
  {
    rule: "another store's spare is kept",
    story: "another store",
    file: spare,
    find: "state.store !== this.#storeId",
    replace: "false",
    failure: /not set aside/,
  },
  {
    rule: "a lost record is put back",
    story: "as certain",
    file: copier,
    find: "this.#isOnlyCopy(file)",
    replace: "false",
    failure: /not put back/,
  },
  {
    rule: "a garbled key is looked for among the spare's",
    story: "garbled neighbors",
    file: "datanode/src/damage/classify.ts",
    find: "node.vacantKeysNear?.(key)",
    replace: "[]",
    failure: /has lost a row/,
  },
  {
    rule: "a spare that may have lagged says so",
    story: "may have lagged",
    file: spare,
    find: "doubtText(this.#asOfMs)",
    replace: '""',
    failure: /unannounced/,
  },
  {
    rule: "counters go on above those that are lost",
    story: "restored store",
    file: restore,
    find: "state.ceiling + counterGap",
    replace: "state.ceiling",
    failure: /given out twice/,
  },
  {
    rule: "a spare that is ahead of its store is put back",
    story: "older store gets",
    file: spare,
    find: "state !== undefined && isAhead(state, this.#progress)",
    replace: "false",
    failure: /a later file is lost/,
  },
  {
    rule: "what an old copy has written since is not replaced",
    story: "written without its spare",
    file: copier,
    find: "own.incarnation > sharedRun",
    replace: "false",
    failure: /was undone/,
  },
  {
    rule: "a lost record is put back before a vote replaces it",
    story: "replaces a lost head",
    file: spare,
    find: "this.#copier.putBack(spare, key.bytes)",
    replace: "undefined",
    failure: /the version is lost/,
  },
  {
    rule: "partitions with replicas are not restored",
    story: "other nodes vote too",
    file: restore,
    find: "!whole || hasReplicas(key)",
    replace: "!whole",
    failure: /forgotten vote/,
  },
];

let mutant: { stories: Record<string, () => Promise<void>> };

// All mutants share one build, in which a global variable selects the rule to remove.
beforeAll(async () => {
  const patches = mutants.map(({ file, find, replace }, index) => ({
    file,
    find,
    replace: `(globalThis.removedRule === ${index} ? ${replace} : ${find})`,
  }));
  mutant = await loadPatched("datanode/test/damage/spare/stories.ts", patches);
});

afterAll(() => void delete globalThis.removedRule);

test.each(mutants)("a story fails without this rule: $rule", async (row) => {
  globalThis.removedRule = mutants.indexOf(row);
  const [, story] = Object.entries(mutant.stories).find(([name]) => name.includes(row.story));
  await expect(story()).rejects.toThrow(row.failure);
});
