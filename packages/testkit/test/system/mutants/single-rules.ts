/** Mutation tests for rules of PROTOCOL.md, "Reads", "Deletes" and "Every deletion". */
import type { Mutant } from "./mutant.js";

export const mutants: readonly Mutant[] = [
  {
    rule: "a manifest's tag names its version",
    story: "a ranged read",
    file: "datanode/src/serve/files/known-manifest.ts",
    find: "[bucket, blockOf(value).id, counter, node, incarnation, value.modifiedAtMs, hash]",
    replace: "[bucket]",
    failure: { actual: "1,1,1" },
  },
  {
    rule: "a coordinator refuses a leading slash",
    story: "gets no file /a",
    file: "datanode/src/serve/files/file-changes.ts",
    find: "bucket.dropsLeadingSlash && isSlashDropped(path)",
    replace: "false",
    failure: { actual: "hidden" },
  },
  ...["a file that expires", "a deleted file"].map((story) => ({
    rule: `a new listing must show no other version of ${story}`,
    story,
    file: "client/src/lifecycle/due-removals.ts",
    find: " && !older",
    replace: "",
    failure: { actual: "oldest" },
  })),
];
