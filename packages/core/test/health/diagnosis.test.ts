import { expect, test } from "@jest/globals";
import { diagnose } from "../../src/index.js";

test("a machine that was replaced and is still down does not count as a place for new copies", () => {
  const lastResortWithDown = (...down: number[]) => {
    const nodes = [1, 2, 3, 4].map((id) => ({
      ...{ id, address: `m${id}:7001`, zone: "", role: "active" },
      state: down.includes(id) ? "down" : "up",
    }));
    const layout = { partitions: [{ nodes: [1, 2, 3], joining: [] }] };
    const buckets = [{ name: "photos", readQuorum: 2, writeQuorum: 2 }];
    return diagnose({ replicas: 3, nodes, layout, buckets }, nodes).nextStep.otherwise.kind;
  };
  expect(lastResortWithDown(3)).toBe("remove");
  expect(lastResortWithDown(3, 4)).toBe("replace");
});
