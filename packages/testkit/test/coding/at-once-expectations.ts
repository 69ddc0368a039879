/** For each scenario, the title of its test and what it must see. */

const healed = { isSafe: true, later: 1.5, readsBack: true };

export const expectations = {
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
