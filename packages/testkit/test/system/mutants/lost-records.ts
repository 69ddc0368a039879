/** Mutation tests for PROTOCOL.md, "Lost records": each story fails without its rule. */
import type { stories } from "../lost-records/stories.js";
import type { walkStories } from "../lost-records/walk-stories.js";
import { byStory, type Mutant } from "./mutant.js";

const records = "datanode/src/store/records";
const replica = "datanode/src/vote/replica";
const plan = "datanode/src/rebuild/rebuild-plan.ts";
const lostRecords = "datanode/src/damage/lost-records.ts";
const electorate = "core/src/quorum/electorate.ts";
const classify = "datanode/src/damage/classify.ts";
const inRange = [classify, "evidence?.lost?.has(key.bytes)", "false"] as const;

const patches: Record<
  Exclude<keyof typeof stories, keyof typeof walkStories>,
  readonly [file: string, find: string, replace: string]
> = {
  "one of two replicas gets a damaged record back from the other": [electorate, ", promise: 0", ""],
  "one of two replicas is not trusted where the other may have voted alone": [electorate, " || pair.write !== 2", ""],
  "a file that both of two replicas have lost is not reported as absent": [
    "datanode/src/vote/coordinator/coordinator.ts",
    " && voters === placement.voters",
    "",
  ],
  "an unproven record comes back when the loss is accepted": [lostRecords, "dropUnproven ? 0", "true ? 0"],
  "an unproven record stays away if the operator declines it": [lostRecords, "dropUnproven ? 0", "false ? 0"],
  "later damage does not bring back an unproven file that was deleted": [
    `${records}/file-table.ts`,
    "if (this.#hasUnproven)",
    "if (false)",
  ],
  "a start drops the unproven records of files that have changed": [lostRecords, "isKnown ?", "false ?"],
  "a deleted file that an older version brings back is named": [lostRecords, "hasOlderVersion: true", ""],
  "a file that is unproven on all replicas is not given up unasked": [
    lostRecords,
    "if (loss.isUnproven)",
    "if (false)",
  ],
  "a file that is unproven on all replicas comes back from one of them alone": [
    "client/src/admin/recovery.ts",
    "damaged.length > 0",
    "false",
  ],
  "a lost file is not reported as absent": inRange,
  "the chunks of a lost file stay": inRange,
  "a listing does not pass over a lost file": [`${records}/range-reader.ts`, "request.skipsLost !== true", "false"],
  "only a write without a condition replaces a lost file": [
    "datanode/src/vote/coordinator/operations.ts",
    'kind === "put" && condition.kind === "none"',
    "true",
  ],
  "a lost file that was deleted stays deleted": [
    `${replica}/local-replica.ts`,
    "files.lost.has(file.key.bytes)",
    "false",
  ],
  "a bucket that may have lost files is not deleted until the loss is accepted": [
    "supernode/src/buckets/deletion.ts",
    "state.loadOf(id)?.damage?.lost",
    "false",
  ],
  "no other node takes the records over until the loss is accepted": [
    "datanode/src/maintain/resync/record-source.ts",
    "replica.scans.requireNothingLost();",
    "",
  ],
  "no later file gets the version of a lost one": [
    "datanode/src/damage/replica-repair.ts",
    "ceiling.counter ?? 0",
    "0",
  ],
  "an unreadable record is not reported as absent": [classify, '? { kind: "forgotten" }', '? { kind: "absent" }'],
  "lost content is reported": [
    classify,
    '{ kind: "content lost", record }',
    '{ kind: "intact", record, content: omitted }',
  ],
  "the scrub gives a record its key back after a flipped bit has made its bucket 0": [
    classify,
    "node?.holds(home)",
    "false",
  ],
  "a record of an unknown bucket is reported": [classify, "node.hasBucket(file.bucket)", "true"],
  "a record under a name of another node is reported": [classify, "node.holds(file)", "true"],
  "a record whose key is not UTF-8 is reported": [
    `${records}/record-key.ts`,
    "!isUtf8(key.subarray(bucketBytes))",
    "false",
  ],
  "a stray stays lost, also if release 0.4.0 has noted it by name": [
    "datanode/src/cluster/store-migrations.ts",
    "[noteDamageByStoredKey, ",
    "[",
  ],
  "a stray in bucket 0 holds up a drain until the loss is accepted": [
    `${replica}/replica-scans.ts`,
    "if (hasUnreadable)",
    "if (false)",
  ],
  "a record whose key is damaged after a handover is not dropped with that partition": [
    `${replica}/replica-partitions.ts`,
    "state.hasOnlyCopies",
    "false",
  ],
  "a replica that has lost records counts as an old copy": [plan, "= ranges.length > 0 ||", "="],
  "a replica that has lost promises counts as an old copy": [plan, " || voteTables.some(hasLost)", ""],
  "the only copy goes on after it has lost records": [plan, " && !isOnlyCopy", ""],
};

const failure = /as absent|again|is gone|is refused|unreported/;

const ofRecords = Object.entries(patches).map(([story, [file, find, replace]]): Mutant => ({
  rule: story,
  story,
  file,
  find,
  replace,
  failure,
}));

const ofWalks = byStory({
  "a listing names each gap once": [["a gap is named", `${records}/range-reader.ts`, "gaps.add(gap);", ""]],
  "a restore keeps what was written in place of a lost file": [
    ["a lost head is a gap in its snapshots", "core/src/snapshots/preservation.ts", "isHeadLost && ", "false && "],
  ],
  "a restore brings back the rest of a snapshot": [
    ["a gap deletes nothing", "client/src/snapshots/diff.ts", " && !gaps.mayHide(path)", ""],
  ],
});

export const mutants = [...ofRecords, ...ofWalks];
