/** Scenarios for PROTOCOL.md, "Copies of a store". Each fails by throwing. */
import assert from "node:assert/strict";
import { play } from "../recovery/disaster.js";

const three = { nodes: 3, replicas: 3 };
const deadAfterMs = 60_000;

/** Adds a machine with a copy of node 1's disk, without starting it. */
function copyOf(it, flags = {}) {
  const copy = it.cluster.addDataNode(flags);
  copy.volume.restore(it.node(1).volume.snapshot());
  return copy;
}

/** A copy that nothing but its original can expose: neither has voted since it was taken. */
async function currentCopyOf(it, flags = {}) {
  await it.fs.put("files/a", "first");
  await it.world.sleep(20_000);
  const copy = copyOf(it, flags);
  copy.volume.commits += 1000;
  return copy;
}

async function oldCopyOf(it, flags = {}) {
  const copy = copyOf(it, flags);
  await it.fs.put("files/a", "first");
  await it.world.sleep(2000);
  return copy;
}

async function pauseOriginal(it, forMs: number): Promise<void> {
  it.node(1).pause();
  await it.world.sleep(forMs);
  it.node(1).resume();
}

async function expectOriginalServes(it): Promise<void> {
  await it.world.sleep(10_000);
  const nodes = (await it.fs.nodes()).map(({ id, address, state }) => `${id} ${address} ${state}`);
  const expected = [1, 2, 3].map((id) => `${id} node${id}:7001 up`);
  assert.deepEqual([nodes, it.node(1).ended], [expected, []], "the original has lost its place");
  await it.kill(2);
  await it.fs.put("files/a", "second");
}

/** Lets the copy start while its original is down for a while. */
async function restartOriginalBeside(it, copy, downMs: number): Promise<void> {
  it.node(1).kill("killed");
  void copy.supervise();
  await it.world.sleep(downMs);
  void it.node(1).start();
}

export const stories = {
  "a copy that has run beside its original never takes its place": () =>
    play(three, async (it) => {
      void (await currentCopyOf(it)).supervise();
      await it.world.sleep(10_000);
      await pauseOriginal(it, 60_000);
      await expectOriginalServes(it);
    }),

  "an old copy does not end its original": () =>
    play({ ...three, superNode: { deadAfterMs: 30_000 } }, async (it) => {
      void (await oldCopyOf(it)).supervise();
      await it.world.sleep(10_000);
      await pauseOriginal(it, 60_000);
      await expectOriginalServes(it);
    }),

  "a copy that advertises the address of its original does not pass for a restart": () =>
    play(three, async (it) => {
      void (await currentCopyOf(it, { advertise: "node1:7001" })).supervise();
      await it.world.sleep(10_000);
      await pauseOriginal(it, 5000);
      await expectOriginalServes(it);
    }),

  "a copy that starts while its original restarts waits for it": () =>
    play(three, async (it) => {
      await restartOriginalBeside(it, await currentCopyOf(it), 20_000);
      await expectOriginalServes(it);
    }),

  "an old copy waits for an original that reboots for minutes": () =>
    play(three, async (it) => {
      await restartOriginalBeside(it, await oldCopyOf(it), 120_000);
      await expectOriginalServes(it);
    }),

  "a copy does not vote while no SuperNode answers": () =>
    play(three, async (it) => {
      const copy = await currentCopyOf(it);
      it.cluster.superNode.kill("power");
      void copy.start();
      await it.world.sleep(90_000);
      assert.equal(copy.running, undefined, "the copy serves");
    }),

  "a copy that was told to wait goes on waiting when the SuperNode fails": () =>
    play(three, async (it) => {
      const copy = await currentCopyOf(it, { advertise: "node1:7001" });
      void copy.start();
      await it.world.sleep(3000);
      it.cluster.superNode.kill("power");
      await it.world.sleep(20_000);
      assert.equal(copy.running, undefined, "the copy serves");
    }),

  "a copy that a copy of the SuperNode has admitted does not make its original look old": () =>
    play(three, async (it) => {
      const copy = await currentCopyOf(it, { supernode: "super2:7000" });
      const superNode = it.cluster.addSuperNode();
      superNode.volume.restore(it.cluster.superNode.volume.snapshot());
      await superNode.start();
      await copy.start();
      // A second start does not wait, so the copy has checked itself against the original's latest position.
      copy.kill("killed");
      await it.world.sleep(2000);
      await copy.start();
      await it.world.sleep(2000);
      await it.fs.put("files/b", "makes the peers exchange statements");
      await it.world.sleep(5000);
      await it.fs.put("files/b", "and again");
      await expectOriginalServes(it);
    }),

  "a node that has moved keeps its number, and is up within half a minute": () =>
    play(three, async (it) => {
      await it.fs.put("files/a", "first");
      await it.node(1).stop();
      const moved = copyOf(it);
      void moved.start();
      await it.world.sleep(32_000);
      assert.equal(moved.running?.nodeId, 1);
      await it.kill(2);
      await it.fs.put("files/a", "second");
    }),

  "a node that was restored at another address joins as a new one once the old one counts as dead": () =>
    play({ ...three, superNode: { deadAfterMs } }, async (it) => {
      const restored = await oldCopyOf(it);
      it.node(1).kill("power");
      await it.world.sleep(deadAfterMs);
      void restored.supervise();
      await it.world.sleep(20_000);
      assert.equal(restored.running?.nodeId, 4);
    }),

  "a cluster's only machine moves at once": () =>
    play({ nodes: 1, replicas: 1 }, async (it) => {
      await it.fs.put("files/a", "first");
      await it.node(1).stop();
      await it.cluster.superNode.stop();
      await it.cluster.superNode.start();
      const moved = copyOf(it);
      void moved.start();
      await it.world.sleep(2000);
      assert.equal(moved.running?.nodeId, 1);
    }),
};
