import { expect, test } from "@jest/globals";
import {
  computeAtOnce,
  completeQuorum,
  destinations,
  firstLayout,
  hostOf,
  type Layout,
  nodeId,
  planShardTable,
  survivalOf,
  type Targets,
} from "@quorumfs/core";
import { JoinRequest } from "@quorumfs/proto";
import { decodeMember, encodeMember, type Member, memberOf } from "../../src/cluster/member.js";
import { placementNode } from "../../src/cluster/machines.js";
import type { PlanRequest } from "../../src/layout/plan.js";
import { makePlan } from "../../src/layout/planning.js";
import { placedBucket } from "../../src/layout/protection.js";
import { replacementDue, type ReplacementView } from "../../src/layout/replacement.js";

const partitions = 64;

function joined(id: number, request: Partial<JoinRequest>): Member {
  const join = JoinRequest.fromPartial({ nodeId: id, zone: "default", capacityBytes: 1000, ...request });
  return decodeMember(encodeMember(memberOf(join, { role: "active", certificateId: "" })));
}

/** One DataNode for each letter, which is the host of its address. */
function on(hosts: string): Member[] {
  return Array.from(hosts, (host, index) => joined(index + 1, { address: `${host}:${7001 + index}` }));
}

const layoutOf = (members: readonly Member[]) => firstLayout(members.map(placementNode), 3, partitions);

/** The layout of an earlier release, which did not know about hosts. */
const oldLayoutOf = (members: readonly Member[]) =>
  firstLayout(
    members.map(({ id, zone }) => ({ id, zone, weight: 1 })),
    3,
    partitions,
  );

/** The most replicas of one partition that share a host. */
function mostOnOneHost(targets: Targets, hosts: string): number {
  const counts = targets.flatMap((ids) =>
    ids.map((id) => ids.filter((other) => hosts[other - 1] === hosts[id - 1]).length),
  );
  return Math.max(...counts);
}

function clusterOf(members: readonly Member[], layout: Layout, down: readonly number[] = [], tables = []) {
  const view = { layout, members, healthOf: (id: number) => (down.includes(id) ? ("down" as const) : ("up" as const)) };
  const dead = down.map((id) => nodeId(id));
  const plan = (wish: Partial<PlanRequest> = {}) =>
    computeAtOnce(
      makePlan(
        { ...view, tables, quorumsAt: () => [], loadOf: () => undefined },
        {
          changes: [],
          without: [],
          replacements: new Map(),
          from: undefined,
          rebalance: true,
          holdersOnly: false,
          ...wish,
        },
      ),
    );
  return {
    plan,
    automaticPlan: () => plan({ without: dead, rebalance: false, holdersOnly: true }),
    due: (running: Partial<ReplacementView> = {}) =>
      replacementDue({
        ...view,
        dead,
        targets: undefined,
        change: undefined,
        isReplacementSuspended: () => false,
        deadAfter: "1 s",
        ...running,
      }),
  };
}

test.each([
  [{ address: "10.0.0.11:7002" }, "10.0.0.11"],
  [{ address: "[FD00::1]:7002" }, "[fd00::1]"],
  [{ address: "127.0.0.2:7002" }, "localhost"],
  [{ address: "[::1]:7002" }, "localhost"],
  [{ address: "10.0.0.11:7002", machine: "n1" }, "n1"],
  [{ address: "10.0.0.11:7002", machine: "n1-0a1b2c", machineGenerated: true }, "10.0.0.11"],
])("a node that joins with %j is on host %s", (request, host) => {
  expect(hostOf(joined(1, request))).toBe(host);
});

test.each([
  ["aaaabc", 1],
  ["aabbccdd", 1],
  ["aaaabb", 2],
  ["aaaa", 3],
])("with the hosts %s, the first layout uses every node and puts at most %i replicas on one host", (hosts, most) => {
  const targets = destinations(layoutOf(on(hosts)));
  expect(mostOnOneHost(targets, hosts)).toBe(most);
  expect(new Set(targets.flat()).size).toBe(hosts.length);
});

test("zones on a single host still get one replica each", () => {
  const members = on("aaaaaa").map((member, index) => ({ ...member, zone: "xxyyzz".charAt(index) }));
  expect(mostOnOneHost(destinations(layoutOf(members)), "xxyyzz")).toBe(1);
});

test.each([
  ["aaaa", "3 replicas on 1 machine (a)"],
  ["aabb", "3 replicas on 2 machines (a, b)"],
  ["aabc", "every file will be on all 3 machines"],
])("a plan for the hosts %s moves nothing and warns: %s", (hosts, warning) => {
  const plan = clusterOf(on(hosts), layoutOf(on(hosts))).plan();
  expect(plan.moves).toEqual([]);
  expect(plan.warnings).toEqual([expect.stringContaining(warning)]);
});

