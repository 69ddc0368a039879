/** Each rule that protects a backup from wrong clocks and other runs, with a story that passes with the rule and fails without it. */
import { expect, test } from "@jest/globals";
import { mutantLoader } from "../patched-sources.js";
import { stories } from "./backup-stories.js";

const rules = [
  [
    "a prune without room for its lock takes nothing from a run that begins meanwhile",
    "prune",
    "if (bytes)",
    "if (false)",
  ],
  [
    "a prune without room for its lock takes nothing from a run that ends meanwhile",
    "prune",
    "isDeepStrictEqual(others, kept)",
    "true",
  ],
  ["a key that may not delete releases its lock", "repository", '=== "permission_denied"', '=== ""'],
  ["a snapshot comes after its parent", "repository", "timeInName(parent) + 1", "0"],
  ["a leap of the clock ages no snapshot", "prune", "pauseMs > leapMsMin", "false"],
  ["a lock that is being renewed is not broken", "lock", "later.renewedAtMs === holder.renewedAtMs", "true"],
  ["an abandoned lock ends, whatever its date", "lock", "Math.abs", ""],
  ["a holder notices that its lock was broken", "lock", "isBroken = true", "isBroken = false"],
].map(([story, name, find, replace]) => ({
  story,
  patches: [{ file: `connectors/src/backup/${name}.ts`, find, replace }],
}));
const load = mutantLoader(
  "testkit/test/simulation/backup-stories.ts",
  rules.map(({ patches }) => patches),
);

test.each(rules)("$story", async ({ story, patches }) => {
  await stories[story]();
  await expect((await load(patches)).stories[story]()).rejects.toMatchObject({ code: "ERR_ASSERTION" });
});
