import { describe } from "@jest/globals";
import { playSeeds } from "./play-seeds.js";

// The workflow `nightly` plays thousands of new seeds of this kind. To do so here: npm run sim -- --seeds 20000
describe("a cluster recovers from every fault plan and loses no acknowledged write", () => {
  playSeeds({ from: 1, inCi: 4, inSoak: 100 });
});
