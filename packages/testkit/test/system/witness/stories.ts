/** Scenarios for PROTOCOL.md, "A DataNode that went back". Each fails by throwing. */
import assert from "node:assert/strict";
import { play } from "../recovery/disaster.js";

const three = { nodes: 3, replicas: 3 };
const patient = { ...three, dataNode: { witnessWaitMs: Infinity } };
const log = "files/log";

/** Nodes 1 and 2 acknowledge an append while node 3 is down. Then everything stops, and node 1 goes back. */
async function forgetAnAppend(it, { withSuperNode = false, meanwhile = async () => {} } = {}): Promise<void> {
  const { superNode } = it.cluster;
  await it.fs.put(log, "first,");
  await it.kill(3);
  const snapshots = [it.node(1), ...(withSuperNode ? [superNode] : [])].map(({ volume }) => [
    volume,
    volume.snapshot(),
  ]);
  await it.fs.append(log, "second,");
  await meanwhile();
  await it.world.sleep(1000);
  superNode.kill("power");
  await it.kill(1, 2);
  for (const [volume, snapshot] of snapshots) volume.restore(snapshot);
}

async function expectNoOldContent(it): Promise<void> {
  assert.notEqual(await it.read(log), "first,", "the old store has voted");
}

/** Starts whatever is down, as a service manager would, and expects node 1 to be replaced. */
async function expectReplacement(it): Promise<void> {
  for (const server of [it.cluster.superNode, ...it.cluster.dataNodes]) void server.supervise();
  await it.world.sleep(20_000);
  assert.equal(it.node(1).running?.nodeId, it.cluster.dataNodes.length + 1, "the old store is still in use");
}

async function expectAppendSurvives(it): Promise<void> {
  await expectNoOldContent(it);
  await expectReplacement(it);
  assert.equal(await it.read(log), "first,second,");
}

async function expectServed(it): Promise<void> {
  assert.equal(await it.read(log), "first,", "the restart is slow");
}

export const stories = {
  "a restored node waits for the peer that it has voted with": () =>
    play(patient, async (it) => {
      await forgetAnAppend(it);
      await it.restart(1, 3);
      await it.world.sleep(90_000);
      await expectNoOldContent(it);
      await assert.rejects(it.fs.get(log, { timeoutMs: 3000 }), { code: "unavailable" });
      await expectAppendSurvives(it);
    }),

  "a SuperNode that was restored with the node is no witness": () =>
    play(three, async (it) => {
      await forgetAnAppend(it, { withSuperNode: true });
      await it.cluster.superNode.start();
      await it.restart(1, 3);
      await expectAppendSurvives(it);
    }),

  "a restored store is recognized after its counters have caught up": () =>
    play(three, async (it) => {
      await forgetAnAppend(it, { withSuperNode: true });
      for (let starts = 0; starts < 30; starts += 1) {
        await it.node(1).start();
        it.node(1).kill("killed");
      }
      await it.restart(1, 3);
      await expectAppendSurvives(it);
    }),

  "a restored store is recognized although it repeats a start that its witness saw": () =>
    play(three, async (it) => {
      const meanwhile = async () => {
        it.cluster.superNode.kill("power");
        await it.kill(1);
        await it.restart(1);
      };
      await forgetAnAppend(it, { withSuperNode: true, meanwhile });
      await it.restart(1, 3);
      it.node(1).volume.commits += 1000;
      await expectAppendSurvives(it);
    }),

  "a node that stops tells its witnesses of its last votes": () =>
    play(three, async (it) => {
      await it.kill(3);
      it.cluster.superNode.kill("power");
      await it.fs.put(log, "first,");
      await it.world.sleep(100);
      const snapshot = it.node(1).volume.snapshot();
      await it.fs.append(log, "second,");
      await it.node(1).stop();
      it.node(1).volume.restore(snapshot);
      await it.restart(1);
      await expectAppendSurvives(it);
    }),

  "with five replicas, three of the four peers are enough, and two are not": () =>
    play({ ...patient, nodes: 5, replicas: 5 }, async (it) => {
      await it.fs.put(log, "first,");
      it.cluster.superNode.kill("power");
      await it.kill(1, 2, 3, 4, 5);
      await it.restart(1, 2, 3);
      await expectNoOldContent(it);
      await it.restart(4);
      await expectServed(it);
    }),

  "a running SuperNode vouches for nodes whose peer is down": () =>
    play(patient, async (it) => {
      await it.fs.put(log, "first,");
      await it.kill(1, 2, 3);
      await it.restart(1, 2);
      await expectServed(it);
    }),

  "a running peer stands in for one that was down before": () =>
    play(patient, async (it) => {
      await it.fs.put(log, "first,");
      it.cluster.superNode.kill("power");
      await it.kill(3);
      await it.kill(1);
      await it.restart(1);
      await expectServed(it);
    }),

  "a node serves without a witness after a minute, and stops when one returns": () =>
    play(three, async (it) => {
      await forgetAnAppend(it, { withSuperNode: true });
      await it.restart(1, 3);
      await it.world.sleep(50_000);
      await expectNoOldContent(it);
      await it.world.sleep(10_000);
      await expectServed(it);
      await expectReplacement(it);
    }),

  "an idle cluster stores no statements": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(20_000);
      const { commits } = it.node(1).volume;
      await it.world.sleep(20_000);
      assert(it.node(1).volume.commits - commits < 5);
    }),
};
