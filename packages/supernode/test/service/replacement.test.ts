import { afterEach, describe, expect, test } from "@jest/globals";
import { AdminServiceService, LayoutChangeState } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

const { LAYOUT_CHANGE_STATE_DONE: done, LAYOUT_CHANGE_STATE_STOPPED: stopped } = LayoutChangeState;

/** Short, because simulating virtual time takes real time too. */
const deadAfterMs = 8000;
/** Enough partitions for several batches of moves. */
const batched = { partitions: 1024 };
let fixture: Fixture;

afterEach(() => fixture.stop());

async function begin(nodes: number, config: ConstructorParameters<typeof Fixture>[0] = {}): Promise<void> {
  fixture = new Fixture({ initialNodes: nodes, deadAfterMs, partitions: 24, ...config });
  await fixture.start();
  await fixture.startNodes(nodes);
}

describe("a DataNode is dead", () => {
  test("the others take over its partitions after the timeout, and it stays a member", async () => {
    await begin(4);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs - 2000);
    expect(await fixture.changes()).toEqual([]);
    await fixture.clock.advance(18_000);
    expect(await fixture.change()).toMatchObject({ state: done, reason: "DataNode 2 has been down for 8 s" });
    expect(await fixture.shares()).toBe("1:24 2:0 3:24 4:24");
    expect(await fixture.cluster()).toMatchObject({ formerNodes: [], nodes: [{}, { id: 2, role: 1 }, {}, {}] });
  });

  test("if it returns afterwards, it holds nothing until a layout is applied", async () => {
    await begin(4);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 15_000);
    await fixture.node(2).start();
    await fixture.clock.advance(1000);
    expect(await fixture.condition()).toBe(
      "ready; DataNode 2 holds no files yet: to give it its share, run quorumfs layout apply",
    );
    await fixture.apply();
    await fixture.clock.advance(20_000);
    expect(await fixture.shares()).toBe("1:18 2:18 3:18 4:18");
  });

  test("if it returns during the change, it keeps the partitions that have not moved", async () => {
    await begin(4, batched);
    for (const node of fixture.nodes) node.takesOver = false;
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 5000);
    expect(await fixture.change()).toMatchObject({ moving: 256, movesTotal: 768 });
    await fixture.node(2).start();
    await fixture.clock.advance(2000);
    for (const node of fixture.nodes) node.takesOver = true;
    await fixture.clock.advance(5000);
    expect(await fixture.change()).toMatchObject({
      state: stopped,
      movesDone: 256,
      reason: "DataNode 2 has been down for 8 s; DataNode 2 is back",
    });
    expect(await fixture.shares()).toMatch(/ 2:512 /);
  });

  test("if an operator stops the change, the node is not replaced until it has been up, even after a restart", async () => {
    await begin(4, batched);
    for (const node of fixture.nodes) node.takesOver = false;
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 5000);
    await fixture.channel.unary(AdminServiceService.stopLayout, {}, {});
    await fixture.restart();
    await fixture.reconnect([1, 3, 4]);
    for (const node of fixture.nodes) node.takesOver = true;
    await fixture.clock.advance(3 * deadAfterMs);
    expect(await fixture.changes()).toMatchObject([{ state: stopped, movesDone: 256 }]);
    await fixture.node(2).start();
    await fixture.clock.advance(1000);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 15_000);
    expect(await fixture.changes()).toMatchObject([{ state: done }, { state: stopped }]);
  });

  test("nothing moves if too few other nodes are up", async () => {
    await begin(4);
    await fixture.node(2).kill();
    await fixture.node(3).kill();
    await fixture.clock.advance(3 * deadAfterMs);
    expect(await fixture.changes()).toEqual([]);
    await fixture.node(3).start();
    await fixture.clock.advance(20_000);
    expect(await fixture.change()).toMatchObject({ state: done, reason: "DataNode 2 has been down for 8 s" });
  });

  test("a spare node is used if too few others are left", async () => {
    await begin(3);
    await fixture.startNodes(1);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 15_000);
    expect(await fixture.shares()).toBe("1:24 2:0 3:24 4:24");
  });

  test("a spare node gets no partitions if enough others are left", async () => {
    await begin(4);
    await fixture.startNodes(1);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 15_000);
    expect(await fixture.shares()).toBe("1:24 2:0 3:24 4:24 5:0");
  });

  test("it is never replaced automatically if --dead-after is 0", async () => {
    await begin(4, { deadAfterMs: 0 });
    await fixture.node(2).kill();
    await fixture.clock.advance(3 * deadAfterMs);
    expect(await fixture.changes()).toEqual([]);
  });

  test("time before the SuperNode started, or while it was paused, does not count towards the timeout", async () => {
    await begin(4);
    await fixture.node(2).kill();
    await fixture.clock.advance(5000);
    await fixture.clock.sleep(10 * deadAfterMs);
    await fixture.clock.advance(2000);
    expect(await fixture.changes()).toEqual([]);
    await fixture.restart();
    await fixture.reconnect([1, 3, 4]);
    await fixture.clock.advance(deadAfterMs - 2000);
    expect(await fixture.changes()).toEqual([]);
    await fixture.clock.advance(8000);
    expect(await fixture.changes()).toHaveLength(1);
  });

  test("a running change continues without it", async () => {
    await begin(4, batched);
    await fixture.startNodes(1);
    fixture.node(5).takesOver = false;
    await fixture.apply();
    await fixture.clock.advance(2000);
    await fixture.node(2).kill();
    await fixture.clock.advance(deadAfterMs + 5000);
    expect((await fixture.change()).reason).toBe("DataNode 5 gets its share; DataNode 2 has been down for 8 s");
    fixture.node(5).takesOver = true;
    await fixture.clock.advance(18_000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.shares()).toMatch(/^1:\d+ 2:0 3:\d+ 4:\d+ 5:[678]\d\d$/);
  });

  test("partitions that it was taking over are redirected to other nodes", async () => {
    await begin(4, batched);
    await fixture.startNodes(1);
    fixture.node(5).takesOver = false;
    await fixture.apply();
    await fixture.clock.advance(2000);
    await fixture.node(5).kill();
    await fixture.clock.advance(deadAfterMs + 15_000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.shares()).toMatch(/^1:76\d 2:76\d 3:76\d 4:76\d 5:0$/);
  });
});

