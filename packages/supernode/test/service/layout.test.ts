import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { AdminServiceService, LayoutChangeState, type LayoutPlan } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

const {
  LAYOUT_CHANGE_STATE_MOVING: moving,
  LAYOUT_CHANGE_STATE_STOPPING: stopping,
  LAYOUT_CHANGE_STATE_DONE: done,
  LAYOUT_CHANGE_STATE_STOPPED: stopped,
  LAYOUT_CHANGE_STATE_SUPERSEDED: superseded,
} = LayoutChangeState;

let fixture: Fixture;

afterEach(() => fixture.stop());

async function begin(nodes: number, config: ConstructorParameters<typeof Fixture>[0] = {}): Promise<void> {
  fixture = new Fixture({ partitions: 24, ...config });
  await fixture.start();
  await fixture.startNodes(nodes);
}

async function plan(): Promise<LayoutPlan> {
  const { plan: made } = await fixture.channel.unary(AdminServiceService.planLayout, { changes: [] }, {});
  if (!made) throw new Error("no plan");
  return made;
}

/** A single replica speeds up the tests that are not about quorums. */
const single = { replicas: 1 };
/** Enough partitions for several batches of moves. */
const batched = { partitions: 1024 };

test("when a single node has grown to three, the status and the plan advise three copies", async () => {
  await begin(3, single);
  expect(await fixture.condition()).toMatch(/hold no files yet.*layout apply --replicas 3$/);
  expect((await plan()).warnings).toContainEqual(expect.stringMatching(/only one copy.*--replicas 3/));
});

describe("a node joins", () => {
  beforeEach(() => begin(4, batched));

  test("it gets no partitions until a layout is applied, and the status says how to do that", async () => {
    expect(await fixture.condition()).toBe(
      "ready; DataNode 4 holds no files yet: to give it its share, run quorumfs layout apply",
    );
    expect(await fixture.shares()).toBe("1:1024 2:1024 3:1024 4:0");
  });

  test("plan shows the moves, bytes and balance, and changes nothing", async () => {
    for (const node of fixture.nodes) node.load = { chunkBytes: 1024 * 2 ** 20, diskFreeBytes: 2 ** 40 };
    await fixture.clock.advance(600);
    const made = await plan();
    expect(made).toMatchObject({ baseLayout: 1, unevennessBefore: 0, unevennessAfter: 0 });
    expect(made.warnings).toEqual([expect.stringMatching(/^3 replicas on 1 machine/)]);
    expect(made.moves).toHaveLength(768);
    expect(made.transfers).toContainEqual({
      node: 4,
      partitionsBefore: 0,
      partitionsAfter: 768,
      bytesIn: 768 * 2 ** 20,
      bytesOut: 0,
    });
    expect(made.estimatedMs).toBeGreaterThan(10_000);
    expect(await fixture.changes()).toEqual([]);
  });

  test("apply gives the node its share in batches, and leaves no partition moving", async () => {
    const change = await fixture.apply();
    expect(change).toMatchObject({ id: 1, reason: "DataNode 4 gets its share", movesTotal: 768, movesDone: 0 });
    await fixture.clock.advance(300);
    expect(await fixture.change()).toMatchObject({ state: moving, moving: 256 });
    expect(await fixture.condition()).toBe("ready; DataNode 4 gets its share (moving: 0 of 768 partitions done)");
    await fixture.clock.advance(20_000);
    expect(await fixture.change()).toMatchObject({ state: done, movesDone: 768, obstacles: [], remainingMs: 0 });
    expect(await fixture.shares()).toBe("1:768 2:768 3:768 4:768");
    const { layout } = await fixture.cluster();
    expect(layout?.partitions.every(({ joining, nodes }) => joining.length === 0 && nodes.length === 3)).toBe(true);
    expect(await fixture.condition()).toBe("ready");
  });

  test("the change waits while the node is not ready, and says why", async () => {
    Object.assign(fixture.node(4), { takesOver: false, obstacle: "partition 7: node 2 does not answer" });
    await fixture.apply();
    await fixture.clock.advance(5000);
    expect(await fixture.change()).toMatchObject({
      movesDone: 0,
      moving: 256,
      obstacles: ["DataNode 4: partition 7: node 2 does not answer"],
    });
  });

  test("a move does not end while too few of the old nodes know of it", async () => {
    for (const id of [1, 2]) fixture.node(id).follows = false;
    for (const id of [1, 2, 3]) fixture.node(id).takesOver = true;
    await fixture.apply();
    await fixture.clock.advance(5000);
    expect(await fixture.change()).toMatchObject({ movesDone: 0, moving: 256 });
    for (const id of [1, 2]) fixture.node(id).follows = true;
    await fixture.clock.advance(20_000);
    expect(await fixture.change()).toMatchObject({ state: done });
  });

  test("a watch reports progress once a second until the change has ended", async () => {
    await fixture.apply();
    const seen: string[] = [];
    let isOver = false;
    const watch = async (): Promise<void> => {
      for await (const { change } of fixture.channel.serverStream(AdminServiceService.watchLayoutChange, {}, {})) {
        seen.push(`${change?.state} ${change?.movesDone}`);
      }
      isOver = true;
    };
    const watching = watch();
    await fixture.clock.waitUntil("the watch is over", () => isOver, 20_000);
    await watching;
    expect(seen[0]).toBe(`${moving} 0`);
    expect(seen.at(-1)).toBe(`${done} 768`);
    expect(seen.length).toBeGreaterThanOrEqual(2);
  });
});

