import { describe, expect, test } from "@jest/globals";
import { type Layout, type NodeId, nodeId, type PartitionAssignment, type Targets } from "@quorumfs/core";
import * as fc from "fast-check";
import type { Role } from "../../src/cluster/member.js";
import { batchPartitionsMax, nextStep, sameSet, type Step, type StepView } from "../../src/layout/next-step.js";
import type { Health } from "../../src/membership/membership.js";

const ids = (...numbers: number[]): readonly NodeId[] => numbers.map(nodeId);

function layoutOf(partitions: readonly Partial<PartitionAssignment>[], number = 1): Layout {
  const complete = partitions.map((given) => ({ nodes: ids(1, 2, 3), joining: [], layout: 1, ...given }));
  return { number, replicas: 3, partitions: complete };
}

function step(layout: Layout, targets: Targets, given: Partial<StepView> = {}): Step {
  return nextStep({
    layout,
    targets,
    stopping: false,
    healthOf: () => "up",
    roleOf: () => "active",
    nameOf: (id) => `DataNode ${id}`,
    hasSynced: () => false,
    hasLearned: () => false,
    freeBytes: () => undefined,
    partitionBytes: 0,
    quorums: [{ replicas: 3, read: 2, write: 2 }],
    sincePublishedMs: Infinity,
    ...given,
  });
}

const many = (count: number): { layout: Layout; targets: Targets } => ({
  layout: layoutOf(Array.from({ length: count }, () => ({}))),
  targets: Array.from({ length: count }, () => ids(1, 2, 4)),
});

describe("beginning moves", () => {
  test("adds the target set under a new layout number, one batch at a time", () => {
    const { layout, targets } = many(400);
    const { layout: next, begun, remaining, moving } = step(layout, targets);
    expect([begun, remaining, moving]).toEqual([batchPartitionsMax, 400, batchPartitionsMax]);
    expect(next?.partitions[0]).toEqual({ nodes: ids(1, 2, 3), joining: ids(1, 2, 4), layout: 2 });
    expect(next?.partitions[399]).toBe(layout.partitions[399]);
  });

  test("limits a batch by free space, but makes it no smaller for a large store, since each costs a scan", () => {
    const { layout, targets } = many(40);
    expect(step(layout, targets, { partitionBytes: 2 ** 33, freeBytes: () => 2 ** 44 }).begun).toBe(40);
    const { begun, obstacles } = step(layout, targets, { partitionBytes: 100, freeBytes: () => 1000 });
    expect(begun).toBe(8);
    expect(obstacles).toEqual(["waiting for space on DataNode 4 (32 partitions)"]);
  });

  test("starts with the partitions that have the fewest live replicas", () => {
    const healthOf = (id: NodeId): Health => (id === 5 ? "down" : "up");
    const layout = layoutOf([{}, { nodes: ids(1, 2, 5) }]);
    const { layout: next } = step(layout, [ids(1, 2, 4), ids(1, 2, 4)], {
      healthOf,
      partitionBytes: 100,
      freeBytes: () => 200,
    });
    expect(next?.partitions.map(({ joining }) => joining.length)).toEqual([0, 3]);
  });

  test("begins no move while the change is stopping, and needs no move to reorder a partition's nodes", () => {
    const layout = layoutOf([{}, {}]);
    const targets = [ids(1, 2, 4), ids(3, 1, 2)];
    expect(step(layout, targets, { stopping: true }).layout).toBeUndefined();
    expect(step(layout, targets).layout?.partitions[1]).toEqual({ nodes: ids(3, 1, 2), joining: [], layout: 1 });
  });
});

