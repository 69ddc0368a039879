import { describe } from "@jest/globals";
import { Prng } from "../../src/simulation/prng.js";
import { withResizes } from "../../src/system/plan/faults.js";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { blackouts } from "./mutants/plans.js";
import { playSeeds } from "./play-seeds.js";

describe("a cluster loses no acknowledged write while N changes amid faults", () => {
  playSeeds({ from: 1001, inSoak: 40 }, (seed) => {
    const plan = drawSystemPlan(seed);
    return { ...plan, faults: withResizes(new Prng(seed), plan) };
  });
});

describe("a rise of N that was stopped halfway goes on with the next layout that is applied", () => {
  const onFourNodes = drawSystemPlan(270160287);
  playSeeds({ from: 1, inSoak: 10 }, (seed) => ({
    ...onFourNodes,
    seed,
    faultPhaseMs: 10_000,
    faults: [
      { kind: "resize", atMs: 1000, forMs: 0, replicas: 2 },
      { kind: "kill", atMs: 4000, forMs: 7000, server: 0 },
      { kind: "resize", atMs: 7500, forMs: 0, replicas: 3 },
      { kind: "stop change", atMs: 9000, forMs: 0 },
    ],
  }));
});

describe("sole voters lose no acknowledged write to power failures, also while they get replicas", () => {
  playSeeds({ from: 2, inSoak: 30 }, (seed) => {
    const plan = blackouts(seed);
    const growth = { kind: "resize", atMs: new Prng(seed).between(2000, 8000), forMs: 0, replicas: 3 } as const;
    return {
      ...plan,
      buckets: plan.buckets.map((bucket) => ({ ...bucket, replicas: 1, read: 1, write: 1 })),
      largeShare: 0.2,
      faults: [...plan.faults, growth].toSorted((a, b) => a.atMs - b.atMs),
    };
  });
});