describe("stop", () => {
  beforeEach(() => begin(2, { ...single, ...batched, initialNodes: 1 }));

  test("finishes the moves in progress and starts no others; apply resumes the change", async () => {
    fixture.node(2).takesOver = false;
    await fixture.apply();
    await fixture.clock.advance(1000);
    const { change } = await fixture.channel.unary(AdminServiceService.stopLayout, {}, {});
    expect(change).toMatchObject({ state: stopping, moving: 256, movesTotal: 512 });
    fixture.node(2).takesOver = true;
    await fixture.clock.advance(5000);
    expect(await fixture.change()).toMatchObject({ state: stopped, movesDone: 256, moving: 0 });
    expect(await fixture.shares()).toBe("1:768 2:256");
    expect(await fixture.apply()).toMatchObject({ id: 2, movesTotal: 256 });
    await fixture.clock.advance(5000);
    expect(await fixture.shares()).toBe("1:512 2:512");
  });

  test("fails if no change is in progress", async () => {
    const stop = fixture.channel.unary(AdminServiceService.stopLayout, {}, {});
    await expect(stop).rejects.toMatchObject({ code: "precondition_failed" });
  });
});

describe("superseding a change", () => {
  test("a new change supersedes the running one", async () => {
    await begin(3, { ...single, initialNodes: 1 });
    fixture.node(2).takesOver = false;
    await fixture.apply({ 3: "draining" });
    await fixture.clock.advance(1000);
    expect(await fixture.apply({ 3: "active" })).toMatchObject({ id: 2, state: moving });
    fixture.node(2).takesOver = true;
    await fixture.clock.advance(10_000);
    expect((await fixture.changes()).map(({ state }) => state)).toEqual([done, superseded]);
    expect(await fixture.shares()).toBe("1:8 2:8 3:8");
  });

  test("the partitions of a joining node that dies are redirected to other nodes, or back to their old ones", async () => {
    await begin(3, { ...single, initialNodes: 1 });
    fixture.node(2).takesOver = false;
    await fixture.apply({ 3: "draining" });
    await fixture.clock.advance(1000);
    await fixture.node(2).kill();
    await fixture.clock.advance(4000);
    expect((await fixture.change()).obstacles).toEqual([
      "waiting for DataNode 2, which is down but should get a replica (12 partitions)",
    ]);
    await fixture.apply({ 2: "lost", 3: "active" });
    await fixture.clock.advance(10_000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.shares()).toBe("1:12 3:12");
    const { layout, formerNodes } = await fixture.cluster();
    expect(formerNodes).toEqual([2]);
    expect(layout?.partitions.every(({ joining }) => joining.length === 0)).toBe(true);
  });

  test("applying the same plan again lets the running change continue", async () => {
    await begin(2, { ...single, initialNodes: 1 });
    fixture.node(2).takesOver = false;
    await fixture.apply();
    await fixture.clock.advance(1000);
    await fixture.apply();
    expect(await fixture.apply()).toMatchObject({ state: moving });
    fixture.node(2).takesOver = true;
    await fixture.clock.advance(10_000);
    expect(await fixture.apply()).toBeUndefined();
  });
});

