/** Mutation tests for PROTOCOL.md, "Keeping chunks in place": removing any one rule must fail a scenario. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { loadPatched, type SourcePatch } from "../../patched-sources.js";
import type { stories } from "../reconcile/stories.js";

const comparison = "datanode/src/maintain/reconcile/chunk-comparison.ts";
const owedFiles = "datanode/src/store/chunks/debts/owed-files.ts";

/** Each patch replaces an expression. `story` is a part of the scenario's name. */
const mutants: readonly (SourcePatch & { rule: string; story: string; failure: RegExp })[] = [
  {
    rule: "of KEEP: it also goes to the holders of the replaced chunks",
    story: "old and new chunks",
    file: "datanode/src/serve/files/file-changes.ts",
    find: "chunkRangesOf(manifest)",
    replace: "[]",
    failure: /copies are left/,
  },
  {
    rule: "1: a KEEP makes a missing chunk owed",
    story: "refuses chunks",
    file: "datanode/src/store/chunks/retention/chunk-keeper.ts",
    find: "owed.onMissing(change, indexedKeyBytes(uploadKey, chunkIndex))",
    replace: "undefined",
    failure: /nothing is owed/,
  },
  {
    rule: "2: a chunk that only another holder keeps is owed",
    story: "chunks that it has missed",
    file: comparison,
    find: "without(theirs, ours)",
    replace: "[]",
    failure: /copies are missing/,
  },
  {
    rule: "2: a chunk that only this node keeps is checked",
    story: "deletes that it has missed",
    file: comparison,
    find: "without(ours, theirs)",
    replace: "[]",
    failure: /copies are left/,
  },
  {
    rule: "2: shards are compared too",
    story: "lacks shards",
    file: comparison,
    find: "holders.includes(node)",
    replace: "false",
    failure: /nothing is owed/,
  },
  {
    rule: "3: only chunks that the chosen version names are fetched",
    story: "not fetched",
    file: "datanode/src/maintain/reconcile/piece-fetch.ts",
    find: "named.has(upload, index)",
    replace: "true",
    failure: /were spread/,
  },
  {
    rule: "4: a vote that replaces chunks makes its KEEP owed",
    story: "crash has lost",
    file: owedFiles,
    find: "previous.size > inlineBytesMax",
    replace: "false",
    failure: /copies are left/,
  },
  {
    rule: "4: so does a vote that removes a version",
    story: "purged version",
    file: owedFiles,
    find: "chunksRemovedAt !== lastRemovalOf(previous?.decode().value)",
    replace: "false",
    failure: /copies are left/,
  },
  {
    rule: "4: a KEEP is confirmed only when it has reached every partition",
    story: "all holders",
    file: "datanode/src/content/files/keep-notices.ts",
    find: "unreached.has(node)",
    replace: "false",
    failure: /copies are left/,
  },
  {
    rule: "5: a node that owes a chunk is not in sync",
    story: "lacks shards",
    file: "datanode/src/maintain/resync/resync.ts",
    find: "behindChunks > 0",
    replace: "false",
    failure: /nothing is owed/,
  },
  {
    rule: "5: a KEEP that waits for further removals has not failed",
    story: "one after the other",
    file: "datanode/src/maintain/reconcile/file-duties.ts",
    find: "wasOvertaken(thrown)",
    replace: "false",
    failure: /not in sync/,
  },
  {
    rule: "6: the digests are rebuilt after an earlier release",
    story: "digests are rebuilt",
    file: "datanode/src/maintain/reconcile/chunk-upkeep.ts",
    find: "!isContinued",
    replace: "false",
    failure: /copies are missing/,
  },
  {
    rule: "6: all files are checked after an earlier release",
    story: "earlier release has lost",
    file: "datanode/src/maintain/reconcile/chunk-upkeep.ts",
    find: "run > 1",
    replace: "false",
    failure: /copies are left/,
  },
  {
    rule: "3: a fetch does not wait for the end of constant purges",
    story: "is fetched while",
    file: "datanode/src/maintain/reconcile/piece-fetch.ts",
    find: "wasOvertaken(thrown)",
    replace: "false",
    failure: /starved/,
  },
  {
    rule: "7: a partition is taken over only when its listed chunks are here",
    story: "move waits",
    file: "datanode/src/maintain/rebalance/takeover.ts",
    find: 'chunks.owed.groups("listed").has(partition)',
    replace: "false",
    failure: /move has ended/,
  },
  {
    rule: "7: a listed chunk is not given up while its holders are down",
    story: "only copies",
    file: "datanode/src/maintain/reconcile/survey.ts",
    find: "!mayBeAway",
    replace: "true",
    failure: /move has ended/,
  },
  {
    rule: "7: a node that has left is not waited for",
    story: "former holder of shards",
    file: "datanode/src/content/pieces/chunk-targets.ts",
    find: "view.nodes.has(node)",
    replace: "true",
    failure: /move hangs/,
  },
  {
    rule: "8: a copy goes only when every replica has it",
    story: "moved away stays",
    file: "datanode/src/maintain/reconcile/reconciler.ts",
    find: "receivers.length > 0",
    replace: "false",
    failure: /copies are gone/,
  },
  {
    rule: "9: a chunk is reviewed when the holders of its shards change",
    story: "successor",
    file: "datanode/src/maintain/reconcile/placement-sweep.ts",
    find: "changedGroups.has(shards.map(({ node }) => node).join())",
    replace: "false",
    failure: /shards are missing/,
  },
  {
    rule: "6 of versions: the KEEP of a new version retires nothing",
    story: "older version stay",
    file: "datanode/src/serve/files/file-changes.ts",
    find: "{ owner, version: createdVersion, ranges, adds: true }",
    replace: "{ owner, version: createdVersion, ranges }",
    failure: /copies are missing/,
  },
];

let mutant: { stories: typeof stories };

// All mutants share one build, in which a global variable selects the rule to remove.
beforeAll(async () => {
  const patches = mutants.map(({ file, find, replace }, index) => ({
    file,
    find,
    replace: `(globalThis.removedRule === ${index} ? ${replace} : ${find})`,
  }));
  mutant = await loadPatched("testkit/test/system/reconcile/stories.ts", patches);
});

afterAll(() => void delete globalThis.removedRule);

test.each(mutants)("a scenario fails without rule $rule", async (row) => {
  globalThis.removedRule = mutants.indexOf(row);
  const [, story] = Object.entries(mutant.stories).find(([name]) => name.includes(row.story));
  await expect(story()).rejects.toThrow(row.failure);
});
