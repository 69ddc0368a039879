/** Mutation tests for PROTOCOL.md, "A DataNode that went back": removing any one rule must fail a scenario. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { loadPatched, type SourcePatch } from "../../patched-sources.js";
import type { stories } from "../witness/stories.js";

const witness = "datanode/src/cluster/witness";
const history = "core/src/register/store-history.ts";
const waitingStory = "a restored node waits for the peer that it has voted with";
const restoredTogetherStory = "a SuperNode that was restored with the node is no witness";
const conflicts = "datanode/src/store/records/conflicts.ts";
const lateWitnessStory = "a witness that returns too late keeps the versions that lose, until they are dropped";
const refusals = "datanode/src/cluster/refusals.ts";
const forgivenStory =
  "a forgiven store is accepted by a SuperNode that has seen more of it, and checked again at its next start";
const oldStoreCounts = /the old store/;

/** Each patch replaces an expression. */
const mutants: readonly (SourcePatch & { rule: string; story: keyof typeof stories; failure: RegExp })[] = [
  {
    rule: "the peers that have answered must cover every write quorum",
    story: waitingStory,
    file: `${witness}/cover.ts`,
    find: "silent.length + 1 >= write",
    replace: "silent.length >= write",
    failure: oldStoreCounts,
  },
  {
    rule: "a SuperNode vouches only for a node that it has heard from",
    story: restoredTogetherStory,
    file: "supernode/src/membership/joins.ts",
    find: "!heartbeats.hasHeardFrom(member.id)",
    replace: "false",
    failure: oldStoreCounts,
  },
  {
    rule: "a node tells its peers of its votes",
    story: restoredTogetherStory,
    file: "datanode/src/datanode.ts",
    find: "cluster.announceVotes()",
    replace: "undefined",
    failure: oldStoreCounts,
  },
  {
    rule: "a node tells its peers of its last votes when it stops",
    story: "a node that stops tells its witnesses of its last votes",
    file: `${witness}/store-check.ts`,
    find: "this.witnesses.flush(stopWaitMs)",
    replace: "undefined",
    failure: oldStoreCounts,
  },
  {
    rule: "sightings are durable",
    story: restoredTogetherStory,
    file: `${witness}/sightings.ts`,
    find: "this.#read(node)",
    replace: "undefined",
    failure: oldStoreCounts,
  },
  {
    rule: "a sighting is compared with the end of its own run",
    story: "a restored store is recognized after its counters have caught up",
    file: history,
    find: "endOfRun.commits < seen.commits",
    replace: "now.commits < seen.commits",
    failure: oldStoreCounts,
  },
  {
    rule: "a run is known by its random id",
    story: "a restored store is recognized although it repeats a start that its witness saw",
    file: history,
    find: "!sameBytes(sameStart.runId, seen.runId)",
    replace: "false",
    failure: oldStoreCounts,
  },
  {
    rule: "a version that loses to a fork is kept",
    story: lateWitnessStory,
    file: "datanode/src/vote/replica/local-replica.ts",
    find: "overrules(next, value)",
    replace: "false",
    failure: /the kept versions/,
  },
  {
    rule: "versions are kept as soon as a fork is possible",
    story: "versions that lose before the fork is known are kept too",
    file: `${witness}/fork-watch.ts`,
    find: "doubted.length > 0",
    replace: "false",
    failure: /the kept versions/,
  },
  {
    rule: "the chunks of a kept version stay",
    story: lateWitnessStory,
    file: conflicts,
    find: "pageOf(this.#table, prefixRange(ownerKey), 1).length > 0",
    replace: "false",
    failure: /too few copies or shards of chunk 0/,
  },
  {
    rule: "all retired chunks stay during a fork",
    story: "no retired chunk is deleted until a fork is merged",
    file: conflicts,
    find: "this.forkedNodes.length > 0 || hasKept",
    replace: "hasKept",
    failure: /a chunk was deleted/,
  },
  {
    rule: "a new run is checked before its position replaces the stored one",
    story: "an old store that already votes is recognized by a witness that cannot call it",
    file: `${witness}/witnesses.ts`,
    find: "this.#sightings.isSameRun(node, position)",
    replace: "true",
    failure: oldStoreCounts,
  },
  {
    rule: "a run that has checked itself is believed without a call back",
    story: "a witness learns of a short run although it cannot call the node back",
    file: `${witness}/witnesses.ts`,
    find: "this.#sightings.isLatest(node, checked)",
    replace: "false",
    failure: oldStoreCounts,
  },
  ...[
    [
      "checks its records before it drops them",
      "maintain/rebalance/moved-conflicts.ts",
      "conflicts.forkedNodes.length === 0",
      "true",
    ],
    [
      "remembers a fork until then",
      "cluster/witness/fork-watch.ts",
      "local.localPartitions.dropping.length > 0",
      "false",
    ],
  ].map(([rule, file, find, replace]) => ({
    rule: `a node that was replaced ${rule}`,
    story: "a witness that was replaced while it was away keeps the versions that lose",
    file: `datanode/src/${file}`,
    find,
    replace,
    failure: /the kept versions are gone/,
  })),
  {
    rule: "a node that waits for ever accepts no stand-in",
    story: "a node that waits for ever trusts no stand-in, which may have been cut off from it",
    file: `${witness}/store-check.ts`,
    find: "this.#options.waitMs !== Infinity",
    replace: "true",
    failure: oldStoreCounts,
  },
  {
    rule: "a node that is lost while unchecked counts as forked",
    story: "versions that lose are kept although the old store is replaced without ever meeting its witness",
    file: `${witness}/fork-watch.ts`,
    find: "this.#unchecked.has(node) || isReported",
    replace: "false",
    failure: /the kept versions/,
  },
  {
    rule: "a node that is replaced while unchecked counts as forked",
    story: "versions that lose are kept although the old store is wiped before its witness returns",
    file: `${witness}/fork-watch.ts`,
    find: "!voters.includes(node)",
    replace: "false",
    failure: /the kept versions/,
  },
  {
    rule: "a DataNode's store without its journal counts as an old copy",
    story: "a DataNode that has lost its journal is replaced",
    file: "datanode/src/cluster/identity.ts",
    find: "hasLostCommits(disk)",
    replace: "false",
    failure: oldStoreCounts,
  },
  {
    rule: "a SuperNode's store without its journal counts as an old copy",
    story: "one of several SuperNodes that has lost its journal votes only after it has joined again",
    file: "supernode/src/group/lost-commits.ts",
    find: "hasLostCommits(disk)",
    replace: "false",
    failure: oldStoreCounts,
  },
  {
    rule: "a SuperNode accepts a forgiven store",
    story: forgivenStory,
    file: "supernode/src/cluster/joining.ts",
    find: "request.forgiven",
    replace: "false",
    failure: /refused again/,
  },
  {
    rule: "a store is forgiven only once",
    story: forgivenStory,
    file: "datanode/src/cluster/membership.ts",
    find: "endForgiveness(disk)",
    replace: "undefined",
    failure: oldStoreCounts,
  },
  {
    rule: "a forgiven store continues above the incarnations that were seen",
    story: "a single machine goes on with an old copy of its DataNode, under an incarnation that it has not had",
    file: refusals,
    find: "Math.max(seen, self.incarnation)",
    replace: "self.incarnation",
    failure: /does not start/,
  },
  {
    rule: "only a single machine forgives, by the SuperNode's view",
    story: "a copy from when the cluster was one machine is not forgiven",
    file: refusals,
    find: "isSingleMachine(cluster)",
    replace: "true",
    failure: oldStoreCounts,
  },
  {
    rule: "only a single machine forgives, by the DataNode's view",
    story: "a store that knows of other machines is not forgiven by a SuperNode from before them",
    file: refusals,
    find: "isSingleMachine(store.cluster ?? cluster)",
    replace: "true",
    failure: oldStoreCounts,
  },
  {
    rule: "an old disk waits for those that could replace it",
    story: "a single machine replaces one old disk, although its other disks start late",
    file: refusals,
    find: "waitedMs >= witnessWaitMs",
    replace: "true",
    failure: oldStoreCounts,
  },
  {
    rule: "an old disk does not wait for other old ones",
    story: "a single machine goes on with disks that were copied at different moments",
    file: refusals,
    find: "peersGoneBack.has(node.id)",
    replace: "false",
    failure: /does not start/,
  },
  {
    rule: "a SuperNode reseeds itself only if no DataNode knows of another machine",
    story: "a SuperNode from when the cluster was one machine waits for the operator",
    file: "supernode/src/reseed/reseeder.ts",
    find: "isSingleMachine(cluster)",
    replace: "true",
    failure: oldStoreCounts,
  },
];

let mutant: { stories: typeof stories };

// All mutants share one build, in which a global variable selects the rule to remove.
beforeAll(async () => {
  const patches = mutants.map(({ file, find, replace }, index) => ({
    file,
    find,
    replace: `(globalThis.removedRule === ${index} ? ${replace} : ${find})`,
  }));
  mutant = await loadPatched("testkit/test/system/witness/stories.ts", patches);
});

afterAll(() => void delete globalThis.removedRule);

test.each(mutants)("a scenario with a restored DataNode fails without this rule: $rule", async (row) => {
  globalThis.removedRule = mutants.indexOf(row);
  await expect(mutant.stories[row.story]()).rejects.toThrow(row.failure);
});
