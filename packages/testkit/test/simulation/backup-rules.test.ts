/** Each rule that protects a backup from wrong clocks, with a story that passes with the rule and fails without it. */
import { expect, test } from "@jest/globals";
import { loadPatched } from "../patched-sources.js";
import { stories } from "./backup-stories.js";

test.each([
  ["a snapshot comes after its parent", "repository", "timeInName(parent) + 1", "0"],
  ["a leap of the clock ages no snapshot", "prune", "pauseMs > leapMsMin", "false"],
  ["a lock that is being renewed is not broken", "lock", "later.renewedAtMs === holder.renewedAtMs", "true"],
  ["an abandoned lock ends, whatever its date", "lock", "Math.abs", ""],
  ["a holder notices that its lock was broken", "lock", "isBroken = true", "isBroken = false"],
])("%s", async (story, name, find, replace) => {
  await stories[story]();
  const patch = { file: `connectors/src/backup/${name}.ts`, find, replace };
  const mutant = await loadPatched("testkit/test/simulation/backup-stories.ts", [patch]);
  await expect(mutant.stories[story]()).rejects.toMatchObject({ code: "ERR_ASSERTION" });
});
