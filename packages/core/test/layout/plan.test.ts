import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import {
  destinations,
  firstLayout,
  holdings,
  idealShares,
  machineOf,
  type NodeId,
  nodeId,
  partitionCount,
  type PlacementNode,
  planLayout,
  type Targets,
  unevenness,
} from "../../src/index.js";
import { zoneSpread } from "../../src/layout/shares.js";

function nodes(count: number, parts: (id: number) => Partial<PlacementNode> = () => ({})): PlacementNode[] {
  return Array.from({ length: count }, (_, index) => ({
    id: nodeId(index + 1),
    zone: "a",
    weight: 1,
    ...parts(index + 1),
  }));
}

function first(among: readonly PlacementNode[], replicas = 3): Targets {
  return destinations(firstLayout(among, replicas));
}

/** Counts the replicas that are on a different node afterwards. */
function moves(before: Targets, after: Targets): number {
  return after.reduce((sum, list, index) => sum + list.filter((id) => !before[index]?.includes(id)).length, 0);
}

function heldBy(targets: Targets): Map<NodeId, number> {
  return new Map([...holdings(targets)].map(([id, { held }]) => [id, held]));
}

function sharesOf(among: readonly PlacementNode[], replicas: number): ReadonlyMap<NodeId, number> {
  return idealShares(among, { replicas, partitions: partitionCount });
}

/** Expects each node to be within one partition of its share, both of replicas and of first replicas. */
function expectEven(targets: Targets, among: readonly PlacementNode[], replicas: number): void {
  const counts = holdings(targets);
  for (const [id, share] of sharesOf(among, replicas)) {
    const { held, first: preferred } = counts.get(id) ?? { held: 0, first: 0 };
    expect(Math.abs(held - share)).toBeLessThan(1.001);
    expect(Math.abs(preferred - held / replicas)).toBeLessThan(1.001);
  }
}

/** Expects each partition to be on N different machines, in as many zones as possible. */
function expectSpread(targets: Targets, among: readonly PlacementNode[], replicas: number): void {
  const zoneOf = new Map(among.map(({ id, zone }) => [id, zone]));
  const machines = new Map(among.map((node) => [node.id, machineOf(node)]));
  const spread = [...zoneSpread(among, replicas)];
  const wrong = targets.filter((list) => {
    const isCrowded = spread.some(([zone, { min, max }]) => {
      const count = list.filter((id) => zoneOf.get(id) === zone).length;
      return count < min || count > max;
    });
    return isCrowded || new Set(list.map((id) => machines.get(id))).size !== replicas;
  });
  expect(wrong).toEqual([]);
}

const anyNodes = fc
  .array(fc.record({ zone: fc.constantFrom("a", "b", "c", "d"), weight: fc.integer({ min: 1, max: 9 }) }), {
    minLength: 5,
    maxLength: 16,
  })
  .map((list) => list.map((node, index) => ({ ...node, id: nodeId(index + 1) })));

describe("shares", () => {
  test("are proportional to weight", () => {
    const shares = sharesOf(
      nodes(4, (id) => ({ weight: id })),
      1,
    );
    expect([...shares.values()].map(Math.round)).toEqual([102, 205, 307, 410]);
  });

  test("are capped at one replica of each partition, and the excess goes to the other nodes", () => {
    const shares = sharesOf(
      nodes(4, (id) => ({ weight: id === 1 ? 100 : 1 })),
      2,
    );
    expect([...shares.values()].map(Math.round)).toEqual([1024, 341, 341, 341]);
  });

  test("with three zones and three replicas, each zone holds every partition, however small it is", () => {
    const zones = ["a", "a", "a", "b", "b", "c"];
    const shares = sharesOf(
      nodes(6, (id) => ({ zone: zones[id - 1] ?? "" })),
      3,
    );
    expect([...shares.values()].map(Math.round)).toEqual([341, 341, 341, 512, 512, 1024]);
  });

  test("with two zones and three replicas, the larger zone holds two replicas of most partitions", () => {
    const among = nodes(6, (id) => ({ zone: id <= 4 ? "a" : "b" }));
    expect([...zoneSpread(among, 3)]).toEqual([
      ["a", { min: 1, max: 2 }],
      ["b", { min: 1, max: 2 }],
    ]);
    expect([...sharesOf(among, 3).values()].map(Math.round)).toEqual([512, 512, 512, 512, 512, 512]);
  });

  test("add up to the total number of replicas", async () => {
    await fc.assert(
      fc.property(anyNodes, fc.integer({ min: 1, max: 5 }), (among, replicas) => {
        const sum = [...sharesOf(among, replicas).values()].reduce((total, share) => total + share, 0);
        expect(sum).toBeCloseTo(replicas * partitionCount, 3);
      }),
    );
  });
});

