import { afterEach, beforeEach, describe, expect, it, jest } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

describe("node list", () => {
  it("shows space and damage per node and in total, and none for a node that is down", async () => {
    const { out } = await bench.run(["node", "list"]);
    const rows = out
      .trimEnd()
      .split("\n")
      .slice(-10, -5)
      .map((line) => line.split(/ {2,}/));
    expect(rows).toEqual([
      "NODE  RECORDS  CHUNKS  STORED  RECLAIMABLE  UPLOADING  DISK USED  DISK FREE  FULL  DAMAGED  REPAIRED".split(
        "  ",
      ),
      ["1", "5", "2", "1 KiB", "512 B", "256 B", "1 KiB", "4 KiB", "no", "3", "2"],
      ["2", "5", "2", "1 KiB", "512 B", "256 B", "1 KiB", "4 KiB", "FULL", "3", "2"],
      ["3", "-", "-", "-", "-", "-", "-", "-", "-", "-", "-"],
      ["all", "10", "4", "2 KiB", "1 KiB", "512 B", "2 KiB", "8 KiB", "FULL", "6", "4"],
    ]);
  });
});

describe("status", () => {
  it.each([
    ["aabbc", [], [], "survives the loss of any 2 machines or 1 zone"],
    ["aaaaa", [], [], "survives the loss of any 2 machines"],
    ["aaabc", [], [], "survives the loss of any 2 machines, but not of a zone"],
    ["aabbc", [5], [], "survives the loss of any 1 more machine, but not of a zone"],
    ["aabbc", [4, 5], [], "survives no further failure"],
    ["aaaaa", [], [1], "survives the loss of any 2 machines; the SuperNodes depend on one machine"],
    ["aaaaa", [], [1, 2, 3], "survives the loss of any 2 machines; the SuperNodes survive the loss of any 1 machine"],
  ])("five copies in the zones %s, with %j down and SuperNodes on %j: %s", async (zones, down, superNodes, line) => {
    cluster.layout.placement = async () => ({
      replicas: 5,
      nodes: Array.from(zones, (zone, index) => ({ id: index + 1, address: `m${index + 1}:7001`, zone })),
      layout: { partitions: [{ nodes: [1, 2, 3, 4, 5], joining: [] }] },
      buckets: [],
      superNodes: { addresses: superNodes.map((id) => `m${id}:7000`) },
      down,
      downSuperNodes: [],
    });
    expect((await bench.run(["status"])).out.split("\n")[1]).toBe(line);
  });

  it("does not say what the cluster survives while files fail", async () => {
    const nodes = (await cluster.nodes()).map((node) => ({ ...node, state: "down" }));
    const layout = { partitions: [{ nodes: [1, 2, 3], joining: [] }] };
    cluster.nodes = async () => nodes;
    cluster.layout.placement = async () => ({ replicas: 3, nodes, layout, buckets: [], down: [1, 2, 3] });
    const { out } = await bench.run(["status"]);
    expect(out).toContain("next step: bring back");
    expect(out).not.toContain("survives");
  });

  it.each([
    [{ convertingBytes: 2048 }, "once 2 KiB are coded or moved"],
    [{ scanning: true }, "once the DataNodes have checked their shards"],
  ])("promises nothing yet while shards may not be in their places: %j", async (report, proviso) => {
    const status = await cluster.status();
    const coding = { degraded: [], shardBytes: 0, waitingBytes: 0, convertingBytes: 0, leavingBytes: 0, ...report };
    cluster.status = async () => ({ ...status, coding });
    cluster.layout.placement = async () => ({
      replicas: 3,
      nodes: Array.from("abc", (zone, index) => ({ id: index + 1, address: `m${index + 1}:7001`, zone })),
      layout: { partitions: [{ nodes: [1, 2, 3], joining: [] }] },
      buckets: [],
      down: [],
      downSuperNodes: [],
    });
    const line = (await bench.run(["status"])).out.split("\n")[1];
    expect(line).toBe(`survives the loss of any 1 machine or 1 zone, ${proviso}`);
  });

  it("names the command that gets lost records back from the second of two copies", async () => {
    const status = await cluster.status();
    const nodes = status.nodes.map((node) => ({ ...node, load: node.load && { ...node.load, damage: { lost: 1 } } }));
    cluster.status = async () => ({ ...status, nodes, replicas: 2 });
    const { out } = await bench.run(["status"]);
    expect(out).toContain("quorumfs recover finish gets them back");
    expect(out).not.toContain("recover report");
  });
});

describe("a DataNode that waits for a witness", () => {
  beforeEach(() => {
    const processes = async ({ nodes }) =>
      nodes.map((node) => ({ node, process: { awaited: node === 3 ? "DataNode 4 at d:1" : undefined } }));
    Object.defineProperty(cluster, "checkup", { value: { processes } });
  });

  it("is shown as waiting, with the next step", async () => {
    const status = await cluster.status();
    const nodes = status.nodes.map((node) =>
      node.id === 3 ? { ...node, wait: { awaited: "DataNode 4 at d:1" } } : node,
    );
    cluster.status = async () => ({ ...status, nodes });
    const { code, out } = await bench.run(["status"]);
    expect(code).toBe(1);
    expect(out).toMatch(/DataNode 3 .*waits for DataNode 4 at d:1 .*\nnext step: .* quorumfs node trust 3/);
    expect(out).toMatch(/^3 .* waiting /m);
  });

  it("is trusted only after a confirmation, and no other node is", async () => {
    const trustStore = jest.fn();
    Object.defineProperty(cluster, "recovery", { value: { trustStore } });
    expect((await bench.run(["node", "trust", "3"])).err).toContain("add --yes");
    expect((await bench.run(["node", "trust", "1", "--yes"])).err).toContain("no DataNode named 1 runs and waits");
    expect(trustStore).not.toHaveBeenCalled();
    const { address } = (await cluster.nodes()).find(({ id }) => id === 3);
    expect(await bench.run(["node", "trust", "1", address, "--yes"])).toMatchObject({ code: 0 });
    expect(trustStore.mock.calls).toEqual([[3, expect.anything()]]);
  });
});
