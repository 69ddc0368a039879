/** A snapshot is one moment and never changes, and each rule that ensures this is needed. */
import { byStory } from "./mutant.js";

const core = "core/src/snapshots/preservation.ts";
const epochs = "datanode/src/cluster/epochs.ts";
const replica = "datanode/src/vote/replica/local-replica.ts";
const undecided = "datanode/src/vote/undecided-votes.ts";
const settle = "datanode/src/maintain/snapshots/settle-bucket.ts";
const changes = "datanode/src/content/files/versioned-changes.ts";
const reads = "datanode/src/serve/files/snapshot-reads.ts";
const leader = "supernode/src/snapshots/snapshots.ts";
const list = "supernode/src/snapshots/snapshot-list.ts";
const upkeep = "supernode/src/snapshots/upkeep.ts";

/** Catching up decides undecided votes too, and in these small stores it wins the race. */
export const slowCatchUp = {
  file: "datanode/src/maintain/resync/catch-up.ts",
  find: "this.#compareIfDue(signal)",
  replace: "new Promise(() => {})",
};
export const racingStories = [
  "a node takes part with undecided votes",
  "a node takes part with undecided votes from before its start",
];

export const mutants = byStory({
  "a coordinator that has not heard of a snapshot cannot change it": [
    ["1: an earlier epoch is refused", replica, "epoch < localEpoch || ", ""],
    ["1: a change keeps its epoch", "datanode/src/vote/coordinator/file-operation.ts", "ifEpochEnded &&", "false &&"],
  ],
  "a node returns with undecided votes, and has not heard of the snapshot": [
    ["1: a later epoch waits", replica, "!this.#hasEpoch(target)", "false"],
  ],
  "it is one moment, although a node hears of it late": [
    ["2: writes pause", epochs, "this.#pauses.get(bucket)?.ended", "undefined"],
    ["2: a quorum closes first", leader, "await list.followedBy(candidates, { pausedEpoch, isEnough })", "candidates"],
  ],
  "writes go on if the SuperNode dies in the pause": [
    ["3: the pause ends by itself", epochs, "clock.after(pauseMsMax,", "clock.after(1e9,"],
    ["3: the next leader drops it", upkeep, "isUnfinished(one, bucket)", "false"],
  ],
  "it is one moment, although a node restarts in the pause": [
    ["3: all have kept their pause", leader, "patient.length < present.length", "false"],
  ],
  "a snapshot is taken anew if a node has given up its pause": [
    ["3: a node says that it gave up", epochs, "this.#pausedEpochs.delete(bucket);", ""],
  ],
  "a layout change waits for a snapshot": [
    ["3: the layout waits", "supernode/src/layout/layout-driver.ts", "!state.buckets.some(isTakingSnapshot)", "true"],
  ],
  "a node takes part with undecided votes": [
    ["4: present nodes settle", leader, "present.map((node) => list.settle", "[].map((node) => list.settle"],
  ],
  "a node takes part with undecided votes from before its start": [
    ["4: a scan finds older votes", settle, "selections.every(({ size }) => size === 0)", "true"],
  ],
  "a node returns with undecided votes": [
    ["5: it withholds them", replica, "this.#holdsBack(target, request, reply)", "false"],
    ["5: it is absent until it has settled them", upkeep, "if (member) await", "if (false) await"],
    ["5: a tombstone outvotes a new file", undecided, "orTombstone: true", "orTombstone: false"],
  ],
  "a snapshot keeps what is replaced or deleted, until it is deleted itself": [
    ["6: the head is preserved", core, "shownHead && preservedEntry(shownHead, span)", "undefined"],
    ["6: sweeps name its chunks", "datanode/src/content/files/history.ts", "span.hasChunks &&", "false &&"],
    ["7: any snapshot holds a span", core, "!list.some(", "!list.slice(-1).some("],
    ["7: the release stays owed", list, "releasingSince: epoch", "releasingSince: 0"],
  ],
  "a node that was down frees the space of a deleted file, whose delete is reported once": [
    ["7: the revision does not go back", "core/src/versions/change.ts", "needsNewVersion ?", "false ?"],
    [
      "7: that is no new delete",
      "datanode/src/store/feed/change-log.ts",
      "isSameDelete(previousRecord, record)",
      "false",
    ],
  ],
  "a node that was absent takes part again while another is down": [
    ["5: one settled peer is enough", settle, "running.length > 0", "false"],
  ],
  "a snapshot outlives a damaged head that is overwritten": [
    ["10: a lost head is made up for", changes, "run.replacesLost || ", ""],
  ],
  "a recovery finds what is left of a snapshot, and reports what is unreadable": [
    ["10: so is one that a recovery has lost", changes, "this.#options.isAtRisk(run)", "false"],
  ],
  "a deleted snapshot cannot be read": [
    ["8: a deletion begins an epoch", list, "snapshots.epoch + 1", "snapshots.epoch"],
    ["8: a read is checked afterwards", reads, "kept.epoch === epoch))", "kept.epoch === epoch) && false)"],
  ],
  "a deleted snapshot cannot be listed": [
    ["8: a listing has an epoch", reads, "checksEpoch: true", "checksEpoch: false"],
  ],
  "a lock holds": [
    ["9: a lock is only extended", leader, "lockedUntilMs < snapshot.lockedUntilMs", "false"],
    ["9: a lock prevents deletion", leader, "snapshot.lockedUntilMs > Math.max(0, expiryTimeMs(clock))", "false"],
    ["9: its bucket stays", "supernode/src/buckets/deletion.ts", "bucket.snapshots?.list.length", "false"],
    ["9: a quorum stores it", leader, "if (isEnough(await list", "if (true || (await list"],
  ],
  "a repeated request gets no temporary snapshot in place of its own": [
    ["11: it stands in for no other", leader, "one.takenBy === request.taker?.name", "true"],
  ],
  "a temporary snapshot expires, unless it has been locked": [
    ["11: it expires", upkeep, "takenBy !== undefined", "false"],
    ["11: a lock makes it ordinary", leader, ", takenBy: undefined", ""],
  ],
  "a SuperNode that went back gets its snapshots from the DataNodes": [
    ["9: only a confirmed leader deletes", list, "requireConfirmed(state);", ""],
  ],
}).map((mutant) => (racingStories.includes(mutant.story) ? { ...mutant, secondPatch: slowCatchUp } : mutant));