describe("ending moves", () => {
  const joint = layoutOf([{ joining: ids(1, 2, 4), layout: 7 }], 9);
  const targets = [ids(4, 1, 2)];
  const everybody = { hasSynced: () => true, hasLearned: () => true };

  test("gives the partition to its target nodes, in their order, under a new layout number", () => {
    expect(step(joint, targets, everybody).layout).toMatchObject({
      number: 10,
      partitions: [{ nodes: ids(4, 1, 2), joining: [], layout: 10 }],
    });
  });

  test("waits until all new nodes have taken the partition over under the layout in which they joined", () => {
    for (const lacking of ids(1, 2, 4)) {
      const hasSynced = (id: NodeId): boolean => id !== lacking;
      expect(step(joint, targets, { ...everybody, hasSynced }).layout).toBeUndefined();
    }
    const hasSynced = (_: NodeId, partition: number, layout: number): boolean => partition === 0 && layout === 6;
    expect(step(joint, targets, { ...everybody, hasSynced }).layout).toBeUndefined();
  });

  test.each([
    [{ replicas: 3, read: 2, write: 2 }, 2],
    [{ replicas: 3, read: 1, write: 3 }, 3],
    [{ replicas: 3, read: 3, write: 1 }, 3],
    // A majority is needed, although one node would intersect every read and write quorum.
    [{ replicas: 3, read: 3, write: 3 }, 2],
  ])("with %j, waits until %i of the old nodes know of the move", (quorum, needed) => {
    for (const aware of [0, 1, 2, 3]) {
      const hasLearned = (id: NodeId): boolean => id <= aware;
      const { layout } = step(joint, targets, { ...everybody, hasLearned, quorums: [quorum] });
      expect(layout !== undefined).toBe(aware >= needed);
    }
  });

  test("waits for a node that is down but not for a lost one, and says so", () => {
    const hasLearned = (id: NodeId): boolean => id === 1;
    const given = {
      ...everybody,
      hasLearned,
      healthOf: (id: NodeId): Health => (id === 2 || id === 3 ? "down" : "up"),
    };
    const waiting = step(joint, targets, given);
    expect(waiting.layout).toBeUndefined();
    expect(waiting.obstacles).toHaveLength(2);
    expect(waiting.obstacles[0]).toContain(
      "waiting for DataNode 2, which is down: too few replicas are left without it",
    );
    const roleOf = (id: NodeId): Role => (id === 3 ? "lost" : "active");
    expect(step(joint, targets, { ...given, roleOf }).layout).toBeDefined();
  });

  test("waits briefly for more moves to finish if only a few have", () => {
    const layout = layoutOf(Array.from({ length: 10 }, () => ({ joining: ids(1, 2, 4) })));
    const given = { hasLearned: () => true, hasSynced: (_: NodeId, partition: number) => partition < 3 };
    const wanted = layout.partitions.map(({ joining }) => joining);
    expect(step(layout, wanted, { ...given, sincePublishedMs: 1000 }).ended).toBe(0);
    expect(step(layout, wanted, { ...given, sincePublishedMs: 3000 }).ended).toBe(3);
  });
});

describe("calling moves off", () => {
  const jointTo = (...joining: number[]) => layoutOf([{ joining: ids(...joining), layout: 7 }], 9);
  const whileDown = (...down: number[]) => ({ healthOf: (id: NodeId): Health => (down.includes(id) ? "down" : "up") });
  const everybody = { hasSynced: () => true, hasLearned: () => true };
  const oldSet = [{ nodes: ids(1, 2, 3), joining: [], layout: 10 }];

  test.each([
    ["both new nodes", [1, 4, 5], [4, 5], { read: 2, write: 2 }],
    ["a new node and one that stays", [1, 2, 4], [1, 4], { read: 2, write: 2 }],
    ["a new node, where all must write", [1, 2, 4], [4], { read: 1, write: 3 }],
    ["a new node, where all must read", [1, 2, 4], [4], { read: 3, write: 1 }],
    ["three new nodes of five", [1, 2, 4, 5, 6], [4, 5, 6], { read: 2, write: 2 }],
    ["the only node that is to stay", [1], [1], { read: 2, write: 2 }],
  ])("the old set goes on alone without %s, and the move begins again when they return", (_, target, down, quorum) => {
    const quorums = [{ replicas: 3, ...quorum }];
    const targets = [ids(...target)];
    for (const progress of [{}, everybody]) {
      const { layout } = step(jointTo(...target), targets, { ...progress, ...whileDown(...down), quorums });
      expect(layout?.partitions).toEqual(oldSet);
      expect(step(layout, targets, { ...whileDown(...down), quorums })).toMatchObject({ begun: 0, remaining: 1 });
      expect(step(layout, targets, { quorums }).begun).toBe(1);
    }
  });

  test("a move that has its quorums keeps what it has copied, if its target is up or still wanted", () => {
    expect(step(jointTo(1, 2, 4), [ids(1, 2, 4)], whileDown(4)).layout).toBeUndefined();
    expect(step(jointTo(1, 2, 4), [ids(1, 2, 5)]).layout).toBeUndefined();
  });

  test.each(["suspect", "down"] as const)("no good copy is given up for that of a new node that is %s", (health) => {
    const healthOf = (id: NodeId): Health => (id === 4 ? health : "up");
    expect(step(jointTo(1, 2, 4), [ids(1, 2, 4)], { ...everybody, healthOf }).layout).toBeUndefined();
  });

  test("a move to a node that is down and no longer wanted gives way to the new target", () => {
    const { layout } = step(jointTo(1, 2, 4), [ids(1, 2, 5)], whileDown(4));
    expect(layout?.partitions).toEqual(oldSet);
    expect(step(layout, [ids(1, 2, 5)], whileDown(4)).layout?.partitions[0]?.joining).toEqual(ids(1, 2, 5));
  });

  test("a stop waits for the moves that can end, and for no other", () => {
    const stop = (...down: number[]) =>
      step(jointTo(1, 2, 4), [ids(1, 2, 4)], { ...whileDown(...down), stopping: true });
    expect([stop(), stop(3), stop(4), stop(1)].map(({ moving }) => moving)).toEqual([1, 1, 0, 0]);
  });

  test("the survivors of a recovery still owe their takeover", () => {
    const joint = layoutOf([{ nodes: ids(1), joining: ids(1, 4, 5), survivors: true }]);
    const { layout } = step(joint, [ids(1, 4, 5)], whileDown(4, 5));
    expect(layout?.partitions).toEqual([{ nodes: ids(1), joining: [], survivors: true, layout: 2 }]);
  });
});

