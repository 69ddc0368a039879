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

describe("cat", () => {
  it("prints files in order and reports missing ones at the end", async () => {
    cluster.seed({ "files/a": "1", "files/b": "2", "files/c": "3" });
    const { code, out, err } = await bench.run(["cat", "files/c", "files/none", "files/no*", "files/a", "files/?"]);
    expect({ code, out }).toEqual({ code: 9, out: "31123" });
    expect(err.split("\n")).toHaveLength(4);
  });

  it("streams the content, and exits quietly when its output is closed", async () => {
    cluster.seed({ "files/a": "a".repeat(1_000_000) });
    const { code, out, err } = await bench.run(["cat", "files/a"], { takes: 100_000 });
    expect({ code, err }).toEqual({ code: 0, err: "" });
    expect(out.length).toBeLessThan(300_000);
  });
});