describe("a node is removed", () => {
  test("a drained node holds nothing, stays a member, and can be made active again", async () => {
    await begin(4);
    await fixture.apply({ 1: "draining" });
    await fixture.clock.advance(15_000);
    expect(await fixture.change()).toMatchObject({
      state: done,
      reason: "DataNode 4 gets its share, DataNode 1 hands over its files",
    });
    expect(await fixture.shares()).toBe("1:0 2:24 3:24 4:24");
    expect(await fixture.condition()).toBe("ready; DataNode 1 is drained and can be stopped");
    expect((await fixture.cluster()).nodes[0]).toMatchObject({ id: 1, role: 2 });
    await fixture.apply({ 1: "active" });
    await fixture.clock.advance(20_000);
    expect(await fixture.shares()).toBe("1:18 2:18 3:18 4:18");
  });

  test("a removed node leaves once others need none of its data, and cannot rejoin", async () => {
    await begin(2, { ...single, initialNodes: 2 });
    const gone = fixture.node(1);
    gone.leavingPartitions = 3;
    await fixture.apply({ 1: "leaving" });
    await fixture.clock.advance(10_000);
    expect(await fixture.change()).toMatchObject({
      state: moving,
      movesDone: 12,
      obstacles: ["DataNode 1 still has data of 3 partitions that other nodes must fetch"],
    });
    gone.leavingPartitions = 0;
    await fixture.clock.advance(2000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.cluster()).toMatchObject({ formerNodes: [1], nodes: [{ id: 2 }] });
    await fixture.clock.advance(5000);
    expect(await fixture.condition()).toBe("ready");
    await expect(gone.join()).rejects.toMatchObject({ code: "permission_denied", details: { storeFault: "retired" } });
    await fixture.startNodes(1);
    expect((await fixture.cluster()).nodes.map(({ id }) => id)).toEqual([2, 3]);
  });

  test("a node that is removed while down stays a member until it returns or is declared lost", async () => {
    await begin(4);
    await fixture.node(2).kill();
    await fixture.clock.advance(4000);
    await fixture.apply({ 2: "leaving" });
    await fixture.clock.advance(20_000);
    const [obstacle] = (await fixture.change()).obstacles;
    expect(obstacle).toContain("DataNode 2 is down, and may have chunks that no other node has yet");
    await fixture.apply({ 2: "lost" });
    await fixture.clock.advance(2000);
    expect(await fixture.change()).toMatchObject({ state: done, reason: "DataNode 2 is lost" });
    expect(await fixture.cluster()).toMatchObject({ formerNodes: [2] });
  });

  test("if a bucket needs all replicas, a node that is down blocks the move, but a lost node does not", async () => {
    await begin(4);
    await fixture.createBucket("strict", { read: 1, write: 3 });
    await fixture.node(2).kill();
    await fixture.clock.advance(4000);
    await fixture.apply({ 2: "leaving" });
    await fixture.clock.advance(5000);
    expect(await fixture.change()).toMatchObject({ movesDone: 0, moving: 0 });
    expect((await fixture.change()).obstacles[0]).toMatch(/^waiting for DataNode 2, which is down.*\(24 partitions\)$/);
    await fixture.apply({ 2: "lost" });
    await fixture.clock.advance(20_000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.shares()).toBe("1:24 3:24 4:24");
  });

  test("a replacement takes over exactly the old node's partitions", async () => {
    await begin(2, { ...single, initialNodes: 2 });
    await fixture.startNodes(2);
    const before = (await fixture.cluster()).layout?.partitions.map(({ nodes }) => nodes);
    await fixture.apply({ 2: "leaving" }, { replacedBy: 4 });
    await fixture.clock.advance(10_000);
    expect(await fixture.change()).toMatchObject({
      state: done,
      reason: "DataNode 4 replaces DataNode 2, which leaves",
    });
    const after = (await fixture.cluster()).layout?.partitions.map(({ nodes }) => nodes);
    expect(after).toEqual(before?.map((nodes) => nodes.map((id) => (id === 2 ? 4 : id))));
  });
});

