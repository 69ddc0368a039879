import { describe, expect, test } from "@jest/globals";
import { computeAtOnce, firstLayout, type NodeId, nodeId } from "@quorumfs/core";
import { Load } from "@quorumfs/proto";
import type { Member } from "../../src/cluster/member.js";
import { estimateMs, Eta } from "../../src/layout/eta.js";
import { LayoutChanges } from "../../src/layout/layout-changes.js";
import type { Plan, PlanRequest, PlanView } from "../../src/layout/plan.js";
import { bytesPerPartition, makePlan, sharesOf } from "../../src/layout/planning.js";
import { reasonOf } from "../../src/layout/reason.js";
import type { Health } from "../../src/membership/membership.js";

const mebibyte = 2 ** 20;

function member(id: number, given: Partial<Member> = {}): Member {
  const known = {
    storeId: new Uint8Array(16),
    runId: new Uint8Array(16),
    commits: 0,
    displacedBy: 0,
    metricsAddress: "",
    clusterVersion: 1,
    certificateId: "",
  };
  const said = { address: `host-${id}:7001`, zone: "default", capacityBytes: 1000, incarnation: 1, version: "" };
  return { id: nodeId(id), ...known, ...said, role: "active", ...given };
}

interface Given {
  readonly members?: readonly Member[];
  /** The nodes in the current layout. */
  readonly holders?: readonly number[];
  readonly down?: readonly number[];
  readonly loads?: Readonly<Record<number, Partial<Load>>>;
  readonly bucket?: { readonly name: string; readonly read: number; readonly write: number };
}

function view({ members = [1, 2, 3, 4].map((id) => member(id)), holders = [1, 2, 3], ...given }: Given = {}): PlanView {
  const { down = [], loads = {}, bucket = { name: "files", read: 2, write: 2 } } = given;
  const nodes = members.filter(({ id }) => holders.includes(id)).map(({ id, zone }) => ({ id, zone, weight: 1 }));
  return {
    layout: firstLayout(nodes, 3),
    members,
    quorumsAt: (replicas) => [{ ...bucket, replicas }],
    healthOf: (id): Health => (down.includes(id) ? "down" : "up"),
    loadOf: (id: NodeId) => Load.fromPartial({ diskFreeBytes: 2 ** 40, ...loads[id] }),
  };
}

function plan(given: Given = {}, overrides: Partial<PlanRequest> = {}): Plan {
  const complete = {
    changes: [],
    without: [],
    replacements: new Map(),
    from: undefined,
    rebalance: true,
    holdersOnly: false,
  };
  return computeAtOnce(makePlan(view(given), { ...complete, ...overrides }));
}

function after({ transfers }: Plan): string {
  return transfers.map(({ node, partitionsAfter }) => `${node}:${partitionsAfter}`).join(" ");
}

const spare = [1, 2, 3, 4, 5].map((id) => member(id));

test("the leader goes on sending heartbeats while it plans", async () => {
  const members = Array.from({ length: 18 }, (_, index) => member(index + 1));
  const given = { members, holders: members.slice(0, 12).map(({ id }) => id) };
  let [nowMs, turns] = [0, 0];
  const endOfTurn = (action) => {
    turns += 1;
    action();
  };
  const state = { ...view(given), buckets: [], shardTables: undefined };
  const changes = new LayoutChanges({ state, clock: { nowMs: () => (nowMs += 1), endOfTurn } });
  const { targets, moves } = await changes.plan([]);
  expect(targets).toEqual(plan(given).targets);
  expect(turns).toBeGreaterThan(moves.length / 20);
});

describe("the shares of the nodes", () => {
  test("are proportional to capacity", () => {
    const members = [1, 2, 3, 4].map((id) => member(id, { capacityBytes: id === 4 ? 3000 : 1500 }));
    expect(after(plan({ members }))).toBe("1:682 2:683 3:683 4:1024");
  });

  test("a node that is down or full keeps its partitions and gets no new ones", () => {
    const members = [1, 2, 3, 4, 5].map((id) => member(id));
    expect(after(plan({ members, down: [3] }))).toMatch(/ 3:6\d\d /);
    expect(after(plan({ members, down: [5] }))).toBe("1:768 2:768 3:768 4:768");
    expect(after(plan({ members, loads: { 4: { full: true } } }))).not.toContain("4:");
  });

  test("with holdersOnly, a plan uses only nodes that already hold partitions, as long as there are enough", () => {
    const overrides = { holdersOnly: true, without: [nodeId(1)], rebalance: false };
    expect(after(plan({ members: spare, holders: [1, 2, 3, 4] }, overrides))).toBe("1:0 2:1024 3:1024 4:1024");
    expect(after(plan({ holders: [1, 2, 3] }, overrides))).toBe("1:0 2:1024 3:1024 4:1024");
  });

  test("sharesOf() reports the current and the ideal share of each node", () => {
    const shares = sharesOf(view());
    expect(shares.map(({ node, partitions }) => [node, partitions])).toEqual([
      [1, 1024],
      [2, 1024],
      [3, 1024],
      [4, 0],
    ]);
    expect(shares[0]?.idealPartitions).toBeCloseTo(1024);
  });
});

