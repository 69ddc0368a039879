/** On a single machine, disks stand in for machines. */
import { expect, test } from "@jest/globals";
import { computeAtOnce, destinations, firstLayout, type Layout, nodeId, type Targets } from "@quorumfs/core";
import { placementNodes } from "../../src/cluster/machines.js";
import type { Member } from "../../src/cluster/member.js";
import { makePlan } from "../../src/layout/planning.js";

/** One disk for each letter, which names its machine. */
function on(machines: string, given: Partial<Member> = {}): Member[] {
  const common = { zone: "default", capacityBytes: 1000, role: "active", displacedBy: 0 };
  return Array.from(machines, (machine, index) => ({
    ...common,
    ...{ id: nodeId(index + 1), address: `${machine}:${7001 + index}`, machine, disk: `/mnt/${index}` },
    ...given,
  })) as Member[];
}

function layoutOn(members: readonly Member[], replicas = 3): Layout {
  return firstLayout(placementNodes(members, { members, current: [], replicas }), replicas, 64);
}

function plan(layout: Layout, members: readonly Member[], without: readonly number[] = []): Targets {
  const view = { layout, members, quorumsAt: () => [], healthOf: () => "up" as const, loadOf: () => undefined };
  const request = { changes: [], replacements: new Map(), from: undefined, rebalance: true, holdersOnly: false };
  return computeAtOnce(makePlan(view, { ...request, replicas: 3, without: without.map((id) => nodeId(id)) })).targets;
}

/** The numbers of different disks and machines that partitions are on. */
function spreads(targets: Targets, machines: string): string[] {
  const spreadOf = (ids: readonly number[]) =>
    `${new Set(ids).size}/${new Set(ids.map((id) => machines[id - 1])).size}`;
  return [...new Set(targets.map(spreadOf))];
}

test("a single machine has its copies on different disks, also after it had one copy, and without a dead disk", () => {
  expect(spreads(destinations(layoutOn(on("aaaa"))), "aaaa")).toEqual(["3/1"]);
  expect(spreads(plan(layoutOn(on("aaaa"), 1), on("aaaa")), "aaaa")).toEqual(["3/1"]);
  expect(new Set(plan(layoutOn(on("aaaa")), on("aaaa"), [1]).flat())).toEqual(new Set([2, 3, 4]));
});

test("as it grows, the copies move to as many machines as there are", () => {
  expect(spreads(plan(layoutOn(on("aaaa")), on("aaaab")), "aaaab")).toEqual(["3/2"]);
  expect(spreads(plan(layoutOn(on("aaaa")), on("aaaabbc")), "aaaabbc")).toEqual(["3/3"]);
});

test("several machines never fall back to their disks", () => {
  expect(() => plan(layoutOn(on("aabbcc")), on("aabbcc"), [5, 6])).toThrow("needs 3 machines");
  expect(() => plan(layoutOn(on("aabb"), 2), on("aabb"))).toThrow("needs 3 machines");
});

test("processes that share a disk do not stand in for machines", () => {
  const processes = on("aaaa", { disk: undefined });
  expect(() => plan(layoutOn(processes, 1), processes)).toThrow("needs 3 machines");
});