describe("a change is refused", () => {
  beforeEach(() => begin(4, { initialNodes: 4 }));

  test.each([
    ["too few nodes would be left", { 1: "leaving", 2: "draining" }, {}, "precondition_failed", "only 2 would be left"],
    ["an unknown node", { 9: "leaving" }, {}, "not_found", "no DataNode 9"],
    ["a node is declared lost while it is up", { 1: "lost" }, {}, "precondition_failed", "DataNode 1 is up"],
    [
      "replaced by a node that already has its partitions",
      { 1: "leaving" },
      { replacedBy: 2 },
      "precondition_failed",
      "twice",
    ],
    ["a node is to be replaced by itself", { 1: "leaving" }, { replacedBy: 1 }, "precondition_failed", "is not active"],
    [
      "a node is to be replaced but is not leaving",
      { 1: "draining" },
      { replacedBy: 2 },
      "invalid_argument",
      "leaves or is lost",
    ],
    ["the layout has changed meanwhile", {}, { baseLayout: 7 }, "precondition_failed", "plan again"],
  ] as const)("%s", async (_what, roles, given, code, message) => {
    await expect(fixture.apply(roles, given)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(message),
    });
    expect(await fixture.changes()).toEqual([]);
  });

  test("while the cluster forms", async () => {
    const forming = new Fixture();
    await forming.start();
    await forming.startNodes(2);
    await expect(forming.apply()).rejects.toMatchObject({ code: "unavailable" });
    await forming.stop();
  });
});

describe("the SuperNode crashes", () => {
  // One change that covers every step: four batches, a departing node, and completion.
  test.each([1, 2, 3, 4, 5, 6, 7, 8])(
    "after commit %i of a change, it resumes the change and reaches the target",
    async (commits) => {
      await begin(1, { ...single, ...batched, initialNodes: 1 });
      await fixture.startNodes(1);
      await fixture.clock.advance(600);
      fixture.disk.commitsLeft = commits;
      await fixture.apply({ 1: "leaving" }).catch(() => undefined);
      await fixture.clock.advance(8000);
      expect(fixture.disk.commitsLeft).toBeLessThanOrEqual(0);
      await fixture.restart();
      const { nodes } = await fixture.cluster();
      await fixture.reconnect(nodes.map(({ id }) => id));
      await fixture.clock.advance(12_000);
      expect(await fixture.changes()).toMatchObject([{ id: 1, state: done, movesDone: 1024 }]);
      expect(await fixture.cluster()).toMatchObject({ formerNodes: [1], nodes: [{ id: 2 }] });
      const { layout } = await fixture.cluster();
      expect(layout?.partitions.every((one) => one.joining.length === 0 && one.nodes.join() === "2")).toBe(true);
    },
  );
});

test("only the last hundred changes are kept", async () => {
  await begin(2, { ...single, initialNodes: 2 });
  for (let count = 0; count < 51; count += 1) {
    await fixture.apply({ 2: "draining" });
    await fixture.apply({ 2: "active" });
  }
  const ids = (await fixture.changes()).map(({ id }) => id);
  expect([ids.length, ids[0], ids.at(-1)]).toEqual([100, 102, 3]);
});
