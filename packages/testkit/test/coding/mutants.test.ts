/** Mutation tests for PROTOCOL.md, "Erasure coding": removing any one of its rules must cause a failure. */
import { describe, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { mutantLoader } from "../patched-sources.js";
import { playOneChunk } from "./one-chunk.js";
import { scripts } from "./scripts.js";

const nextStep = "core/src/coding/next-step.ts";
const survey = "datanode/src/maintain/reconcile/survey.ts";

describe("dropping pieces while schemes and holders change", () => {
  test("the chunk always has a complete set of copies or shards", async () => {
    let drops = 0;
    for (let seed = 1; seed <= (isSoak ? 1000 : 30); seed += 1) {
      const result = await playOneChunk(seed);
      expect({ seed, isLost: result.isLost }).toEqual({ seed, isLost: false });
      drops += result.drops;
    }
    expect(drops).toBeGreaterThan(30);
  });

  // The number is a seed that is known to catch the mutant. The search begins there.
  const mutants = [
    ["every holder has confirmed its piece", nextStep, "missing.length === 0 &&", "missing.length <= 1 &&"],
    ["only kept pieces count", survey, "own ? keptAnywhere : reported", "reported", 27],
    [
      "only pieces of the same content count",
      survey,
      "pieces.filter((piece) => content && matchesContent(piece, content))",
      "pieces",
      42,
    ],
    ["confirmations carry the dropping node's revision", nextStep, "chunk.isInStep(node)", "true"],
    [
      "the deleting commit checks the revision again",
      "datanode/src/maintain/reconcile/reconciler.ts",
      "() => store.view.revision === view.revision",
      "() => true",
    ],
  ].map(([rule, file, find, replace, firstSeed = 1]) => ({ rule, firstSeed, patches: [{ file, find, replace }] }));
  const load = mutantLoader(
    "testkit/test/coding/one-chunk.ts",
    mutants.map(({ patches }) => patches),
  );

  test.each(mutants)("the chunk can be left incomplete without this rule: $rule", async ({ firstSeed, patches }) => {
    const mutant = await load(patches);
    let seed = firstSeed;
    while (seed <= 100 && !(await mutant.playOneChunk(seed)).isLost) seed += 1;
    expect(seed).toBeLessThanOrEqual(100);
  });
});

const wrongCodec = {
  file: "platform/src/erasure/encode.ts",
  find: "computeShards(scheme, data, parity);",
  replace: "{ computeShards(scheme, data, parity); for (const shard of parity.values()) shard[5] ^= 1; }",
};

const scriptMutants = [
  {
    rule: "only chunks that the chosen version names are coded",
    script: "spreadsReplacedChunk",
    file: "datanode/src/maintain/reconcile/piece-delivery.ts",
    find: "referencedChunks.has(task.chunk.upload, task.chunk.index)",
    replace: "true",
  },
  {
    rule: "a node that was replaced keeps the chunks of its conflicts",
    script: "dropsChunkOfConflict",
    file: "datanode/src/maintain/reconcile/reconciler.ts",
    find: "conflicts.has(task.chunk.owner)",
    replace: "false",
  },
  {
    rule: "it drops no copy before it has checked its records for conflicts",
    script: "dropsBeforeConflictIsKnown",
    file: "datanode/src/maintain/reconcile/reconciler.ts",
    find: "foreign && hasRecordsToCheck()",
    replace: "false",
  },
  {
    rule: "new parity must restore the chunk",
    script: "buildsParity",
    given: [wrongCodec],
    file: wrongCodec.file,
    find: "checkParity(scheme, data, shard);",
    replace: ";",
  },
  {
    rule: "a shard is read back before it is confirmed",
    script: "confirmsUnreadableShard",
    file: "datanode/src/store/chunks/chunk-writer.ts",
    find: "if (key.shard) await this.#readBack(chunk, place);",
    replace: "",
  },
  {
    rule: "a lookup waits for a drop that is being committed",
    script: "confirmsDroppedShard",
    file: "datanode/src/store/chunks/local-pieces.ts",
    find: "this.#options.index.change((change) => ({",
    replace:
      "((look) => Promise.resolve(look({ keptAtMs: () => 1, rows: (table, range) => [...table.range(range)] })))((change) => ({",
  },
].map(({ rule, script, given = [], ...patch }) => ({ rule, script, given, patches: [...given, patch] }));
const loadScripts = mutantLoader(
  "testkit/test/coding/scripts.ts",
  scriptMutants.flatMap(({ given, patches }) => [given, patches]),
);

test.each(scriptMutants)("the scenario $script fails without this rule: $rule", async ({ script, given, patches }) => {
  const withRule = given.length > 0 ? (await loadScripts(given)).scripts : scripts;
  expect(await withRule[script]()).toBe(false);
  expect(await (await loadScripts(patches)).scripts[script]()).toBe(true);
});