describe("any change, with random failures", () => {
  const nodes = ids(1, 2, 3, 4, 5, 6);
  const anySet = fc.shuffledSubarray([...nodes], { minLength: 3, maxLength: 3 });
  const anyTargets = fc.array(anySet, { minLength: 6, maxLength: 6 });
  const anyQuorums = fc.constantFrom(
    [{ replicas: 3, read: 2, write: 2 }],
    [{ replicas: 3, read: 1, write: 3 }],
    [
      { replicas: 3, read: 2, write: 2 },
      { replicas: 3, read: 3, write: 1 },
    ],
  );
  const anyEvent = fc.oneof(
    fc.record({ kind: fc.constant("learn" as const), node: fc.constantFrom(...nodes) }),
    fc.record({ kind: fc.constant("sync" as const), node: fc.constantFrom(...nodes) }),
    fc.record({ kind: fc.constant("health" as const), node: fc.constantFrom(...nodes) }),
    fc.record({ kind: fc.constant("wish" as const), targets: anyTargets }),
  );

  test("every partition reaches its latest target, and every step keeps the quorums", async () => {
    await fc.assert(
      fc.property(anyTargets, fc.array(anyEvent, { maxLength: 60 }), anyQuorums, (first, events, quorums) => {
        let layout = layoutOf(first.map((set) => ({ nodes: set })));
        let targets: Targets = first;
        const learned = new Map<NodeId, number>(nodes.map((node) => [node, 1]));
        const down = new Set<NodeId>();
        const synced = new Set<string>();
        const key = (node: NodeId, partition: number, number: number): string => `${node} ${partition} ${number}`;
        const view = (): StepView => ({
          layout,
          targets,
          stopping: false,
          healthOf: (id) => (down.has(id) ? "down" : "up"),
          roleOf: () => "active",
          nameOf: String,
          hasSynced: (id, partition, number) => synced.has(key(id, partition, number)),
          hasLearned: (id, number) => (learned.get(id) ?? 0) >= number,
          freeBytes: () => undefined,
          partitionBytes: 0,
          quorums,
          sincePublishedMs: Infinity,
        });
        const advance = (): void => {
          const { layout: next } = nextStep(view());
          if (!next) return;
          expect(next.number).toBe(layout.number + 1);
          for (const [partition, after] of next.partitions.entries()) {
            const before = layout.partitions[partition];
            if (before) expect(fault(before, after, partition, view())).toBeUndefined();
          }
          layout = next;
        };
        for (const event of events) {
          if (event.kind === "wish") targets = event.targets;
          else if (event.kind === "learn") learned.set(event.node, layout.number);
          else if (event.kind === "sync") takeOver(event.node);
          else if (!down.delete(event.node)) down.add(event.node);
          advance();
        }
        down.clear();
        for (let round = 0; round < 8; round += 1) {
          for (const node of nodes) {
            learned.set(node, layout.number);
            takeOver(node);
          }
          advance();
        }
        expect(layout.partitions.map((one) => [one.nodes, one.joining])).toEqual(targets.map((set) => [set, []]));

        function takeOver(node: NodeId): void {
          for (const [partition, { joining, layout: number }] of layout.partitions.entries()) {
            if (joining.includes(node)) synced.add(key(node, partition, number));
          }
        }
      }),
      { numRuns: 150 },
    );
  });

  /** What is wrong with a partition's transition; undefined if nothing is. */
  function fault(
    before: PartitionAssignment,
    after: PartitionAssignment,
    partition: number,
    view: StepView,
  ): string | undefined {
    const number = view.layout.number + 1;
    const isSame = sameSet(before.nodes, after.nodes) && sameSet(before.joining, after.joining);
    if (isSame && after.layout === before.layout) return undefined;
    if (after.layout !== number) return "changed without a number of its own";
    if (before.joining.length === 0)
      return sameSet(before.nodes, after.nodes) ? undefined : "moved without being joint";
    if (sameSet(before.nodes, after.nodes)) {
      const isStuck = before.joining.some((node) => view.healthOf(node) === "down");
      return isStuck ? undefined : "called off without a reason";
    }
    if (!sameSet(before.joining, after.nodes) || after.joining.length > 0) return "ended elsewhere";
    if (!before.joining.every((node) => view.hasSynced(node, partition, before.layout))) return "ended incomplete";
    const unaware = before.nodes.filter((node) => !view.hasLearned(node, before.layout)).length;
    const canServe = view.quorums.some(({ read, write }) => unaware >= Math.min(read, write));
    return canServe || unaware >= 2 ? "ended while a quorum of old nodes knew nothing" : undefined;
  }
});
