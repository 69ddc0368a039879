import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { firstLayout, lossesIf, nodeId, type PlacedCluster, survivalOf } from "../../src/index.js";

const majority = { name: "photos", readQuorum: 2, writeQuorum: 2 };

/** One DataNode on each machine; `zones` has a letter for each. */
function nodesIn(zones: string) {
  return zones.split("").map((zone, index) => ({
    id: nodeId(index + 1),
    address: `m${index + 1}:7001`,
    zone,
    weight: 1,
  }));
}

function clusterOf(zones: string, groups: readonly number[][], more: Partial<PlacedCluster> = {}): PlacedCluster {
  const layout = { partitions: groups.map((nodes) => ({ nodes, joining: [] })) };
  return { replicas: 3, nodes: nodesIn(zones), layout, buckets: [majority], ...more };
}

describe("what is lost if machines stop", () => {
  const spread = [
    [1, 2, 3],
    [1, 4, 5],
  ];

  test("only partitions that have too few replicas left, counting the nodes that are down already", () => {
    const cluster = clusterOf("abcbc", spread);
    expect(lossesIf(cluster, { stopping: [2, 4] })).toEqual([]);
    expect(lossesIf(cluster, { stopping: [2, 4], down: [5] })).toEqual([
      { kind: "quorum", buckets: ["photos"], partitions: 1, unreadable: 1 },
    ]);
  });

  test("each bucket counts by its own quorums", () => {
    const buckets = [majority, { name: "strict", readQuorum: 1, writeQuorum: 3 }];
    expect(lossesIf(clusterOf("abcbc", spread, { buckets }), { stopping: [1] })).toEqual([
      { kind: "quorum", buckets: ["strict"], partitions: 2, unreadable: 0 },
    ]);
  });

  test("a moving partition needs both groups, and the survivors of a recovery are all needed", () => {
    const moving = { partitions: [{ nodes: [1, 2, 3], joining: [1, 4, 5] }] };
    expect(lossesIf(clusterOf("abcbc", [], { layout: moving }), { stopping: [4, 5] })).toHaveLength(1);
    const recovered = { partitions: [{ nodes: [1, 2, 3], joining: [], survivors: true }] };
    expect(lossesIf(clusterOf("abcbc", [], { layout: recovered }), { stopping: [3] })).toHaveLength(1);
  });

  const scheme = { data: 2, parity: 1 };
  const coded = {
    buckets: [majority, { ...majority, name: "cold", store: { scheme, afterMs: 0, classes: [] } }],
    shardTables: { tables: [{ scheme, nodes: [3, 4, 5], crowded: false }] },
  };

  test("a coded bucket needs its shards as well as its records", () => {
    expect(lossesIf(clusterOf("abcbc", [[1, 2, 3]], coded), { stopping: [4, 5] })).toEqual([
      { kind: "shards", buckets: ["cold"], partitions: 1, scheme },
    ]);
  });

  test("shards that are not rebuilt yet do not count", () => {
    const load = { coding: { degraded: [{ spare: 0, chunks: 7, bytes: 7 }] } };
    const nodes = nodesIn("abcde").map((node) => (node.id === 3 ? { ...node, load } : node));
    const cluster = clusterOf("", [[1, 2, 3]], { ...coded, nodes });
    expect(lossesIf(cluster, { stopping: [4] })).toEqual([{ kind: "degraded", chunks: 7 }]);
    expect(lossesIf(cluster, { stopping: [1] })).toEqual([]);
    expect(survivalOf(cluster).files.machines).toBe(0);
  });

  test("a SuperNode stops with the DataNodes at its address", () => {
    const cluster = clusterOf("abcbc", spread, { superNodes: { addresses: ["m2:7000", "m4:7000", "other:7000"] } });
    const lost = [{ kind: "superNodes", left: 1, needed: 2 }];
    expect(lossesIf(cluster, { stopping: [2] })).toEqual([]);
    expect(lossesIf(cluster, { stopping: [2, 4] })).toEqual(lost);
    expect(lossesIf(cluster, { stopping: [2], down: [4] })).toEqual(lost);
    expect(lossesIf(cluster, { stopping: [2], down: [4], downSuperNodes: [] })).toEqual([]);
    expect(lossesIf(cluster, { stopping: [2], downSuperNodes: ["other:7000"] })).toEqual(lost);
    expect(survivalOf(cluster).superNodes).toMatchObject({ machines: 1, zones: 0 });
  });
});

describe("what a cluster survives", () => {
  test("five copies in three zones survive two machines or one zone, also on fifty machines", () => {
    const nodes = nodesIn("abc".repeat(17).slice(1));
    const cluster = { replicas: 5, nodes, layout: firstLayout(nodes, 5), buckets: [] };
    expect(survivalOf(cluster).files).toEqual({ disks: 2, machines: 2, zones: 1 });
    expect(survivalOf(cluster, { down: [1] }).files).toEqual({ disks: 1, machines: 1, zones: 0 });
  });

  test("is the largest number of machines or zones of which every choice loses nothing", async () => {
    const ids = [1, 2, 3, 4, 5, 6, 7];
    const group = fc.shuffledSubarray(ids, { minLength: 5, maxLength: 5 });
    const partition = fc.record({ nodes: group, joining: fc.oneof(fc.constant([]), group) });
    const zones = fc.array(fc.constantFrom("a", "b", "c", "d", "e"), { minLength: 7, maxLength: 7 });
    const partitions = fc.array(partition, { minLength: 1, maxLength: 3 });
    const choices = (domains: readonly number[][]): number[][][] =>
      domains.reduce<number[][][]>((all, domain) => [...all, ...all.map((one) => [...one, domain])], [[]]);
    await fc.assert(
      fc.property(zones, partitions, fc.subarray(ids, { maxLength: 2 }), (letters, partitions, down) => {
        const cluster = { replicas: 5, nodes: nodesIn(letters.join("")), layout: { partitions }, buckets: [] };
        const survived = (domains: readonly number[][]): number => {
          const fatal = choices(domains).filter((one) => lossesIf(cluster, { down, stopping: one.flat() }).length > 0);
          return Math.min(...fatal.map(({ length }) => length)) - 1;
        };
        const byZone = [...new Set(letters)].map((zone) => ids.filter((id) => letters[id - 1] === zone));
        expect(survivalOf(cluster, { down }).files).toMatchObject({
          machines: survived(ids.map((id) => [id])),
          zones: survived(byZone),
        });
      }),
    );
  });
});
