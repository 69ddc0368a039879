/** Mutation tests for PROTOCOL.md, "Setting aside": removing any one rule must fail a scenario. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { loadPatched, type SourcePatch } from "../../patched-sources.js";
import type { stories } from "../quarantine/stories.js";

const table = "datanode/src/store/chunks/quarantine/chunk-quarantine.ts";
const review = "datanode/src/maintain/recovery/quarantine-review.ts";
const upkeep = "datanode/src/maintain/recovery/quarantine.ts";
const report = "datanode/src/maintain/recovery/loss-report.ts";

/** Each patch replaces an expression. `story` is a part of the scenario's name. */
const mutants: readonly (SourcePatch & { rule: string; story: string; failure: RegExp })[] = [
  {
    rule: "another store's files are no leftovers",
    story: "after the period",
    file: table,
    find: 'originOf(place, opened) === "earlier"',
    replace: "true",
    failure: /not in quarantine/,
  },
  {
    rule: "records that went back have no leftovers",
    story: "newer than all records",
    file: table,
    find: 'originOf(place, opened) === "later"',
    replace: "false",
    failure: /deleted/,
  },
  {
    rule: "a leftover does not wait",
    story: "crash brings back",
    file: table,
    find: "!wasRowLost",
    replace: "false",
    failure: /never deleted/,
  },
  {
    rule: "the report does not rely on the row of a shard",
    story: "half-written shards",
    file: report,
    find: "this.#readablePieces(node, key, signal)",
    replace: "this.#options.pieces.sources(node, key, signal)",
    failure: /not reported/,
  },
  {
    rule: "a rebuild adopts",
    story: "rebuilt from its own",
    file: "datanode/src/store/chunks/chunk-writer.ts",
    find: "quarantine.isEmpty",
    replace: "true",
    failure: /fetched again/,
  },
  {
    rule: "a shard is adopted with the checksums of another",
    story: "recovery uses the shards",
    file: review,
    find: "others.find(({ shard }) => shard)",
    replace: "undefined",
    failure: /unreadable/,
  },
  {
    rule: "a row without a file is no copy",
    story: "without its chunk files",
    file: "datanode/src/store/chunks/chunk-store.ts",
    find: "store.#damage.markLost(lost)",
    replace: "undefined",
    failure: /copies are missing/,
  },
  {
    rule: "a start looks for missing shelves",
    story: "without its chunk files",
    file: "datanode/src/store/chunks/quarantine/inventory.ts",
    find: "this.#lostIn(gap, new Set())",
    replace: "[]",
    failure: /copies are missing/,
  },
  {
    rule: "a start counts after an earlier release",
    story: "stored totals",
    file: "datanode/src/cluster/identity.ts",
    find: "format === summariesFormat && since !== undefined && until === lastRun ? since : lastRun + 1",
    replace: "1",
    failure: /outdated/,
  },
  {
    rule: "what a file needs is never deleted",
    story: "cannot be adopted",
    file: review,
    find: "isReadable(others)",
    replace: "true",
    failure: /deleted/,
  },
  {
    rule: "a chunk waits for the period",
    story: "after the period",
    file: review,
    find: "sinceMs <= this.#disposal.arrivedByMs",
    replace: "true",
    failure: /not in quarantine/,
  },
  {
    rule: "only time in sync counts",
    story: "after the period",
    file: upkeep,
    find: "!chunks.quarantine.isEmpty && this.#isClusterInSync",
    replace: "true",
    failure: /too early/,
  },
  {
    rule: "unknown files do not expire",
    story: "nothing is known",
    file: review,
    find: 'verdict === "unknown"',
    replace: "false",
    failure: /too early/,
  },
  {
    rule: "unknown files stay while the cluster lacks something",
    story: "nothing is known",
    file: upkeep,
    find: "{ arrivedByMs: Infinity, includesUnknown }",
    replace: "{ arrivedByMs: Infinity, includesUnknown: true }",
    failure: /too early/,
  },
  {
    rule: "a recovery lists the quarantine",
    story: "listed in a recovery",
    file: report,
    find: "piece && !isLeftover",
    replace: "false",
    failure: /not listed/,
  },
  {
    rule: "a recovery keeps the content of older versions",
    story: "lost older version",
    file: "datanode/src/cluster/cluster-view.ts",
    find: "this.#riskyPartitionsOf(bucket).size > 0",
    replace: "this.isAtRisk(bucket, path)",
    failure: /not kept/,
  },
  {
    rule: "a recovery lists the content of older versions",
    story: "lost older version",
    file: report,
    find: "namedChunks.has(upload, index)",
    replace: "true",
    failure: /not listed/,
  },
  {
    rule: "absence from a listing only sets aside",
    story: "lost older version",
    file: "datanode/src/content/files/needed-chunks.ts",
    find: "!block.chunksRemovedAt",
    replace: "false",
    failure: /not in quarantine/,
  },
  {
    rule: "a store that is set aside leaves its shards to the new one",
    story: "rolled back in turn",
    file: "datanode/src/store/chunks/chunk-store.ts",
    find: "store.quarantine.open(unindexed)",
    replace: "undefined",
    failure: /unreadable/,
  },
  {
    rule: "nothing is deleted during a recovery",
    story: "looks like a leftover",
    file: review,
    find: "isRecovering(this.#options.store.view.layout)",
    replace: "false",
    failure: /deleted/,
  },
  {
    rule: "the parts of an open upload stay",
    story: "open upload",
    file: review,
    find: "openUploads.has(uploadName(piece.key.upload))",
    replace: "false",
    failure: /deleted/,
  },
  {
    rule: "completing an upload adopts its parts",
    story: "only in quarantine",
    file: "datanode/src/store/chunks/chunk-store.ts",
    find: "forVote && !this.quarantine.isEmpty",
    replace: "false",
    failure: /again/,
  },
  {
    rule: "a tombstone that no delete wrote only sets aside",
    story: "vanished",
    file: "datanode/src/content/files/needed-chunks.ts",
    find: "head.ring.length === 0",
    replace: "false",
    failure: /not in quarantine/,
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
  mutant = await loadPatched("testkit/test/system/quarantine/stories.ts", patches);
});

afterAll(() => void delete globalThis.removedRule);

test.each(mutants)("a scenario fails without this rule: $rule", async (row) => {
  globalThis.removedRule = mutants.indexOf(row);
  const [, story] = Object.entries(mutant.stories).find(([name]) => name.includes(row.story));
  await expect(story()).rejects.toThrow(row.failure);
});
