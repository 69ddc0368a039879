/** A source that has gone back costs its copy nothing, and each rule that ensures this is needed. */
import { byStory } from "./mutant.js";

const stamps = "datanode/src/store/feed/log-stamps.ts";
const continuity = "datanode/src/serve/feed/continuity.ts";
const reader = "datanode/src/serve/feed/feed-reader.ts";
const reconcile = "connectors/src/replicate/reconcile.ts";
const history = "connectors/src/replicate/source-history.ts";
const replicator = "connectors/src/replicate/replicator.ts";

export const mutants = byStory({
  "a file is lost before the feed has reported it, and is given up": [
    ["accepting a loss expires cursors", stamps, "buckets.length > 0", "false"],
  ],
  "the restored logs catch up and are trimmed": [
    ["each process has its own run", stamps, "this.#random.bytes(numberBytes)", "Buffer.alloc(numberBytes)"],
    ["a store lacks the stamps above its count", stamps, "count <=", "0 <="],
    ["a log that has grown gets a new stamp", stamps, "latest.head >= head", "true"],
    ["a missing stamp expires the cursor", continuity, "page.wentBack", "false"],
  ],
  "workers reach the restored source before the feed": [
    ["the source is confirmed before an overwrite", reconcile, "await sides.history.confirm();\n    //", "//"],
    ["the source is confirmed before a delete", reconcile, "await sides.history.confirm();\n  await", "await"],
  ],
  "workers had copied what is newer than the feed's cursor": [
    ["the last confirmation is saved", replicator, "seen: this.#history.seen,", ""],
  ],
  "the process is killed right after a copy": [
    ["a confirmation is saved before the copy", history, "this.#saved !== this.#seen", "false"],
  ],
  "the state file is restored too": [
    ["absence deletes nothing", reconcile, 'task.proof !== "deleted"', "false"],
    ["a difference overwrites nothing", reconcile, "copy && !task.proof", "false"],
  ],
  "a restored state file has changes left to copy": [
    ["a copy from a downtime is kept", reconcile, "sides.downtimes.cover(copy)", "false"],
  ],
  "the target's clock is wrong": [
    ["its own copies lie in no downtime", reconcile, "sides.downtimes.noteOwn(copy)", "void 0"],
  ],
  "the cursor has no stamps": [
    ["an unknown position shows a restore", reader, "page.unknownPosition", "false"],
    ["only a stamp shows that a cursor is merely old", reader, "isVouchedFor(cursor, pages)", "true"],
    ["a replication stops in doubt", replicator, "wentBack !== false", "wentBack === true"],
  ],
  "the bucket is created again": [
    ["a cursor belongs to one bucket", continuity, "cursor.bucket !== bucket.id", "false"],
  ],
  "a recovery sets a file back": [
    ["a recovery expires cursors", continuity, "view.layout?.recovery?.layout ?? 0", "0"],
  ],
});
