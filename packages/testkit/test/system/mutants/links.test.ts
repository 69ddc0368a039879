/** Mutation tests for PROTOCOL.md, "A copy shares its bytes": removing any one rule must fail a story. */
import { expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { withHarms } from "./mutant.js";

const chunks = "datanode/src/store/chunks";
const writer = `${chunks}/chunk-writer.ts`;
const shared = `${chunks}/shared-chunks.ts`;
const [files, rewriter] = ["storage/src/adapters/content-files.ts", "storage/src/content/rewriter.ts"];

const mutants = withHarms([
  [
    "only the same content is linked",
    "other content",
    writer,
    "!isSameContent(row, content) || index",
    "index",
    /offered a link/,
  ],
  [
    "known damage is not linked",
    "known to be damaged",
    writer,
    "!footer || damage.has(sourceKey)",
    "!footer",
    /damage was linked/,
  ],
  [
    "damage concerns all names",
    "under one name",
    `${chunks}/chunk-damage.ts`,
    "this.#shared.sharersOf(row.place)",
    "[]",
    /not reported/,
  ],
  [
    "a family has its bytes once",
    "count in full",
    shared,
    "if (this.#hasMember(change, place)) change.addSharedBytes(row",
    "change.addSharedBytes(row",
    /space is wrong/,
  ],
  ["a start counts what 0.9.0 has shared", "of 0.9.0", shared, "bytes += row.size", "bytes += 0", /space is wrong/],
  ["re-encryption links again", "keeps the bytes shared", rewriter, "sharersOf(file)", "[]", /were separated/],
  [
    "an old key is not linked",
    "has yet to be",
    files,
    "!(await encryptedFiles?.isOutdated(path))",
    "true",
    /old key was linked/,
  ],
]).map((row) => ({ ...row, patches: [row] }));

const load = mutantLoader(
  "datanode/test/store/chunks/link-stories.ts",
  mutants.map(({ patches }) => patches),
);

test.each(mutants)("a story fails without this rule: $rule", async ({ patches, story, failure }) => {
  const [, play] = Object.entries((await load(patches)).stories).find(([name]) => name.includes(story));
  await expect(play()).rejects.toThrow(failure);
});