describe("plan", () => {
  test.each([3, 4, 7, 10, 25, 50])("%i equal nodes: the first layout is even", (count) => {
    const among = nodes(count);
    const targets = first(among);
    expectEven(targets, among, 3);
    expect(unevenness(heldBy(targets), sharesOf(among, 3))).toBeLessThan(0.05);
  });

  test.each([5, 12, 30, 50])("the first layout follows weight for %i nodes of unequal capacity", (count) => {
    const among = nodes(count, (id) => ({ weight: 1 + (id % 4) }));
    const targets = first(among);
    expectEven(targets, among, 3);
    expect(unevenness(heldBy(targets), sharesOf(among, 3))).toBeLessThan(0.05);
  });

  test.each([3, 4, 9, 24, 49])("a node that joins %i equal ones gets its share, and nothing else moves", (count) => {
    const before = first(nodes(count));
    const among = nodes(count + 1);
    const after = planLayout({ current: before, nodes: among, replicas: 3 });
    expectEven(after, among, 3);
    expect(moves(before, after)).toBeLessThanOrEqual(Math.ceil((3 * partitionCount) / (count + 1)));
    const firsts = after.filter((list, index) => list[0] !== before[index]?.[0]).length;
    expect(firsts).toBeLessThanOrEqual(Math.ceil((1.5 * partitionCount) / (count + 1)) + 4);
  });

  test.each([4, 5, 10, 25, 50])("when one of %i nodes leaves, only its replicas move", (count) => {
    const before = first(nodes(count));
    const among = nodes(count).filter(({ id }) => id !== 2);
    const after = planLayout({ current: before, nodes: among, replicas: 3 });
    expectEven(after, among, 3);
    expect(moves(before, after)).toBe(before.filter((list) => list.includes(nodeId(2))).length);
  });

  test("any change of nodes gives a balanced, well-spread layout that needs no further moves", async () => {
    await fc.assert(
      fc.property(anyNodes, anyNodes, fc.integer({ min: 1, max: 5 }), (some, others, replicas) => {
        const before = first(some, replicas);
        const after = planLayout({ current: before, nodes: others, replicas });
        expectSpread(after, others, replicas);
        expectEven(after, others, replicas);
        expect(planLayout({ current: after, nodes: others, replicas })).toEqual(after);
      }),
      { numRuns: 6 },
    );
  });

  test("half of all replicas move when ten nodes become twenty", () => {
    const before = first(nodes(10));
    const after = planLayout({ current: before, nodes: nodes(20), replicas: 3 });
    expectEven(after, nodes(20), 3);
    expect(moves(before, after)).toBeLessThanOrEqual((3 * partitionCount) / 2 + 20);
  });

  test("a node shares partitions with all others, so that all help to rebuild it", () => {
    const before = first(nodes(12));
    const lost = before.filter((list) => list.includes(nodeId(5)));
    const helpers = holdings(lost);
    for (const { id } of nodes(12)) expect(helpers.get(id)?.held ?? 0).toBeGreaterThan(10);
  });

  test("a replacement takes over exactly the replicas of the old node", () => {
    const before = first(nodes(5));
    const among = nodes(6).filter(({ id }) => id !== 2);
    const replacements = new Map([[nodeId(2), nodeId(6)]]);
    const after = planLayout({ current: before, nodes: among, replicas: 3, replacements, rebalance: false });
    expect(after).toEqual(before.map((list) => list.map((id) => (id === 2 ? 6 : id))));
  });

  test("without rebalancing, only the replicas of departing nodes move", () => {
    const before = first(nodes(4));
    const among = nodes(9).filter(({ id }) => id !== 2);
    const after = planLayout({ current: before, nodes: among, replicas: 3, rebalance: false });
    expect(moves(before, after)).toBe(before.filter((list) => list.includes(nodeId(2))).length);
  });

  test("a node that should get no new partitions gets none, but is not emptied", () => {
    const before = first(nodes(5));
    const noMore = new Set([nodeId(3)]);
    const after = planLayout({ current: before, nodes: nodes(6).slice(1), replicas: 3, noMore });
    for (const [index, list] of after.entries()) {
      if (list.includes(nodeId(3))) expect(before[index]).toContain(nodeId(3));
    }
    expect(heldBy(after).get(nodeId(3))).toBeGreaterThan(500);
  });

  test("a node that should get no new partitions still gets some if too few other nodes are left", () => {
    const before = first(nodes(4));
    const noMore = new Set([nodeId(3)]);
    const after = planLayout({ current: before, nodes: nodes(3), replicas: 3, noMore });
    expect(after.every((list) => [...list].sort().join() === "1,2,3")).toBe(true);
  });

  test("every partition gets a replica in a newly added third zone", () => {
    const zoneOf = (id: number): string => (id <= 3 ? "a" : id <= 6 ? "b" : "c");
    const before = first(nodes(6, (id) => ({ zone: zoneOf(id) })));
    const among = nodes(9, (id) => ({ zone: zoneOf(id) }));
    const after = planLayout({ current: before, nodes: among, replicas: 3 });
    expectSpread(after, among, 3);
    expectEven(after, among, 3);
    expect(moves(before, after)).toBeLessThanOrEqual(partitionCount + 50);
  });

  test("does not depend on the order in which nodes are given", () => {
    const before = first(nodes(5));
    const among = nodes(7, (id) => ({ zone: `z${id % 3}`, weight: id }));
    const one = planLayout({ current: before, nodes: among, replicas: 3 });
    expect(planLayout({ current: before, nodes: [...among].reverse(), replicas: 3 })).toEqual(one);
  });

  test("cannot be made with fewer nodes than replicas", () => {
    expect(() => planLayout({ current: [], nodes: nodes(2), replicas: 3 })).toThrow("as many machines as replicas");
  });
});

