/** PROTOCOL.md, "Reads": a client's manifest is confirmed only for the version that it came from. */
import { expect, test } from "@jest/globals";
import { loadPatched } from "../../patched-sources.js";

test("a ranged read returns overwritten content without this rule: a manifest's tag names its version", async () => {
  const file = "datanode/src/serve/files/known-manifest.ts";
  const find = "[bucket, blockOf(value).id, counter, node, incarnation, value.modifiedAtMs, hash]";
  const mutant = await loadPatched("testkit/test/system/scale/range-stories.ts", [{ file, find, replace: "[bucket]" }]);
  expect(await mutant.readAfterOverwrites()).toEqual([1, 1, 1]);
});
