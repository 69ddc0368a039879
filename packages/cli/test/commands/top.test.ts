import { describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { eventsOf, evil, sampleOf } from "../fakes/top-data.js";

// Control characters that a terminal would interpret.
const acted = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f]/u;

describe("quorumfs top without a terminal", () => {
  it("--once prints the tables", async () => {
    const cluster = new MemoryCluster();
    cluster.samples.push({ ...sampleOf(), isHistory: true }, sampleOf());
    cluster.happened.push(...eventsOf(1));
    const { code, out, err } = await new CliBench(cluster).run(["top", "--once"]);
    expect({ code, err }).toEqual({ code: 0, err: "" });
    expect(out).toMatch(/^cluster c {2}ready/);
    expect(out).toContain("\nNODE  STATE  OPS/S");
    expect(out).toContain("\nfiles        90");
    expect(out).toMatch(/40 +2\.0 {2}files\/\\u001b]0;owned\\u0007/);
    expect(out).toContain("warning  node.suspected");
    expect(out).not.toMatch(acted);
  });

  it("-o json and -o jsonl both print one object per line", async () => {
    const cluster = new MemoryCluster();
    cluster.samples.push(sampleOf());
    for (const format of ["json", "jsonl"]) {
      const { out } = await new CliBench(cluster).run(["top", "--once", "-o", format]);
      expect(out.trim()).not.toContain("\n");
      const line = JSON.parse(out) as { total: object; nodes: object[]; hotFiles: { name: string }[] };
      expect(line.total).toMatchObject({ operationsPerSecond: 105, errorsPerSecond: 3 });
      expect(line.total).not.toHaveProperty("latencyCounts");
      expect(line.nodes[0]).toMatchObject({ node: 1, address: "a:1", state: "up", isHeard: true });
      expect(line.hotFiles[0]?.name).toBe(evil);
    }
  });

  it("--interval sets the time to average over", async () => {
    const cluster = new MemoryCluster();
    cluster.samples.push(sampleOf(), sampleOf(), sampleOf());
    const { out } = await new CliBench(cluster).run(["top", "--once", "--interval", "3s", "-o", "json"]);
    expect(JSON.parse(out)).toMatchObject({ seconds: 3, total: { answered: 285, operationsPerSecond: 105 } });
  });

  it.each(["0s", "500ms", "1500ms", "61s", "soon"])("rejects --interval %s", async (interval) => {
    const { code } = await new CliBench(new MemoryCluster()).run(["top", "--interval", interval]);
    expect(code).toBe(2);
  });
});
