/** Mutation tests for the default store of PROTOCOL.md, "Erasure coding". */
import { byStory } from "./mutant.js";

export const mutants = byStory({
  "a first bucket has shards on a node that is down": [
    ["a new bucket gets the default", "supernode/src/buckets/buckets.ts", ": state.defaultStore", ": undefined"],
    ["its table is planned at the start", "supernode/src/protection/default-store.ts", "tables: [table]", "tables: []"],
  ],
  "so does one after quorumfs protect": [
    ["its table is planned with it", "supernode/src/protection/protection-routes.ts", "isNewTable ?", "false ?"],
  ],
  "a first bucket has no shards on a node that was drained": [
    ["its table follows the layout", "core/src/coding/schemes-in-use.ts", ", cluster.defaultStore]", "]"],
  ],
  "a bucket may return to a default that no longer fits": [
    ["the default is never refused", "supernode/src/buckets/store.ts", "[before, defaultStore]", "[before]"],
  ],
  "a reseed restores the default": [
    ["it is part of the view", "supernode/src/cluster/cluster-state.ts", "defaultStore: this.defaultStore,", ""],
    ["a reseed takes it from the view", "supernode/src/reseed/seed.ts", "newest.defaultStore ?? ", ""],
  ],
});
