/** Mutation tests for PROTOCOL.md, "Lost records": each story holds, and fails without its rule. */
import { expect, test } from "@jest/globals";
import { mutantLoader } from "../../patched-sources.js";
import { stories } from "../lost-records/stories.js";

const records = "datanode/src/store/records";
const replica = "datanode/src/vote/replica";
const plan = "datanode/src/rebuild/rebuild-plan.ts";
const electorate = "core/src/quorum/electorate.ts";
const inRange = [`${records}/file-table.ts`, "!bytes && this.lost.has(key.bytes)", "false"] as const;

const mutants: Record<keyof typeof stories, readonly [file: string, find: string, replace: string]> = {
  "one of two replicas gets a damaged record back from the other": [electorate, ", promise: 0", ""],
  "one of two replicas is not trusted where the other may have voted alone": [electorate, " || pair.write !== 2", ""],
  "a file that both of two replicas have lost is not reported as absent": [
    "datanode/src/vote/coordinator/coordinator.ts",
    " && voters === place.voters",
    "",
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
  "a replica that has lost records counts as an old copy": [plan, "= ranges.length > 0 ||", "="],
  "a replica that has lost promises counts as an old copy": [plan, " || voteTables.some(hasLost)", ""],
  "the only copy goes on after it has lost records": [plan, " && !isOnlyCopy", ""],
};

const cases = Object.entries(mutants).map(([story, [file, find, replace]]) => ({
  story,
  patches: [{ file, find, replace }],
}));
const load = mutantLoader(
  "testkit/test/system/lost-records/stories.ts",
  cases.map(({ patches }) => patches),
);

test.each(cases)("$story", async ({ story, patches }) => {
  await stories[story]();
  const mutant = await load(patches);
  await expect(mutant.stories[story]()).rejects.toThrow(/as absent|again|is gone|is refused/);
});
