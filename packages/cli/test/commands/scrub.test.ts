import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

describe("scrub", () => {
  it("status prints one row per node", async () => {
    const { code, out } = await bench.run(["scrub", "status"]);
    expect(code).toBe(0);
    expect(out).toContain("1 KiB of 4 KiB (25 %)");
  });

  it("reports an unreachable node and exits with 9", async () => {
    const { code, out, err } = await bench.run([
      "scrub",
      "start",
      "--node",
      "1",
      "--node",
      "9",
      "--rate",
      "50MiB",
      "-o",
      "json",
    ]);
    expect(code).toBe(9);
    expect(JSON.parse(out)).toMatchObject([{ node: 1, scrub: { state: "running" } }]);
    expect(JSON.parse(err)).toMatchObject({ error: { code: "unavailable" } });
  });
});
