/** Mutation tests for PROTOCOL.md, "Deleting a bucket". */
import { byStory } from "./mutant.js";

const rules = "supernode/src/buckets/absent-nodes.ts";
const replica = "datanode/src/vote/replica";

export const mutants = byStory({
  "a bucket is kept if its first file is still on the way to the disk": [
    ["1: a scan waits for earlier votes", `${replica}/replica-scans.ts`, " || bucket?.deleting", ""],
  ],
  "a bucket is kept if an absent node may have the only copy of a file": [
    ["2: a read quorum is present", rules, 'holdersFor("write"', 'holdersFor("store"'],
  ],
  "a bucket is kept if an absent node could serve reads alone": [
    ["2: a write quorum is present", rules, 'holdersFor("write"', 'holdersFor("read"'],
  ],
  "a bucket is kept if the only present holder of its file does not answer": [
    ["2: only those that answer are present", "supernode/src/buckets/deletion.ts", ", ...unreachable]", "]"],
  ],
  "a bucket is kept if the nodes that are present may have forgotten a file": [
    ["3: durability memory needs all", rules, "bucket.durability === Durability.DURABILITY_MEMORY", "false"],
  ],
  "a node that has missed a deletion does not hide a file of the new bucket": [
    ["4: reads are refused", `${replica}/vote-admission.ts`, "this.#options.context.isDeleted(target.bucket)", "false"],
  ],
  "a node that has missed a deletion does not list the new bucket as empty": [
    [
      "4: listings are refused",
      `${replica}/replica-scans.ts`,
      "this.#options.context.isDeleted(request.bucket)",
      "false",
    ],
  ],
});
