/** Scenarios for PROTOCOL.md, "A DataNode that went back". Each fails by throwing. */
import assert from "node:assert/strict";
import { lostCommitsWrite } from "@quorumfs/storage";
import { SimulatedDisk } from "../../../src/system/storage/simulated-disk.js";
import { all, large, play } from "../recovery/disaster.js";

const three = { nodes: 3, replicas: 3 };
const patient = { ...three, dataNode: { witnessWaitMs: Infinity } };
/** As with `--witness-wait 60s`. */
const timed = { ...three, dataNode: { witnessWaitMs: 60_000 } };
const hasty = { ...three, dataNode: { witnessWaitMs: 0, retireAfterMs: 5000 } };
const single = { nodes: 1, replicas: 1 };
const log = "files/log";
/** After this time, the nodes of a new cluster have each other as contacts. */
const meetMs = 2000;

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

/** Nodes 1 and 2 acknowledge an append that the copy of node 1 lacks. Node 2 then stays off. */
async function restoreWithoutWitness(
  it,
  snapshot,
  { keepsSuperNode = false, meanwhile = () => {} } = {},
): Promise<void> {
  await it.fs.append(log, "second,");
  await it.world.sleep(1000);
  if (!keepsSuperNode) it.cluster.superNode.kill("power");
  await it.kill(1, 2);
  it.node(1).volume.restore(snapshot);
  meanwhile();
  await it.restart(...[1, 3].filter((id) => !it.node(id).running));
  await it.world.sleep(90_000);
}

/** Cuts the power of all machines, and starts these again. */
async function powerCut(it, ...survivors: number[]): Promise<void> {
  for (const server of [it.cluster.superNode, ...it.cluster.dataNodes]) server.kill("power");
  await it.restart(...survivors);
  await it.world.sleep(62_000);
}

/** Cuts these servers off from nodes 1 and 2. @returns a function that heals the links */
function cutOff(it, ...servers): () => void {
  const heals = servers.flatMap((server) => [1, 2].map((id) => it.separate(server, it.node(id))));
  return () => heals.forEach((heal) => heal());
}

/** The kept versions: the content for each file name. */
async function conflictsOf({ fs }, options = {}): Promise<Record<string, string>> {
  const kept = {};
  for await (const conflict of fs.recovery.conflicts.list()) {
    kept[conflict.name] = Buffer.concat(await all(fs.recovery.conflicts.read(conflict, options))).toString();
  }
  return kept;
}

/** Both histories change three files. Each wins where it has written more often. */
async function fork(it): Promise<void> {
  // A client that has seen a version would write above it.
  const { client: stranger } = await it.cluster.connect();
  const meanwhile = async () => {
    await it.fs.put("files/large", large("before"));
    await it.fs.put("files/untouched", "before");
    for (let count = 0; count < 6; count += 1) await it.fs.put("files/busy", `before ${count}`);
  };
  await it.fs.put("files/untouched", "first");
  await forgetAnAppend(it, { withSuperNode: true, meanwhile });
  await it.restart(1, 3);
  await stranger.put("files/busy", "after");
  for (let count = 0; count < 3; count += 1) {
    await it.fs.append(log, "third,");
    await it.fs.put("files/large", "after");
  }
}

async function expectLosersKept(it): Promise<void> {
  await expectReplacement(it);
  await it.untilLayoutSettled();
  // A start makes the nodes check which chunks they still need.
  await it.kill(2, 3);
  await it.world.sleep(20_000);
  const losers = { [log]: "first,second,", "files/large": large("before").toString(), "files/busy": "after" };
  assert.deepEqual(await conflictsOf(it), losers, "the kept versions are not those that lost");
  assert.equal(await it.read("files/untouched"), "before");
}

/** Kills a server, and leaves the mark that a start without a journal file sets. */
async function loseJournal(server): Promise<void> {
  const disk = new SimulatedDisk({ volume: server.volume, process: server.process });
  await disk.commit([lostCommitsWrite(disk, true)]);
  server.kill("killed");
}