test.each([
  ["aaaabc", 1],
  ["aaaabb", 2],
])("if an old layout ignored the hosts %s, a plan separates replicas and says so", (hosts, most) => {
  const members = on(hosts).map(({ host: _host, ...stored }) => stored);
  const plan = clusterOf(members, oldLayoutOf(members)).plan();
  expect(mostOnOneHost(plan.targets, hosts)).toBe(most);
  expect(plan.warnings).toContainEqual(expect.stringContaining("this plan separates them"));
});

test("if an old layout ignored hosts, only the replicas of a dead node move automatically", () => {
  const members = on("aaaabc");
  const layout = oldLayoutOf(members);
  expect(clusterOf(members, layout).due()).toEqual({ kind: "none" });
  const { moves, warnings } = clusterOf(members, layout, [1]).automaticPlan();
  expect(new Set(moves.flatMap(({ from, to }) => from.filter((id) => !to.includes(id))))).toEqual(new Set([1]));
  expect(warnings).toContainEqual(expect.stringContaining("will have two replicas on one machine"));
});

test.each([
  { what: "a dead disk is rebuilt on its own host", hosts: "aabbcc", down: [6], most: 1 },
  { what: "a dead host is rebuilt on the three others", hosts: "aabbccdd", down: [7, 8], most: 1 },
  { what: "a dead node is rebuilt in a cluster on one host", hosts: "aaaa", down: [4], most: 3 },
])("$what", ({ hosts, down, most }) => {
  const cluster = clusterOf(on(hosts), layoutOf(on(hosts)), down);
  expect(cluster.due().kind).toBe("replan");
  expect(mostOnOneHost(cluster.automaticPlan().targets, hosts)).toBe(most);
});

test("a dead host is rebuilt on an idle host, not on one that has other replicas", () => {
  const cluster = clusterOf(on("aabbcd"), layoutOf(on("aabbc")), [5]);
  expect(mostOnOneHost(cluster.automaticPlan().targets, "aabbcd")).toBe(1);
});

test("one of three hosts is not rebuilt on the other two automatically, but can be removed with a warning", () => {
  const cluster = clusterOf(on("aabbc"), layoutOf(on("aabbc")), [5]);
  expect(cluster.due()).toEqual({
    kind: "too-few",
    reason: "DataNode 5 on c cannot be replaced: each file needs 3 machines, and only 2 are up",
  });
  const plan = cluster.plan({ changes: [{ node: nodeId(5), role: "lost", replacedBy: undefined }] });
  expect(plan.warnings).toContainEqual(expect.stringContaining("3 replicas on 2 machines"));
});

test("a swapped disk is declared lost only once it holds nothing, and its replacement then gets a share", () => {
  const [first, ...others] = on("aabc");
  const old = { ...first, machine: "a", disk: "/mnt/a", displacedBy: 5 };
  const fresh = joined(5, { address: "a:7001", machine: "a", disk: "/mnt/a" });
  const members = [old, ...others, fresh];
  expect(clusterOf(members, layoutOf([old, ...others]), [1]).due().kind).toBe("replan");

  // The sibling may lack room, so a rebuild that is running must use the new disk.
  const rebuilding = clusterOf(members, layoutOf([old, ...others]), [1]);
  const change = { state: "moving", automatic: true, without: [old.id] } as ReplacementView["change"];
  const onto = (nodes: Member[]) => ({ change, targets: destinations(layoutOf(nodes)) });
  expect(rebuilding.due(onto(others))).toMatchObject({ kind: "swapped", without: [1], lost: [] });
  expect(rebuilding.due(onto([...others, fresh])).kind).toBe("none");

  const replacements = new Map([[old.id, fresh.id]]);
  const rebuilt = clusterOf(members, layoutOf(others), [1]);
  expect(rebuilt.due()).toMatchObject({ kind: "swapped", replacements, lost: [1] });
  expect(rebuilt.plan({ replacements, holdersOnly: true }).moves).toHaveLength(partitions / 2);
  expect(clusterOf(members, layoutOf(others), [1, 5]).due().kind).toBe("none");
  expect(clusterOf([{ ...old, disk: undefined }, ...others, fresh], layoutOf(others), [1]).due().kind).toBe("none");
});

test.each([
  [3, { data: 4, parity: 2 }],
  [5, { data: 8, parity: 4 }],
])("once zones are named, a plan spreads %i copies and the shards of %j over them", (replicas, scheme) => {
  const unnamed = on("abcdefghijkl").map(placementNode);
  const layout = firstLayout(unnamed, replicas, partitions);
  const members = on("abcdefghijkl").map((member, index) => ({ ...member, zone: "xyz".charAt(index / 4) }));
  const table = planShardTable({ nodes: unnamed, replicas, scheme, partitions });
  const { targets, tables, warnings } = clusterOf(members, layout, [], [table]).plan();
  const after = placedBucket({ members, targets }, completeQuorum({ replicas }), tables);
  expect(survivalOf(after).files.zones).toBe(1);
  expect(warnings).toEqual([expect.stringContaining("after this change, it cannot")]);
});
