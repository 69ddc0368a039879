import { expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { play, stories } from "./stories.js";

const names = Object.keys(stories);

test.each(names)("the cluster recovers if %s", (name) => play(name));

/** A rule, the patch that removes it, a part of a story's name, and the harm that must result. */
const mutants = [
  [
    "a SuperNode without a vote does not prevent a new group",
    [{ file: "supernode/src/reseed/generation.ts", find: "!answer?.rejoining", replace: "true" }],
    "differ in age",
    "was refused",
  ],
  [
    "a SuperNode without a vote joins a new group",
    [{ file: "supernode/src/group/voter.ts", find: "if (this.isRejoining) return;", replace: "" }],
    "differ in age",
    "have retired",
  ],
  [
    "a Join from another history marks the store",
    [{ file: "supernode/src/membership/joins.ts", find: "!continues(storedView, request)", replace: "false" }],
    "a key",
    "unnoticed",
  ],
  [
    "a DataNode refuses another history",
    [
      {
        file: "datanode/src/cluster/cluster-store.ts",
        find: "continues(cluster, { revision, epoch: lineage?.epoch })",
        replace: "true",
      },
    ],
    "restarts more often",
    "follows the fork",
  ],
  [
    "a DataNode refuses a view that forgets a bucket",
    [{ file: "datanode/src/cluster/cluster-store.ts", find: "!forgotten &&", replace: "" }],
    "misses the reseed",
    "unnoticed",
  ],
  [
    "a DataNode with an overruled view coordinates nothing",
    [{ file: "datanode/src/cluster/buckets.ts", find: "view.isOverruled ?", replace: "false ?" }],
    "same name",
    "does not exist",
  ],
  [
    "a client gets no view of another history",
    [{ file: "supernode/src/cluster-service.ts", find: "requireFollowable(state, request.position);", replace: "" }],
    "upgrade",
    "lost the bucket",
  ],
  [
    "a gateway gets no keys of another history",
    [{ file: "supernode/src/access/access-routes.ts", find: "requireFollowable(state, position);", replace: "" }],
    "a key",
    "old keys",
  ],
  [
    "a change of keys counts as a change of the view",
    [{ file: "supernode/src/leader.ts", find: "state.apply(change, writes)", replace: "disk.commit(writes)" }],
    "a key",
    "old keys",
  ],
  [
    "a lifecycle pass waits for most machines",
    [{ file: "supernode/src/lifecycle/passes.ts", find: "if (toRun) requireConfirmed(state);", replace: "" }],
    "lifecycle rule",
    "a pass began",
  ],
  [
    "a layout change waits for most machines",
    [{ file: "supernode/src/layout/layout-driver.ts", find: "!state.isConfirmed", replace: "false" }],
    "boot late",
    "changed the layout",
  ],
  [
    "bucket ids are skipped until all DataNodes follow",
    [{ file: "supernode/src/cluster/cluster-state.ts", find: "isUnanimous ?", replace: "true ?" }],
    "same name",
    "one id",
  ],
  [
    "a deleted bucket gets a tombstone",
    [{ file: "supernode/src/cluster/control-store.ts", find: ", ...removedIds]", replace: "]" }],
    "boots first",
    "bucket is back",
  ],
  [
    "restarts do not raise the base of a lineage",
    [
      {
        file: "supernode/src/cluster/lineage.ts",
        find: "ended.splice(-endedEpochsKept, 1);",
        replace: "return shortened({ epoch, ended });",
      },
    ],
    "restarts more often",
    "follows the fork",
  ],
  [
    "a reseed does not choose by revision",
    [{ file: "supernode/src/reseed/merge.ts", find: "compare(a, b) >= 0", replace: "a.revision >= b.revision" }],
    "same name",
    "not merged",
  ],
  [
    "a reseed keeps the locks of every history",
    [{ file: "supernode/src/reseed/merge.ts", find: "if (isFork)", replace: "if (false)" }],
    "two machines",
    "lock is gone",
  ],
  [
    "a DataNode refuses a view with older settings",
    [{ file: "datanode/src/cluster/cluster-store.ts", find: "!isBehind &&", replace: "" }],
    "saw a rule go",
    "unnoticed",
  ],
  [
    "a reseed takes later settings from a view below its base",
    [{ file: "supernode/src/reseed/merge.ts", find: "hasOlderSettings({ buckets }, view)", replace: "false" }],
    "saw a rule go",
    "old rule is back",
  ],
  [
    "a DataNode refuses a view with older snapshots",
    [{ file: "core/src/layout/lineage.ts", find: "hasOlderSnapshots || ", replace: "" }],
    "saw snapshots go",
    "unnoticed",
  ],
  [
    "a reseed takes the later snapshots",
    [{ file: "supernode/src/reseed/merge.ts", find: "? other.snapshots :", replace: "? bucket.snapshots :" }],
    "saw snapshots go",
    "are back",
  ],
  [
    "snapshots after a reseed count as later",
    [{ file: "supernode/src/snapshots/snapshot-list.ts", find: "state.revision", replace: "0" }],
    "a snapshot is taken",
    "is forgotten",
  ],
  [
    "a reseed waits for the node that knows more",
    [{ file: "supernode/src/reseed/reseeder.ts", find: "silent.length > 0", replace: "false" }],
    "two machines",
    "without the witness",
  ],
  [
    "a reseed refuses a node that has forgotten partitions",
    [{ file: "supernode/src/reseed/seed.ts", find: "starts + counterGap", replace: "starts" }],
    "got partitions",
    "that it lacks",
  ],
] as const;

const load = mutantLoader(
  "testkit/test/control/lineage/stories.ts",
  mutants.map(([, patches]) => patches),
);

test.each(mutants)("a story fails without this rule: %s", async (_rule, patches, story, harm) => {
  const mutant = await load(patches);
  await expect(mutant.play(names.find((name) => name.includes(story)))).rejects.toThrow(harm);
});