async function superviseAll(it, forMs: number): Promise<void> {
  for (const server of [it.cluster.superNode, ...it.cluster.dataNodes]) void server.supervise();
  await it.world.sleep(forMs);
}

async function eventKinds({ fs }): Promise<string[]> {
  return (await fs.events()).events.map(({ kind }) => kind);
}

/** Three disks of one machine, with a copy each. */
function onOneMachine(story): Promise<void> {
  const dataNode: { machine?: string } = {};
  return play({ ...three, dataNode }, async (it) => {
    dataNode.machine = "only";
    await it.kill(1, 2, 3);
    await it.restart(1, 2, 3);
    await story(it);
  });
}

/** Starts node 1 on another port than the one that it advertises. */
async function unreachable(dataNode: { port?: number; advertise?: string }, start: () => Promise<void>): Promise<void> {
  Object.assign(dataNode, { port: 7999, advertise: "node1:7001" });
  await start();
  delete dataNode.port;
  delete dataNode.advertise;
}

export const stories = {
  "a DataNode that has lost its journal is replaced": () =>
    play(three, async (it) => {
      await loseJournal(it.node(1));
      await expectReplacement(it);
    }),

  "a single SuperNode that has lost its journal changes nothing until it is reseeded": () =>
    play(three, async (it) => {
      await loseJournal(it.cluster.superNode);
      await it.cluster.superNode.start();
      await it.world.sleep(3000);
      await assert.rejects(it.fs.buckets.create("more"), /reseed/);
      await it.fs.superNodes.reseed();
      await it.world.sleep(3000);
      await it.fs.buckets.create("more");
    }),

  "one of several SuperNodes that has lost its journal votes only after it has joined again": () =>
    play(three, async (it) => {
      const { cluster, world } = it;
      const join = cluster.endpoints;
      const [second, third] = [cluster.addSuperNode(), cluster.addSuperNode()];
      for (const server of [second, third]) {
        cluster.flags.set(server.machine, { join });
        await server.start();
      }
      const hasLeader = () => world.sleep(8000).then(() => cluster.superNodes.some(({ running }) => running?.isLeader));
      assert(await hasLeader());
      third.kill("killed");
      await loseJournal(second);
      void second.start();
      assert(!(await hasLeader()), "the old store has voted");
      void third.start();
      assert(await hasLeader());
      third.kill("killed");
      assert(await hasLeader());
    }),

  "a witness that returns too late keeps the versions that lose, until they are dropped": () =>
    play(hasty, async (it) => {
      await fork(it);
      await expectLosersKept(it);
      const { conflicts } = it.fs.recovery;
      for (const conflict of await all(conflicts.list())) await conflicts.drop(conflict);
      assert.deepEqual(await conflictsOf(it), {});
      await it.world.sleep(10_000);
      assert.equal(it.node(2).volume.files.size, 0);
    }),

  "an encrypted version that loses keeps its data key, and is not handed out as content": () =>
    play(hasty, async (it) => {
      const attributes = { "s3:envelope": "wrapped" };
      const meanwhile = () => it.fs.put(log, "ciphertext", { attributes, ciphertext: true });
      // The first one changes the SuperNode's store, whose snapshot would then need a reseed.
      await meanwhile();
      await it.world.sleep(3000);
      await forgetAnAppend(it, { withSuperNode: true, meanwhile });
      await it.restart(1, 3);
      for (let count = 0; count < 4; count += 1) await it.fs.put(log, "after");
      await expectReplacement(it);
      await it.untilLayoutSettled();
      await assert.rejects(conflictsOf(it), /is encrypted/);
      const kept = await conflictsOf(it, { ciphertext: true });
      assert.deepEqual(kept, { [log]: `${JSON.stringify(attributes)}\nciphertext` });
    }),

  "versions that lose before the fork is known are kept too": () =>
    play(hasty, async (it) => {
      await fork(it);
      await it.kill(1);
      await it.restart(2);
      await it.world.sleep(20_000);
      await expectLosersKept(it);
    }),

  "versions that lose are kept although the old store is replaced without ever meeting its witness": () =>
    play(hasty, async (it) => {
      await fork(it);
      await it.kill(1, 3);
      await it.restart(2, 3);
      await it.cluster.superNode.start();
      await it.add(1);
      await it.world.sleep(20_000);
      await it.fs.layout.remove(1, { lost: true });
      await it.untilLayoutSettled();
      await it.world.sleep(5000);
      assert.equal((await conflictsOf(it))[log], "first,second,", "the kept versions are gone");
    }),

  "versions that lose are kept although the old store is wiped before its witness returns": () =>
    play(hasty, async (it) => {
      await fork(it);
      await it.kill(1);
      it.node(1).volume.lose();
      await it.cluster.superNode.start();
      await it.restart(1, 2);
      await it.world.sleep(20_000);
      await it.untilLayoutSettled();
      assert.equal((await conflictsOf(it))[log], "first,second,", "the kept versions are gone");
    }),

  "a witness that was replaced while it was away keeps the versions that lose": () =>
    play(
      { ...three, dataNode: { ...hasty.dataNode, uploadLeaseMs: 12_000 }, superNode: { deadAfterMs: 20_000 } },
      async (it) => {
        await fork(it);
        await it.cluster.superNode.start();
        await it.add(1);
        await it.world.sleep(30_000);
        await it.untilLayoutSettled();
        const { shares } = await it.fs.layout.show();
        assert.equal(shares.find(({ node }) => node === 2).partitions, 0);
        void it.node(2).start();
        await it.world.sleep(60_000);
        const losers = { [log]: "first,second,", "files/large": large("before").toString() };
        const kept = await conflictsOf(it).catch(() => ({}));
        assert.deepEqual({ ...kept, ...losers }, kept, "the kept versions are gone");
      },
    ),

  "the loss of a node that was checked leaves no conflicts": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      await it.kill(2);
      for (let count = 0; count < 20; count += 1) await it.fs.append(log, "more,");
      await it.kill(1);
      await it.restart(2);
      await it.add(1);
      await it.fs.append(log, "last,");
      await it.fs.layout.remove(1, { lost: true });
      await it.untilLayoutSettled();
      assert.deepEqual(await conflictsOf(it), {});
    }),

  "no retired chunk is deleted until a fork is merged": () =>
    play(hasty, async (it) => {
      await fork(it);
      await it.restart(2);
      await it.fs.put("files/other", large("other"));
      const { size } = it.node(2).volume.files;
      await it.fs.put("files/other", "small");
      await it.world.sleep(30_000);
      assert.equal(it.node(2).volume.files.size, size, "a chunk was deleted");
    }),

  "an old store that already votes is recognized by a witness that cannot call it": () => {
    const dataNode = { witnessWaitMs: 0 };
    return play({ ...three, dataNode }, async (it) => {
      await forgetAnAppend(it, { withSuperNode: true });
      await unreachable(dataNode, () => it.restart(1));
      await it.restart(2);
      await it.world.sleep(5000);
      assert(it.cluster.logs.counts.has("witness.store-went-back"), "the old store is still in use");
    });
  },

  "a node that waits for ever trusts no stand-in, which may have been cut off from it": () =>
    play(patient, async (it) => {
      await it.fs.put(log, "first,");
      // The last thing that node 3 hears from node 1 is that node 2 is down.
      const healPeer = it.separate(it.node(1), it.node(2));
      await it.fs.put("files/other", "other");
      await it.world.sleep(10_000);
      const heal = cutOff(it, it.cluster.superNode, it.node(3));
      // The store has not yet noticed that it has lost these contacts.
      const snapshot = it.node(1).volume.snapshot();
      healPeer();
      // Statements that are still under way would arrive when the links heal.
      await it.world.sleep(60_000);
      await it.fs.append(log, "second,");
      await it.world.sleep(1000);
      await it.kill(1, 2);
      it.node(1).volume.restore(snapshot);
      heal();
      await it.restart(1);
      await it.world.sleep(10_000);
      assert.doesNotMatch(await it.read(log), /first/, "the old store has voted");
      await expectAppendSurvives(it);
    }),

  "a restored node waits for the peer that it has voted with": () =>
    play(patient, async (it) => {
      await forgetAnAppend(it);
      await it.restart(1, 3);
      await it.world.sleep(90_000);
      await expectNoOldContent(it);
      assert(it.cluster.logs.counts.has("witness.waiting"));
      await expectAppendSurvives(it);
    }),

  "a peer's internal error is logged, and is no testimony": () =>
    play(patient, async (it) => {
      await forgetAnAppend(it);
      const mend = it.breakMethod("Witness", 1, 2);
      await it.restart(1, 2, 3);
      await it.world.sleep(10_000);
      await it.kill(2);
      assert.doesNotMatch(await it.read(log), /first/, "the old store has voted");
      assert(it.cluster.logs.counts.has("witness.peer-failed"));
      mend();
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

  "a witness learns of a short run although it cannot call the node back": () => {
    const dataNode = {};
    return play({ ...three, dataNode }, async (it) => {
      await it.fs.put(log, "first,");
      it.cluster.superNode.kill("power");
      await it.node(1).stop();
      const snapshot = it.node(1).volume.snapshot();
      await unreachable(dataNode, () => it.node(1).start());
      await it.node(1).stop();
      it.node(1).volume.restore(snapshot);
      await expectReplacement(it);
    });
  },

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
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      await it.kill(1, 2, 3);
      await it.restart(1, 2);
      await expectServed(it);
    }),

  "a running peer stands in for one that was down before": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      it.cluster.superNode.kill("power");
      await it.kill(3);
      await it.kill(1);
      await it.restart(1);
      await expectServed(it);
    }),

  "a restored node keeps waiting if its witness was off when the copy was made": () =>
    play(timed, async (it) => {
      await it.world.sleep(meetMs);
      await forgetAnAppend(it, { withSuperNode: true });
      await it.restart(1, 3);
      await it.world.sleep(90_000);
      await expectAppendSurvives(it);
    }),

  "copied files keep waiting, although their witness went off when they were copied": () =>
    play(timed, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(meetMs);
      it.node(3).kill("power");
      const meanwhile = () => it.cluster.origins.set(it.node(1).machine, "copy");
      await restoreWithoutWitness(it, it.node(1).volume.snapshot(), { meanwhile });
      await expectAppendSurvives(it);
    }),

  "the DataNodes of one machine are no witnesses of each other": () => {
    const dataNode = { ...timed.dataNode, machine: undefined };
    return play({ ...three, dataNode }, async (it) => {
      dataNode.machine = "shared";
      await it.kill(1, 2);
      await it.restart(1, 2);
      await it.world.sleep(meetMs);
      await powerCut(it, 1, 2);
      assert(await it.fs.recovery.trustStore(1), "the old store has voted");
    });
  },

  "a copy of an idle node is exposed by a witness that has gone off since": () =>
    play(timed, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(25_000);
      const snapshot = it.node(1).volume.snapshot();
      await it.world.sleep(11_000);
      it.node(3).kill("power");
      await restoreWithoutWitness(it, snapshot);
      await expectAppendSurvives(it);
    }),

  "a copy of a stopped node keeps waiting if its witness was stopped first": () =>
    play(timed, async (it) => {
      await it.fs.put(log, "first,");
      await it.node(3).stop();
      await it.world.sleep(3000);
      await it.node(1).stop();
      const snapshot = it.node(1).volume.snapshot();
      await it.restart(1);
      await restoreWithoutWitness(it, snapshot);
      await expectAppendSurvives(it);
    }),

  "a SuperNode and a peer that were cut off when the copy was made do not stand in": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      // The last thing that node 3 hears from node 1 is that node 2 is down.
      const healPeer = it.separate(it.node(1), it.node(2));
      await it.world.sleep(15_000);
      const heal = cutOff(it, it.cluster.superNode, it.node(3));
      healPeer();
      await it.world.sleep(30_000);
      await restoreWithoutWitness(it, it.node(1).volume.snapshot(), { keepsSuperNode: true, meanwhile: heal });
      assert.doesNotMatch(await it.read(log), /first/, "the old store has voted");
      await expectAppendSurvives(it);
    }),

  "a witness that went back itself does not count": () =>
    play({ ...timed, nodes: 5, replicas: 5 }, async (it) => {
      await it.fs.put(log, "first,");
      await it.kill(5);
      const older = it.node(2).volume.snapshot();
      await it.world.sleep(15_000);
      const newer = it.node(1).volume.snapshot();
      await it.kill(2);
      await it.fs.append(log, "second,");
      it.cluster.superNode.kill("power");
      await it.kill(1, 3, 4);
      it.node(1).volume.restore(newer);
      it.node(2).volume.restore(older);
      await it.restart(1, 2, 5);
      await it.world.sleep(90_000);
      assert(await it.fs.recovery.trustStore(1), "the old store has voted");
    }),

  "a disk image is not taken for a power cut, although its witness went off when it was made": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(meetMs);
      it.node(3).kill("power");
      await restoreWithoutWitness(it, it.node(1).volume.snapshot());
      await expectAppendSurvives(it);
    }),

  "after a power cut, two of three machines serve once an operator trusts them, and three without any step": () =>
    play(three, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(meetMs);
      await powerCut(it, 1, 2, 3);
      await expectServed(it);
      await powerCut(it, 1, 2);
      await expectNoOldContent(it);
      for (const id of [1, 2]) assert(await it.fs.recovery.trustStore(id));
      await it.world.sleep(2000);
      await expectServed(it);
    }),

  "with a time to wait, two of three machines come back alone after each power cut": () =>
    play(timed, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(30_000);
      for (let cuts = 0; cuts < 2; cuts += 1) {
        // A start that ends while it waits changes nothing.
        for (const server of [it.cluster.superNode, ...it.cluster.dataNodes]) server.kill("power");
        await it.restart(1);
        await it.world.sleep(5000);
        await powerCut(it, 1, 2);
        await expectServed(it);
      }
    }),

  "with a time to wait, three of five machines come back alone, although they have stopped a moment apart": () =>
    play({ ...timed, nodes: 5, replicas: 5 }, async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(2000);
      for (const id of [1, 2, 3, 4, 5]) {
        await it.node(id).stop();
        await it.world.sleep(200);
      }
      await powerCut(it, 1, 2, 5);
      await expectServed(it);
    }),

  "a single machine comes back without a dead disk, although another was out before": () =>
    onOneMachine(async (it) => {
      await it.fs.put(log, "first,");
      await it.kill(2);
      await powerCut(it, 1, 2);
      await expectServed(it);
    }),

  "a node serves without a witness once an operator trusts it, and stops when one returns": () =>
    play(three, async (it) => {
      await it.world.sleep(meetMs);
      await forgetAnAppend(it, { withSuperNode: true });
      await it.restart(1, 3);
      await it.world.sleep(70_000);
      const [{ process }] = await it.fs.checkup.processes({ nodes: [1] });
      assert.equal(process.awaited, "DataNode 2 at node2:7001");
      assert.deepEqual([await it.fs.recovery.trustStore(1), await it.fs.recovery.trustStore(1)], [true, false]);
      await it.fs.recovery.trustStore(3);
      await it.world.sleep(2000);
      await expectServed(it);
      await expectReplacement(it);
    }),

  "a whole cluster that was restored from snapshots of different moments goes on once it is forgiven": () => {
    const dataNode = { forgiveStore: false };
    return play({ ...three, dataNode }, async (it) => {
      const { superNode, dataNodes, flags } = it.cluster;
      const snapshots = [];
      for (const { volume } of dataNodes) {
        await it.fs.append(log, "more,");
        await it.world.sleep(2000);
        snapshots.push(volume.snapshot());
      }
      superNode.kill("killed");
      await it.kill(1, 2, 3);
      for (const { volume } of dataNodes) volume.restore(snapshots.shift());
      await it.restart(1, 2, 3);
      assert.match(await it.read(log), /unavailable/);
      await it.kill(1, 2, 3);
      dataNode.forgiveStore = true;
      await it.restart(1, 2, 3);
      superNode.volume.lose();
      flags.set(superNode.machine, { reseedFrom: dataNodes.map(({ running }) => running.address) });
      await superNode.start();
      await it.world.sleep(10_000);
      await it.kill(1, 2, 3);
      dataNode.forgiveStore = false;
      await it.restart(1, 2, 3);
      assert.deepEqual(
        dataNodes.map(({ running }) => running?.nodeId),
        [1, 2, 3],
      );
      assert.equal(await it.read(log), "more,more,more,");
    });
  },

  "a whole cluster that was restored with its SuperNode goes on with that store": () =>
    play({ ...three, dataNode: { forgiveStore: true } }, async (it) => {
      const { superNode, dataNodes } = it.cluster;
      const { accessKey } = await it.fs.keys.create("app", { allow: ["read:*"] });
      const servers = [dataNodes[0], dataNodes[1], superNode, dataNodes[2]];
      const snapshots = [];
      for (const { volume } of servers) {
        await it.fs.append(log, "more,");
        await it.fs.buckets.create(`bucket-${snapshots.length}`);
        await it.world.sleep(11_000);
        snapshots.push(volume.snapshot());
      }
      superNode.kill("killed");
      await it.kill(1, 2, 3);
      for (const { volume } of servers) volume.restore(snapshots.shift());
      await superviseAll(it, 5000);
      await it.connect();
      await it.fs.superNodes.reseed();
      await it.world.sleep(15_000);
      assert.match(await it.read(log), /^more,more,/);
      assert((await it.fs.status()).ready);
      assert.equal((await it.fs.keys.list()).find(({ enabled }) => enabled)?.pairs[0].accessKey, accessKey);
    }),

  "a forgiven store is accepted by a SuperNode that has seen more of it, and checked again at its next start": () => {
    const dataNode = { forgiveStore: false };
    return play({ nodes: 2, replicas: 1, dataNode }, async (it) => {
      const restoreAll = async () => {
        const snapshots = it.cluster.dataNodes.map(({ volume }) => volume.snapshot());
        await it.fs.put(log, "lost");
        await it.world.sleep(2000);
        await it.kill(1, 2);
        for (const { volume } of it.cluster.dataNodes) volume.restore(snapshots.shift());
      };
      await it.fs.put(log, "first,");
      await restoreAll();
      dataNode.forgiveStore = true;
      // The first start ends once the store is forgiven.
      await it.restart(1, 2);
      await it.restart(1, 2);
      assert.equal(await it.read(log), "first,", "the forgiven store is refused again");
      dataNode.forgiveStore = false;
      await restoreAll();
      await superviseAll(it, 5000);
      await expectNoOldContent(it);
    });
  },

  "a single machine goes on with an old copy of its DataNode, under an incarnation that it has not had": () =>
    play(single, async (it) => {
      const { volume } = it.node(1);
      await it.fs.put(log, "first,");
      const snapshot = volume.snapshot();
      for (let starts = 0; starts < 8; starts += 1) {
        await it.kill(1);
        await it.restart(1);
      }
      await it.fs.append(log, "second,");
      await it.kill(1);
      volume.restore(snapshot);
      await superviseAll(it, 3000);
      assert.equal(await it.read(log), "first,", "the copy does not start");
      assert.equal((await it.fs.status()).nodes[0].incarnation, 10);
      assert((await eventKinds(it)).includes("node.restored"));
    }),

  "a single machine goes on with an old copy of its SuperNode, and with a DataNode that has lost its journal": () =>
    play(single, async (it) => {
      const { superNode } = it.cluster;
      const snapshot = superNode.volume.snapshot();
      await it.fs.buckets.create("later");
      await it.fs.put("later/a", "kept");
      superNode.kill("killed");
      await loseJournal(it.node(1));
      superNode.volume.restore(snapshot);
      await superviseAll(it, 15_000);
      await it.connect();
      assert.equal((await it.fs.status()).condition, "ready", "the copy does not start");
      assert.equal(await it.read("later/a"), "kept");
      assert((await eventKinds(it)).includes("supernode.reseeded"));
    }),

  "a single machine goes on with disks that were copied at different moments": () =>
    onOneMachine(async (it) => {
      const snapshots = [];
      for (const { volume } of it.cluster.dataNodes) {
        await it.fs.append(log, "more,");
        await it.world.sleep(2000);
        snapshots.push(volume.snapshot());
      }
      await it.kill(1, 2, 3);
      for (const { volume } of it.cluster.dataNodes) volume.restore(snapshots.shift());
      await superviseAll(it, 15_000);
      assert.match(await it.read(log), /^more,more,/, "the copy does not start");
    }),

  "a single machine replaces one old disk, although its other disks start late": () =>
    onOneMachine(async (it) => {
      // By then, the SuperNode has stored the node's commits.
      await forgetAnAppend(it, { meanwhile: () => it.world.sleep(11_000) });
      for (const server of [it.cluster.superNode, it.node(1), it.node(3)]) void server.supervise();
      await it.world.sleep(20_000);
      await expectAppendSurvives(it);
    }),

  "a copy from when the cluster was one machine is not forgiven": () =>
    play(single, async (it) => {
      await it.fs.put(log, "first,");
      const snapshot = it.node(1).volume.snapshot();
      await it.add(1);
      await it.kill(1);
      await it.restart(1);
      await it.kill(1);
      it.node(1).volume.restore(snapshot);
      await superviseAll(it, 10_000);
      await expectNoOldContent(it);
    }),

  "a store that knows of other machines is not forgiven by a SuperNode from before them": () =>
    play(single, async (it) => {
      const { superNode } = it.cluster;
      const snapshot = superNode.volume.snapshot();
      await it.add(1);
      await it.world.sleep(2000);
      superNode.kill("killed");
      await it.kill(2);
      await loseJournal(it.node(1));
      superNode.volume.restore(snapshot);
      for (const server of [superNode, it.node(1)]) void server.supervise();
      await it.world.sleep(10_000);
      assert.equal(it.node(1).running, undefined, "the old store has started");
    }),

  "a SuperNode from when the cluster was one machine waits for the operator": () =>
    play(single, async (it) => {
      const { superNode } = it.cluster;
      const snapshot = superNode.volume.snapshot();
      await it.add(1);
      await it.world.sleep(2000);
      superNode.kill("killed");
      superNode.volume.restore(snapshot);
      await superviseAll(it, 20_000);
      await it.connect();
      assert((await it.fs.status()).outdated, "the old store was reseeded");
    }),

  "an idle single machine stores no statements": () =>
    onOneMachine(async (it) => {
      await it.fs.put(log, "first,");
      await it.world.sleep(20_000);
      const { commits } = it.node(1).volume;
      await it.world.sleep(20_000);
      assert(it.node(1).volume.commits - commits < 5);
    }),
};