describe("a DataNode joins with an empty store at the address of one that is down", () => {
  test("it replaces the old node at once", async () => {
    await begin(4);
    const { address } = fixture.node(2);
    const before = (await fixture.cluster()).layout?.partitions.map(({ nodes }) => nodes);
    await fixture.node(2).kill();
    await fixture.clock.advance(4000);
    const fresh = fixture.newNode();
    fresh.port = Number(address.split(":")[1]);
    await fresh.start();
    await fixture.clock.advance(20_000);
    expect(await fixture.change()).toMatchObject({
      state: done,
      reason: "DataNode 5 replaces DataNode 2, whose store was lost",
    });
    const after = (await fixture.cluster()).layout?.partitions.map(({ nodes }) => nodes);
    expect(after).toEqual(before?.map((nodes) => nodes.map((id) => (id === 2 ? 5 : id))));
  });

  test("if the old store comes back in the middle of that, it takes its partitions back at once", async () => {
    await begin(3, { deadAfterMs: 900_000 });
    const old = fixture.node(2);
    old.port = Number(old.address.split(":")[1]);
    await old.kill();
    await fixture.clock.advance(4000);
    const fresh = Object.assign(fixture.newNode(), { port: old.port, takesOver: false });
    await fresh.start();
    await fixture.clock.advance(2000);
    expect(await fixture.change()).toMatchObject({ moving: 24 });
    await fresh.kill();
    await fixture.clock.advance(4000);
    await old.start();
    await fixture.clock.advance(10_000);
    expect(await fixture.change()).toMatchObject({ state: done });
    expect(await fixture.shares()).toBe("1:24 2:24 3:24 4:0");
  });

  test("it does not replace the old node if too few other nodes are up", async () => {
    await begin(3);
    const { address } = fixture.node(2);
    await fixture.node(2).kill();
    await fixture.node(3).kill();
    await fixture.clock.advance(4000);
    const fresh = fixture.newNode();
    fresh.port = Number(address.split(":")[1]);
    await fresh.start();
    await fixture.clock.advance(5000);
    expect(await fixture.changes()).toEqual([]);
  });
});
