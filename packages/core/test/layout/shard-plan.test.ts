import { expect, test } from "@jest/globals";
import { nodeId, parseScheme, planShardTable, widthOf } from "@quorumfs/core";

/** `[2, 2, 1]` gives three machines with that many nodes. A node's id is ten times its machine, plus its disk. */
function cluster(disks, { zones = [], weights = {} } = {}) {
  return disks.flatMap((count, index) =>
    Array.from({ length: count }, (_, disk) => {
      const id = nodeId((index + 1) * 10 + disk);
      const machine = `m${index + 1}`;
      return { id, machine, host: machine, zone: zones[index] ?? "default", weight: (weights[id] ?? 1) * 2 ** 40 };
    }),
  );
}

function plan(scheme, nodes, options = {}) {
  return planShardTable({ scheme: parseScheme(scheme), nodes, replicas: 3, partitions: 1024, ...options });
}

const machineOf = (id) => Math.floor(id / 10);

function tally(keys) {
  const counts = new Map();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  return counts;
}

/** The largest number of one partition's shards on nodes with the same `keyOf`. */
function most({ scheme, nodes }, keyOf = (id) => id) {
  const width = widthOf(scheme);
  const groups = Array.from({ length: nodes.length / width }, (_, at) => nodes.slice(at * width, (at + 1) * width));
  return Math.max(...groups.flatMap((group) => [...tally(group.map(keyOf)).values()]));
}

const moved = (before, after) => before.nodes.filter((node, slot) => after.nodes[slot] !== node);

test("4+2 on three machines with two disks each gives every machine two shards, including data shards", () => {
  const table = plan("4+2", cluster([2, 2, 2]));
  expect([most(table), most(table, machineOf), table.crowded]).toEqual([1, 2, false]);
  const dataShards = tally(table.nodes.filter((_, slot) => slot % 6 < 4));
  for (const count of dataShards.values()) expect(Math.abs(count - 683)).toBeLessThan(60);
});

test("shares follow capacity", () => {
  const table = plan("2+1", cluster([1, 1, 1, 1, 1, 1, 1], { weights: { 10: 2 } }));
  expect([...tally(table.nodes)].sort(([a], [b]) => a - b).map(([, count]) => count)).toEqual([
    768, 384, 384, 384, 384, 384, 384,
  ]);
});

test("a new machine gets its share, and no other shard moves", () => {
  const before = plan("4+2", cluster([1, 1, 1, 1, 1, 1]));
  const after = plan("4+2", cluster([1, 1, 1, 1, 1, 1, 1]), { current: before.nodes });
  expect(tally(after.nodes).get(70)).toBeGreaterThanOrEqual(877);
  expect(moved(before, after)).toHaveLength(tally(after.nodes).get(70));
  expect(plan("4+2", cluster([1, 1, 1, 1, 1, 1, 1]), { current: after.nodes })).toEqual(after);
});

test("only a lost disk's shards move, and they stay on its machine if the spread requires it", () => {
  const nodes = cluster([2, 3, 3]);
  const before = plan("4+2", nodes);
  const after = plan("4+2", nodes.slice(1), { current: before.nodes, rebalance: false });
  expect(new Set(moved(before, after))).toEqual(new Set([10]));
  expect([tally(after.nodes).get(11), most(after, machineOf), after.crowded]).toEqual([2048, 2, false]);
});

test("a successor inherits exactly the shards of the node that it replaces", () => {
  const nodes = cluster([1, 1, 1, 1, 1]);
  const before = plan("2+1", nodes.slice(0, 4));
  const replacements = new Map([[10, 50]]);
  const after = plan("2+1", nodes.slice(1), { current: before.nodes, replacements, rebalance: false });
  expect(after.nodes).toEqual(before.nodes.map((id) => (id === 10 ? 50 : id)));
});

test("a node that is down gets no new shards while others can take them", () => {
  const nodes = cluster([1, 1, 1, 1, 1]);
  const before = plan("2+1", nodes);
  const after = plan("2+1", nodes.slice(1), { current: before.nodes, noMore: new Set([20]) });
  expect(tally(after.nodes).get(20)).toBeLessThanOrEqual(tally(before.nodes).get(20));
});

test("shards spread over zones, unless that would put too many on one machine", () => {
  const zones = ["a", "a", "b", "b", "c", "c", "c", "c"];
  const zoneOf = (id) => zones[machineOf(id) - 1];
  expect(most(plan("4+2", cluster([1, 1, 1, 1, 1, 1, 1, 1], { zones })), zoneOf)).toBe(2);
  expect(most(plan("4+2", cluster([4, 1, 1, 1, 1, 1], { zones: ["a"] })), machineOf)).toBe(1);
});

test("a table counts as crowded only if losing a machine would lose a coded chunk that N copies would have kept", () => {
  expect(plan("4+2", cluster([3, 3]), { replicas: 2 }).crowded).toBe(true);
  expect(plan("4+2", cluster([3, 3]), { replicas: 1 }).crowded).toBe(false);
  expect(plan("4+2", cluster([6]), { replicas: 1 }).crowded).toBe(false);
});

test("after any cluster change the table is complete, and crowded only if that is unavoidable", () => {
  let seed = 1;
  const below = (limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  for (const scheme of ["2x", "2+1", "4+2", "8+3"]) {
    let current;
    for (let round = 0; round < 40; round += 1) {
      const disks = Array.from({ length: 2 + below(7) }, () => 1 + below(4));
      const weights = { 10: 1 + below(9), 20: 1 + below(9) };
      const nodes = cluster(disks, { zones: disks.map(() => `z${below(3)}`), weights });
      const table = plan(scheme, nodes, { current, partitions: 32 });
      const { parity } = table.scheme;
      expect(table.nodes.filter((id) => !nodes.some((node) => node.id === id))).toEqual([]);
      expect(table.crowded).toBe(disks.length * parity < widthOf(table.scheme));
      expect(most(table, machineOf) > parity).toBe(table.crowded);
      current = table.nodes;
    }
  }
});