describe("machines with several nodes", () => {
  /** One node for each letter, which names its machine. */
  const on = (machines: string) => nodes(machines.length, (id) => ({ machine: machines.charAt(id - 1) }));

  test("no machine holds two replicas, in the first layout or after a machine joins or leaves", async () => {
    const anyMachine = fc.record({
      zone: fc.constantFrom("a", "b", "c"),
      weight: fc.integer({ min: 1, max: 9 }),
      processes: fc.integer({ min: 1, max: 4 }),
    });
    const property = fc.property(fc.array(anyMachine, { minLength: 4, maxLength: 6 }), (machines) => {
      const all = machines
        .flatMap(({ processes, ...rest }, index) => nodes(processes, () => ({ ...rest, machine: `m${index}` })))
        .map((node, index) => ({ ...node, id: nodeId(index + 1) }));
      const without = (name: string) => all.filter(({ machine }) => machine !== name);
      let current: Targets | undefined;
      for (const among of [without("m0"), all, without("m1")]) {
        current = current ? planLayout({ current, nodes: among, replicas: 3 }) : first(among);
        expectSpread(current, among, 3);
        expectEven(current, among, 3);
      }
    });
    await fc.assert(property, { numRuns: 4, seed: 1 });
  });

  test("a new process takes partitions only from its own machine when there are N machines", () => {
    const after = planLayout({ current: first(on("abc")), nodes: on("abca"), replicas: 3 });
    expect(Object.fromEntries(heldBy(after))).toEqual({ 1: 512, 2: 1024, 3: 1024, 4: 512 });
  });

  test("a node that is down still gets replicas if they would otherwise share a machine", () => {
    const left = on("aabbcc").slice(0, 5);
    const noMore = new Set([nodeId(5)]);
    expectSpread(planLayout({ current: first(on("aabbcc")), nodes: left, replicas: 3, noMore }), left, 3);
  });

  test("replicas are separated once their nodes turn out to share a machine", () => {
    expectSpread(planLayout({ current: first(nodes(6)), nodes: on("aabbcc"), replicas: 3 }), on("aabbcc"), 3);
  });

  test("a three-node machine that replaces a two-node machine is filled evenly, and nothing else moves", () => {
    const current = first(on("aabbccdd"));
    const among = on("aabbccddeee").slice(2);
    const replacements = new Map([1, 2].map((id) => [nodeId(id), nodeId(id + 8)]));
    const after = planLayout({ current, nodes: among, replicas: 3, replacements, rebalance: false });
    expectSpread(after, among, 3);
    expect([9, 10, 11].map((id) => heldBy(after).get(nodeId(id)))).toEqual([256, 256, 256]);
    expect(moves(current, after)).toBe(768);
  });
});