describe("bytes and time", () => {
  const loads = {
    1: { chunkBytes: 1024 * mebibyte },
    2: { chunkBytes: 1024 * mebibyte },
    3: { chunkBytes: 1024 * mebibyte },
  };

  test("bytes are estimated from what the nodes hold", () => {
    expect(bytesPerPartition(view({ loads }))).toBe(mebibyte);
    const { transfers, bytesTotal } = plan({ loads });
    expect(transfers[3]).toMatchObject({ bytesIn: 768 * mebibyte, bytesOut: 0 });
    expect(bytesTotal).toBe(768 * mebibyte);
  });

  test("time is estimated from the last large change, or else from a default rate", () => {
    const made = plan({ loads });
    expect(estimateMs(made, [])).toBeCloseTo(3 * 3000 + (768 / 25) * 1000, -2);
    const told = {
      id: 1,
      state: "done" as const,
      reason: "",
      automatic: false,
      without: [],
      startedAtMs: 1000,
      endedAtMs: 2000,
      firstLayout: 1,
      lastLayout: 2,
      movesTotal: 1,
      movesDone: 1,
      bytesTotal: 384 * mebibyte,
    };
    expect(estimateMs(made, [told])).toBe(3 * 3000 + 2000);
    expect(estimateMs({ moves: [], transfers: [] }, [told])).toBe(0);
  });

  test("the remaining time is estimated from the progress so far", () => {
    const eta = new Eta();
    expect(eta.remainingMs({ change: 1, nowMs: 0, remaining: 100 })).toBeUndefined();
    expect(eta.remainingMs({ change: 1, nowMs: 1000, remaining: 80 })).toBe(4000);
    expect(eta.remainingMs({ change: 2, nowMs: 1100, remaining: 80 })).toBeUndefined();
  });
});

describe("warnings", () => {
  const leaving = (node: number) => ({
    changes: [{ node: nodeId(node), role: "leaving" as const, replacedBy: undefined }],
  });

  test.each<[string, Given, Partial<PlanRequest>, string]>([
    ["no spare DataNode would be left", {}, leaving(1), "if one fails, it cannot be replaced"],
    [
      "there are too few zones",
      { members: [1, 2, 3, 4].map((id) => member(id, { zone: id < 3 ? "a" : "b" })) },
      {},
      "losing zone a would take the quorum of",
    ],
    ["a node is down", { down: [2] }, {}, "DataNode 2 on host-2 is down: it keeps its files"],
    ["a bucket needs all replicas", { bucket: { name: "strict", read: 1, write: 3 } }, {}, "can only be written while"],
    ["space is short", { loads: { 1: { chunkBytes: 2 ** 41 }, 4: { diskFreeBytes: 2 ** 30 } } }, {}, "1.0 GiB free"],
    [
      "a node is lost",
      { down: [2] },
      { changes: [{ node: nodeId(2), role: "lost", replacedBy: undefined }] },
      "can never join again",
    ],
  ])("a plan warns if %s", (_what, given, overrides, warning) => {
    expect(plan(given, overrides).warnings).toContainEqual(expect.stringContaining(warning));
  });

  test("a safe plan has no warnings", () => {
    expect(plan().warnings).toEqual([]);
  });
});

test("a node that is already taking over from a lost one can be named as its replacement", () => {
  const known = view({ down: [1] });
  const partitions = known.layout.partitions.map((partition) => ({
    ...partition,
    joining: partition.nodes.map((id) => (id === 1 ? nodeId(4) : id)),
  }));
  const changes = [{ node: nodeId(1), role: "lost" as const, replacedBy: nodeId(4) }];
  const made = computeAtOnce(
    makePlan(
      { ...known, layout: { ...known.layout, partitions } },
      { changes, without: [], replacements: new Map(), from: undefined, rebalance: false, holdersOnly: false },
    ),
  );
  expect(made.moves).toEqual([]);
});

describe("the stated reason for a layout change", () => {
  test("names the nodes that get their share, and the requested role changes", () => {
    const changes = [
      { node: nodeId(1), role: "draining" as const, replacedBy: undefined },
      { node: nodeId(2), role: "leaving" as const, replacedBy: nodeId(5) },
    ];
    const members = spare.map((one) => ({ ...one, host: `n${6 - one.id}` }));
    expect(reasonOf(plan({ members: spare }, { changes }), changes, members)).toBe(
      "DataNode 4 on n2 gets its share, DataNode 1 on n5 hands over its files, " +
        "DataNode 5 on n1 replaces DataNode 2 on n4, which leaves",
    );
    expect(reasonOf(plan({ members: spare.slice(0, 3) }), [], members)).toBe("the load is rebalanced");
  });
});
