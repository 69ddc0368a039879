import { describe, expect, test } from "@jest/globals";
import { type DistributionName, fileChooser } from "../../src/plan/distribution.js";
import { chooseKind, fileMix, type OperationKind, stateQueryMix } from "../../src/plan/mix.js";
import { Plan } from "../../src/plan/plan.js";
import { seededDraw } from "../../src/plan/seeded-random.js";
import { chooseSize, parseSizeRange } from "../../src/plan/size-range.js";

const draws = 100_000;

function counts(name: DistributionName, files: number): number[] {
  const choose = fileChooser(name, files);
  const draw = seededDraw(3);
  const chosen = new Array<number>(files).fill(0);
  for (let index = 0; index < draws; index += 1) {
    const file = choose(draw);
    if (!Number.isInteger(file) || file < 0 || file >= files) throw new Error(`chose ${file} of ${files}`);
    chosen[file] = (chosen[file] ?? 0) + 1;
  }
  return chosen;
}

function share(chosen: readonly number[], files: number): number {
  return chosen.slice(0, files).reduce((sum, count) => sum + count, 0) / draws;
}

describe("distribution", () => {
  test("the uniform distribution picks every file equally often", () => {
    const chosen = counts("uniform", 100);
    expect(Math.min(...chosen)).toBeGreaterThan(800);
    expect(Math.max(...chosen)).toBeLessThan(1200);
  });

  test("the zipfian distribution sends 13 % of operations to the first of 1,000 files, and 38 % to the first ten", () => {
    const chosen = counts("zipfian", 1000);
    expect(share(chosen, 1)).toBeCloseTo(0.13, 1);
    expect(share(chosen, 10)).toBeCloseTo(0.38, 1);
    expect(chosen.filter((count) => count > 0).length).toBeGreaterThan(900);
  });

  test("the hotspot distribution sends 80 % of operations to 20 % of the files", () => {
    expect(share(counts("hotspot", 1000), 200)).toBeCloseTo(0.8, 1);
  });

  test.each(["uniform", "zipfian", "hotspot"] as const)(
    "%s reaches every file when there are only one, two or three",
    (name) => {
      for (const files of [1, 2, 3]) expect(counts(name, files).every((count) => count > 0)).toBe(true);
    },
  );
});

describe("size", () => {
  test("parses a single size or a range", () => {
    expect(parseSizeRange("1KiB")).toEqual({ minBytes: 1024, maxBytes: 1024 });
    expect(parseSizeRange("4KiB..64KiB")).toEqual({ minBytes: 4096, maxBytes: 65_536 });
  });

  test.each(["", "x", "4KiB..", "64KiB..4KiB", "1..2..3", "-1"])("rejects %p", (text) => {
    expect(() => parseSizeRange(text)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });

  test("includes both ends of a range", () => {
    const draw = seededDraw(1);
    const sizes = new Set(Array.from({ length: 200 }, () => chooseSize({ minBytes: 3, maxBytes: 6 }, draw)));
    expect([...sizes].sort()).toEqual([3, 4, 5, 6]);
  });
});

describe("mix", () => {
  function shares(mix: Parameters<typeof chooseKind>[0]): Map<OperationKind, number> {
    const draw = seededDraw(5);
    const chosen = new Map<OperationKind, number>();
    for (let index = 0; index < draws; index += 1) {
      const kind = chooseKind(mix, draw);
      chosen.set(kind, (chosen.get(kind) ?? 0) + 1 / draws);
    }
    return chosen;
  }

  test("95 % of the operations of a read-heavy run are reads", () => {
    const chosen = shares(fileMix({ readRatio: 0.95, conditional: false }));
    expect(chosen.get("get")).toBeCloseTo(0.95, 2);
    expect(chosen.get("put")).toBeCloseTo(0.05, 2);
  });

  test("for verification, replaces a tenth of the plain puts with conditional puts and deletes", () => {
    const chosen = shares(fileMix({ readRatio: 0.5, conditional: true }));
    expect(chosen.get("put")).toBeCloseTo(0.45, 2);
    expect(chosen.get("delete")).toBeCloseTo(0.02, 2);
  });

  test("can consist of only reads or only writes", () => {
    expect([...shares(fileMix({ readRatio: 1, conditional: false })).keys()]).toEqual(["get"]);
    expect([...shares(fileMix({ readRatio: 0, conditional: false })).keys()]).toEqual(["put"]);
  });

  test("state queries write nothing", () => {
    expect([...shares(stateQueryMix).keys()].sort()).toEqual([
      "list",
      "node state",
      "nodes",
      "stat",
      "state",
      "under-replicated",
    ]);
  });
});

describe("plan", () => {
  const options = { mix: fileMix({ readRatio: 0.5, conditional: true }), size: { minBytes: 1, maxBytes: 9 } };
  const planOf = (seed: number, operations: number): Plan =>
    new Plan({ ...options, chooseFile: fileChooser("zipfian", 100), draw: seededDraw(seed), operations });

  test("yields exactly the requested number of operations", () => {
    const plan = planOf(1, 3);
    expect([plan.next(), plan.next(), plan.next()].map((operation) => operation?.sequence)).toEqual([0, 1, 2]);
    expect(plan.next()).toBeUndefined();
  });

  test("depends on the seed only", () => {
    const take = (plan: Plan) => Array.from({ length: 100 }, () => plan.next());
    expect(take(planOf(1, Infinity))).toEqual(take(planOf(1, Infinity)));
    expect(take(planOf(1, Infinity))).not.toEqual(take(planOf(2, Infinity)));
  });
});
