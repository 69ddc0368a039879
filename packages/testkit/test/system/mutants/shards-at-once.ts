const atOnce = "core/src/coding/at-once.ts";
const routes = "datanode/src/serve/chunks/chunk-routes.ts";
const check = "datanode/src/serve/large-files/durability-check.ts";

export const mutants = [
  ["shards survive as much as W copies", "whenAtOnce", atOnce, "return isAsSafe ?", "return true ?"],
  ["only a gateway writes shards", "whoMayWrite", routes, "if (!isGatewayCall(call)) throw", "if (false) throw"],
  ["a holder takes only its own shard", "whoMayWrite", routes, "node === self &&", ""],
  ["the coordinator counts all shards", "whatCounts", check, "missingShards.length > 0", "missingShards.length > 1"],
  ["every shard needs a receipt", "receipts", check, ".every(Boolean)", ".some(Boolean)"],
  ["a shard counts only on its holder", "whatCounts", check, "location.node !== node ||", ""],
  ["a shard counts only for its content", "whatCounts", check, "|| crc32c !== chunk.ref.checksum", ""],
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
    'sender.fromClient ? "new"',
    'sender.fromClient ? (key.shard === undefined ? "new" : "shrinking")',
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
