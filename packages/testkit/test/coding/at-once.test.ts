/** Tests PROTOCOL.md, "Writing shards at once". Removing any one of its rules must change what a scenario sees. */
import { expect, test } from "@jest/globals";
import { mutantLoader } from "../patched-sources.js";

const healed = { isSafe: true, later: 1.5, readsBack: true };

const expectations = {
  plainPut: ["a put writes three shards and nothing else", { stored: 1.5, readsBack: true, filesWritten: 3 }],
  // 1.5 MiB, in units of the usual content.
  wholeBlocks: ["so does a put whose shards are whole blocks", { stored: 5, readsBack: true }],
  smallLastChunk: ["a small last chunk is written as copies", { shards: 3, filesWritten: 6, readsBack: true }],
  frozenDuringPart: ["a late holder leads to copies, which later become shards", healed],
  frozenDuringVersionedPart: ["so it does in a versioned bucket", healed],
  killedBeforeCompletion: ["a holder that dies before the vote leads to copies", healed],
  frozenBeforeCompletion: ["a holder that freezes before the vote leads to copies", healed],
  holderCutOff: ["a write succeeds although no coordinator reaches all holders", "done"],
  shardsBesideOtherCopies: ["a holder refuses a shard if it has a copy with other bytes", ["invalid_argument", 3]],
  copiesBesideOtherShards: ["and a copy if it has a shard of other bytes", ["invalid_argument", 1.5]],
  forgedShards: ["in a versioned bucket, a repeated put cannot replace a version's copies with other shards", true],
  abort: ["an abort frees the shards", [1.5, 0]],
  abortAfterQuestion: ["an abort leaves shards that a coordinator has counted", 1.5],
  lease: ["shards stay while their lease is renewed, and go when it ends", [1.5, 0]],
  nearlyFull: ["new shards do not use a disk's reserve", "resource_exhausted"],
  schemeChange: ["an upload outlasts a change of the scheme", { later: 3, readsBack: true }],
  holdersLeave: ["an open upload outlasts the removal of its holders", "done"],
  whoMayWrite: [
    "a holder admits only its own shard, only from a gateway, and only within the quota",
    {
      gateway: "done",
      withoutTls: "done",
      key: "permission_denied",
      anotherNodesShard: "unavailable",
      overQuota: "permission_denied",
    },
  ],
  copyBesideShards: [
    "in a versioned bucket, only a gateway may write a copy of a chunk whose shards are still open",
    { gateway: "done", key: "unavailable" },
  ],
  whatCounts: [
    "a vote needs every shard of the right content on its holder",
    { all: "done", oneMissing: "unavailable", otherContent: "unavailable", onOneNode: "unavailable" },
  ],
  receipts: ["receipts count only if there is one for every shard", [true, false]],
  busyPuts: ["receipts for shards save the coordinator its questions", 0],
  reviews: ["shards that have all arrived are not reviewed", 0],
  whenAtOnce: ["shards replace copies only if all understand them and they survive as much", ["spread"]],
};

const atOnce = "core/src/coding/at-once.ts";
const routes = "datanode/src/serve/chunks/chunk-routes.ts";
const check = "datanode/src/serve/large-files/durability-check.ts";

const mutants = [
  ["all nodes understand it", "whenAtOnce", atOnce, '!hasFeature(cluster, "shardsAtOnce")', "false"],
  ["shards survive as much as W copies", "whenAtOnce", atOnce, "return isAsSafe ?", "return true ?"],
  ["only a gateway writes shards", "whoMayWrite", routes, "if (!isGatewayCall(call)) throw", "if (false) throw"],
  ["a holder takes only its own shard", "whoMayWrite", routes, "node === self &&", ""],
  ["the coordinator counts all shards", "whatCounts", check, "missingShards.length > 0", "missingShards.length > 1"],
  ["every shard needs a receipt", "receipts", check, ".every(Boolean)", ".some(Boolean)"],
  ["a shard counts only on its holder", "whatCounts", check, "place.node !== node ||", ""],
  ["a shard counts only for its content", "whatCounts", check, "|| crc32c !== chunk.piece.checksum", ""],
  [
    "the gateway waits for all holders",
    "frozenDuringPart",
    "client/src/transfer/write/shards.ts",
    "this.#writes.size === 0",
    "this.#writes.size === 1",
  ],
  [
    "a gateway's copy is stored despite its abandoned shards",
    "copyBesideShards",
    routes,
    "isGatewayCall(call) ? undefined",
    "false ? undefined",
  ],
  [
    "a new shard in its place owes no review",
    "reviews",
    "datanode/src/store/chunks/retention/chunk-keeper.ts",
    "isFresh &&",
    "false &&",
  ],
  ["a key puts no copy beside open shards", "copyBesideShards", routes, ": shards[0]", ": undefined"],
  ["a version's chunk takes no new shards", "forgedShards", routes, "kept || !sameScheme(shard, key.shard)", "false"],
  [
    "a client that is refused again writes copies",
    "holderCutOff",
    "client/src/transfer/write/repair.ts",
    "&& upload.fruitlessRepairs < fruitlessRepairsMax",
    "",
  ],
  [
    "new shards leave the reserve alone",
    "nearlyFull",
    "datanode/src/store/chunks/chunk-writer.ts",
    "key.shard !== undefined && !sender.fromClient",
    "key.shard !== undefined",
  ],
  [
    "a node's pieces of one chunk have the same content",
    "shardsBesideOtherCopies",
    "datanode/src/store/chunks/chunk-writer.ts",
    "chunk.fromClient && this.#hasOtherContent(change, chunk)",
    "false",
  ],
  [
    "shards of open uploads follow their table",
    "holdersLeave",
    "datanode/src/maintain/reconcile/reconciler.ts",
    "openSends.length > 0",
    "false",
  ],
].map(([rule, scenario, file, find, replace]) => ({ rule, scenario, patches: [{ file, find, replace }] }));

const unchanged = [];
const load = mutantLoader("testkit/test/coding/at-once-scenarios.ts", [
  unchanged,
  ...mutants.map(({ patches }) => patches),
]);

test.each(Object.entries(expectations).map(([scenario, [title, expected]]) => ({ scenario, title, expected })))(
  "$title",
  async ({ scenario, expected }) => {
    expect(await (await load(unchanged)).scenarios[scenario]()).toEqual(expected);
  },
);

test.each(mutants)("$scenario goes wrong without this rule: $rule", async ({ scenario, patches }) => {
  const { scenarios } = await load(patches);
  expect(await scenarios[scenario]().catch(String)).not.toEqual(expectations[scenario][1]);
});
