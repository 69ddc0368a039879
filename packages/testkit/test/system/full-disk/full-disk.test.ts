/** Tests PROTOCOL.md, "A full disk". Without any one of its rules, a story must fail. */
import { describe, expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { stories, withOneFullNode } from "./stories.js";

const reaper = "datanode/src/store/chunks/retention/reaper.ts";
const space = "datanode/src/store/chunks/disk-space.ts";

const mutants = [
  ["retired chunks give way", "overwrites wait", reaper, "missingBytes > 0", "false"],
  ["they give way only for lack of space", "replaced content stays", reaper, "missingBytes > 0", "true"],
  ["readers get time to announce themselves", "a write does not wait", reaper, "retiredAtMs < wallMs", "true"],
  ["announced reads keep their chunks", "a paused reader", reaper, "readAtMs < graceStart.nowMs", "true"],
  ["what is being read is no room", "a write does not wait", reaper, "this.#held.bytes", "0"],
  ["a write waits for a KEEP", "a full disk refuses", space, "expectsKeep()", "false"],
  ["a restore needs no room", "a snapshot is", "datanode/src/store/records/fresh-value.ts", "!fitsReserve", "true"],
  ["a release ends the sharing", "restored content", "core/src/versions/sharing.ts", "ids.filter(remains)", "ids"],
].map(([rule, title, file, find, replace]) => ({ rule, title, patches: [{ file, find, replace }] }));

const load = mutantLoader(
  "testkit/test/system/full-disk/stories.ts",
  mutants.map(({ patches }) => patches),
);

describe.each([1, 3])("with %i DataNodes", (nodes) => {
  test.each(Object.keys(stories))("%s", (title) => stories[title](nodes));
});

test("one full node of three refuses no write", () => withOneFullNode(3));

test.each(mutants)("a story fails without this rule: $rule", async ({ title, patches }) => {
  const [, play] = Object.entries((await load(patches)).stories).find(([name]) => name.startsWith(title));
  await expect(play(1)).rejects.toMatchObject({ code: expect.any(String) });
});
