/** Hand-written ways to miss a chunk or a KEEP (PROTOCOL.md, "Keeping chunks in place"). No scrub runs in them. */
import assert from "node:assert/strict";
import { untilInSync } from "../../../src/system/check/in-sync.js";
import { all, large, play } from "../recovery/disaster.js";

const dataNode = { scrubPeriodMs: 0, retireAfterMs: 1000 };
const three = { nodes: 3, replicas: 3, partitions: 2, dataNode };
const four = { ...three, nodes: 4, partitions: 8 };
const names = Array.from({ length: 6 }, (_, index) => `box/file${index}`);

async function fill({ fs }): Promise<void> {
  for (const name of names) await fs.put(name, large(name));
}

async function create(disaster, options = {}): Promise<void> {
  await disaster.fs.buckets.create("box", options);
  await inSync(disaster);
}

function inSync({ world, fs, cluster }): Promise<void> {
  const idsInUse = () => cluster.dataNodes.map(({ latest }) => latest.nodeId);
  return untilInSync({ world, admin: fs, withinMs: 60_000, idsInUse });
}

function pieces({ cluster }): number {
  return cluster.dataNodes.reduce((sum, { volume }) => sum + volume.files.size, 0);
}

async function syncOf({ fs }, node: number) {
  return (await fs.nodes()).find(({ id }) => id === node).load.sync;
}

/** The names of the files that `state` lists as under-replicated, after checking that it blames this node. */
async function lackingOn({ fs }, node: number, options = {}): Promise<string[]> {
  const files = await all(fs.state({ health: "under_replicated", ...options }));
  for (const { behind, holders } of files) assert.deepEqual([behind, holders.includes(node)], [[node], false]);
  return files.map(({ name }) => name);
}

/** Large enough to be coded. */
const codable = Buffer.alloc(2 ** 18 + 1, "shards");
const coded = { store: { scheme: "2+1", afterMs: 0 } };

/** Adds a fourth node to three, and starts to move everything off the first. */
async function drainFirst(disaster, beforeMove = () => undefined): Promise<void> {
  await disaster.add(1);
  await disaster.world.sleep(2000);
  beforeMove();
  await disaster.fs.layout.drain(1);
}

/** @returns a function that makes room again */
function fillDisk(disaster, node: number): () => void {
  const { volume } = disaster.node(node);
  volume.totalBytes = 2 ** 16;
  return () => (volume.totalBytes = 2 ** 30);
}

/** Cuts a node off from all but the SuperNode, so that it stays "up", and gives it time to heal afterwards. */
async function whileCutOff({ cluster, world }, node: number, action: (fs) => Promise<void>): Promise<void> {
  const { client, process } = await cluster.connect();
  await world.sleep(15_000);
  const { machine } = cluster.dataNodes[node - 1];
  const others = [process, ...cluster.dataNodes].map((other) => other.machine).filter((other) => other !== machine);
  const setLinks = (state: "block" | "heal") => {
    for (const other of others) {
      cluster.network.links[state](other, machine);
      cluster.network.links[state](machine, other);
    }
  };
  setLinks("block");
  await world.sleep(15_000);
  await action(client);
  await world.sleep(45_000);
  setLinks("heal");
  await world.sleep(90_000);
}

/** Kills all nodes at the moment when two have voted for a change, so that nobody sends its KEEP. */
async function crashAfterVote(disaster, change: () => Promise<unknown>, whileDown?: () => void): Promise<void> {
  const { dataNodes } = disaster.cluster;
  const recordsOf = ({ volume }) => JSON.stringify([...volume.rows("records").entries()]);
  const before = dataNodes.map(recordsOf);
  change().catch(() => undefined);
  while (dataNodes.filter((node, at) => recordsOf(node) !== before[at]).length < 2) await disaster.world.sleep(0.02);
  await disaster.kill(1, 2, 3);
  whileDown?.();
  await disaster.restart(1, 2, 3);
  await disaster.world.sleep(30_000);
}

/** Counts the messages between nodes that name one of the files. */
function countMentions({ cluster }): { count: number } {
  const mentions = { count: 0 };
  cluster.network.observe = (path, message) => {
    const text = JSON.stringify(message, (_, value) => (ArrayBuffer.isView(value) ? undefined : value));
    if (!path.includes("SuperNode") && /"file\d"/.test(text)) mentions.count += 1;
  };
  return mentions;
}

export const stories = {
  "a node with a full disk owes its chunks, also after a restart, until it has room": () =>
    play({ ...four, dataNode: { ...dataNode, compareEveryMs: 3_600_000 } }, async (disaster) => {
      await create(disaster);
      await disaster.world.sleep(20_000);
      const makeRoom = fillDisk(disaster, 4);
      await disaster.world.sleep(3000);
      await fill(disaster);
      await disaster.world.sleep(3000);
      const owed = 3 * names.length - pieces(disaster);
      assert(owed > 0);
      const { state, behindChunks, obstacle } = await syncOf(disaster, 4);
      assert.deepEqual({ state, behindChunks }, { state: "catching_up", behindChunks: owed }, "nothing is owed");
      assert.match(obstacle, /nearly full/);
      const listed = await all(disaster.fs.state({ health: "under_replicated" }));
      assert.equal(listed.filter(({ behind }) => behind.includes(4)).length, owed);
      await disaster.kill(4);
      await disaster.restart(4);
      assert.equal((await syncOf(disaster, 4)).behindChunks, owed);
      makeRoom();
      await inSync(disaster);
      assert.equal(pieces(disaster), 3 * names.length);
    }),

  // A full disk also refuses votes, and then a comparison finds the chunks too.
  "a node that votes but refuses chunks owes them without a comparison": () =>
    play({ ...three, dataNode: { ...dataNode, compareEveryMs: 3_600_000 } }, async (disaster) => {
      await create(disaster);
      for (const name of names) await disaster.fs.put(`${name}.small`, Buffer.from(name));
      await disaster.world.sleep(20_000);
      disaster.node(3).volume.refusesFiles = true;
      await fill(disaster);
      await disaster.world.sleep(3000);
      assert.equal((await syncOf(disaster, 3)).behindChunks, names.length, "nothing is owed");
    }),

  "state shows all files that lack a copy, also if they are more than a node names at once": () =>
    play(three, async (disaster) => {
      const { fs } = disaster;
      const many = Array.from({ length: 260 }, (_, index) => `box/many/${100 + index}`);
      await create(disaster);
      await fill(disaster);
      await disaster.world.sleep(1000);
      disaster.node(3).volume.refusesFiles = true;
      await Promise.all([...many, "box/other"].map((name) => fs.put(name, large("content"))));
      await disaster.world.sleep(2000);
      assert.deepEqual(await lackingOn(disaster, 3, { prefix: "many/" }), many);
      assert.deepEqual(await lackingOn(disaster, 3, { after: many[4], limit: 2 }), many.slice(5, 7));
      const { files, underReplicated } = await fs.state({ totalsOnly: true }).totals();
      assert.deepEqual([files, underReplicated], [names.length + many.length + 1, many.length + 1]);
    }),

  "a node that was cut off finds the chunks that it has missed": () =>
    play(four, async (disaster) => {
      await create(disaster);
      await whileCutOff(disaster, 4, (fs) => fill({ fs }));
      assert.equal(pieces(disaster), 3 * names.length, "copies are missing");
    }),

  "a node that was cut off finds the deletes that it has missed": () =>
    play(four, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await whileCutOff(disaster, 4, async (fs) => {
        for (const name of names) await fs.delete(name);
      });
      assert.equal(pieces(disaster), 0, "copies are left");
    }),

  "a node that lacks shards is not in sync until it has them": () =>
    play({ ...three, replicas: 1, partitions: 8 }, async (disaster) => {
      await create(disaster, coded);
      await disaster.fs.put(names[0], codable);
      // No KEEP can make this node owe anything, since it is no replica of the chunk.
      const node = [1, 2, 3].find((id) => disaster.node(id).volume.files.size === 0);
      await disaster.world.sleep(5000);
      const { volume } = disaster.node(node);
      await disaster.node(node).stop();
      volume.loseChunks();
      for (const table of volume.tables.keys()) if (table.startsWith("chunk")) volume.tables.delete(table);
      volume.refusesFiles = true;
      await disaster.restart(node);
      await disaster.world.sleep(20_000);
      const { state, behindChunks } = await syncOf(disaster, node);
      assert.deepEqual({ state, behindChunks }, { state: "catching_up", behindChunks: 1 }, "nothing is owed");
      assert.deepEqual(await lackingOn(disaster, node), [names[0]]);
      assert.equal((await disaster.fs.state({ totalsOnly: true }).totals()).underReplicated, 1);
      volume.refusesFiles = false;
      await inSync(disaster);
      assert.equal(pieces(disaster), 3);
    }),

  "an owed chunk is not fetched once its file is deleted": () =>
    play({ ...three, dataNode: { scrubPeriodMs: 0 } }, async (disaster) => {
      await create(disaster);
      await disaster.node(3).stop();
      await fill(disaster);
      const makeRoom = fillDisk(disaster, 3);
      await disaster.world.sleep(5000);
      await disaster.restart(3);
      await disaster.world.sleep(5000);
      assert.equal((await syncOf(disaster, 3)).behindChunks, names.length);
      // It misses the KEEPs, and so do the digests: all that it knows is its tasks.
      await disaster.node(3).stop();
      for (const name of names) await disaster.fs.delete(name);
      await disaster.world.sleep(15_000);
      makeRoom();
      await disaster.restart(3);
      await inSync(disaster);
      assert.equal(disaster.node(3).volume.files.size, 0, "the chunks were spread");
    }),

  "a node that stays full is in sync once the files that it lacks are deleted": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await disaster.node(3).stop();
      await fill(disaster);
      fillDisk(disaster, 3);
      await disaster.world.sleep(5000);
      await disaster.restart(3);
      await disaster.world.sleep(5000);
      assert.equal((await syncOf(disaster, 3)).behindChunks, names.length);
      for (const name of names) await disaster.fs.delete(name);
      await disaster.world.sleep(15_000);
      assert.equal((await syncOf(disaster, 3)).behindChunks, 0, "deleted chunks are owed");
      await inSync(disaster);
    }),

  "a chunk that no running node has stays owed, and is fetched when its holder returns": () =>
    play(three, async (disaster) => {
      await create(disaster);
      const makeRoom = fillDisk(disaster, 3);
      await disaster.world.sleep(3000);
      await fill(disaster);
      await disaster.world.sleep(1000);
      await disaster.kill(1, 2);
      const { files } = disaster.node(2).volume;
      disaster.node(2).volume.loseChunks();
      makeRoom();
      await disaster.restart(2);
      await disaster.world.sleep(30_000);
      assert.match((await syncOf(disaster, 3)).obstacle, /no running DataNode has 6 of/);
      assert.equal(files.size, names.length);
      await disaster.restart(1);
      await disaster.world.sleep(5000);
      assert.equal(disaster.node(3).volume.files.size, names.length);
    }),

  "the replicas of a file send the KEEP that a crash has lost": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await disaster.fs.put(names[0], large("deleted"));
      await disaster.world.sleep(15_000);
      await crashAfterVote(disaster, () => disaster.fs.delete(names[0], { timeoutMs: 1000 }));
      assert.equal(pieces(disaster), 0, "copies are left");
    }),

  "the chunks of a purged version go although its coordinator has crashed": () =>
    play(three, async (disaster) => {
      await create(disaster, { versioning: "enabled" });
      const { versionId } = (await disaster.fs.put(names[0], large("purged"))).file;
      await disaster.fs.put(names[0], "current");
      await disaster.world.sleep(15_000);
      await crashAfterVote(disaster, () => disaster.fs.delete(names[0], { versionId, timeoutMs: 1000 }));
      assert.equal(pieces(disaster), 0, "copies are left");
    }),

  "the nodes stay in sync while the versions of a file are purged one after the other": () =>
    play(three, async (disaster) => {
      const { fs, world } = disaster;
      await create(disaster, { versioning: "enabled" });
      const versionIds: string[] = [];
      for (let count = 0; count < 40; count += 1)
        versionIds.push((await fs.put(names[0], large("old"))).file.versionId);
      // Each read of the history is overtaken by the next removal.
      for (const untilMs = world.nowMs + 2000; world.nowMs < untilMs;) {
        versionIds.push((await fs.put(names[0], large("new"))).file.versionId);
        await fs.delete(names[0], { versionId: versionIds.shift() });
        for (const { load } of await fs.nodes()) assert(load.sync.state !== "comparing", "a node is not in sync");
      }
      await world.sleep(15_000);
      assert.equal(pieces(disaster), 3 * versionIds.length, "copies are left");
    }),

  "the chunks of an older version stay": () =>
    play(three, async (disaster) => {
      await create(disaster, { versioning: "enabled" });
      for (const label of ["older", "newer"]) await disaster.fs.put(names[0], large(label));
      await disaster.world.sleep(15_000);
      assert.equal(pieces(disaster), 6, "copies are missing");
    }),

  "a KEEP stays owed while all holders of a partition are away": () =>
    play({ ...three, replicas: 1, partitions: 8 }, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await disaster.world.sleep(15_000);
      await disaster.kill(3);
      const failed: string[] = [];
      for (const name of names) await disaster.fs.delete(name, { timeoutMs: 500 }).catch(() => failed.push(name));
      await disaster.world.sleep(15_000);
      await disaster.restart(3);
      for (const name of failed) await disaster.fs.delete(name);
      await disaster.world.sleep(15_000);
      assert.equal(pieces(disaster), 0, "copies are left");
    }),

  "the digests are rebuilt after a release that does not update them": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await disaster.node(3).stop();
      await fill(disaster);
      await disaster.world.sleep(15_000);
      for (const node of [1, 2]) {
        await disaster.node(node).stop();
        disaster.node(node).volume.tables.delete("chunk-digests");
        disaster.node(node).volume.rows("node").set("summarized", undefined);
      }
      await disaster.restart(1, 2, 3);
      await inSync(disaster);
      assert.equal(pieces(disaster), 3 * names.length, "copies are missing");
    }),

  "the chunks go whose KEEP an earlier release has lost": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await disaster.fs.put(names[0], large("deleted"));
      await disaster.world.sleep(15_000);
      const forgetTasks = () => {
        for (const { volume } of disaster.cluster.dataNodes) {
          volume.tables.delete("chunk-duties");
          volume.rows("upkeep").set("chunk-digests", undefined);
        }
      };
      await crashAfterVote(disaster, () => disaster.fs.delete(names[0], { timeoutMs: 1000 }), forgetTasks);
      assert.equal(pieces(disaster), 0, "copies are left");
    }),

  "a KEEP goes to the holders of the old and new chunks, and to no other node": () =>
    play({ ...four, nodes: 9, partitions: 16 }, async (disaster) => {
      const { fs, world, cluster } = disaster;
      await create(disaster);
      await fs.put("box/warm", large("the lanes open with their first call"));
      let keeps = 0;
      cluster.network.observe = (path, message) => {
        if (path.endsWith("/KeepChunks") && message.owner) keeps += 1;
        keeps += message.calls?.filter(({ call }) => call.$case === "keep").length ?? 0;
      };
      const steps = [
        { change: () => fs.put(names[0], large("first")), keepsMax: 3, copies: 6 },
        { change: () => fs.put(names[0], large("second")), keepsMax: 6, copies: 6 },
        { change: () => fs.delete(names[0]), keepsMax: 3, copies: 3 },
      ];
      for (const { change, keepsMax, copies } of steps) {
        await world.sleep(1000);
        keeps = 0;
        await change();
        await world.sleep(4000);
        assert(keeps > 0 && keeps <= keepsMax, `${keeps} notices were sent`);
        assert.equal(pieces(disaster), copies, "copies are left");
      }
    }),

  "a move waits for the chunks, also across a restart of the new node": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await drainFirst(disaster, () => void (disaster.node(4).volume.refusesFiles = true));
      await disaster.world.sleep(5000);
      await disaster.kill(4);
      await disaster.restart(4);
      await disaster.world.sleep(5000);
      assert((await syncOf(disaster, 4)).joiningPartitions > 0, "the move has ended");
      disaster.node(4).volume.refusesFiles = false;
      await inSync(disaster);
      const counts = [1, 2, 3, 4].map((node) => disaster.node(node).volume.files.size);
      assert.deepEqual(counts, [0, 6, 6, 6]);
    }),

  "a move does not end while the only copies are on a node that is down": () =>
    play({ ...three, replicas: 1, partitions: 64 }, async (disaster) => {
      const { fs, world } = disaster;
      await create(disaster);
      for (const name of names) for (const suffix of "abc") await fs.put(name + suffix, large(name));
      const refuseFiles = (refuses: boolean) => {
        for (const node of [2, 3, 4]) disaster.node(node).volume.refusesFiles = refuses;
      };
      const joining = () => Promise.all([2, 3, 4].map(async (id) => (await syncOf(disaster, id)).joiningPartitions));
      await drainFirst(disaster, () => refuseFiles(true));
      await world.sleep(10_000);
      const before = await joining();
      await disaster.kill(1);
      await world.sleep(15_000);
      assert.deepEqual(await joining(), before, "the move has ended");
      refuseFiles(false);
      await disaster.restart(1);
      await inSync(disaster);
      assert.equal(pieces(disaster), 3 * names.length);
    }),

  "a copy that has moved away stays while a replica answers with an internal error": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await disaster.node(1).stop();
      await drainFirst(disaster);
      while ((await disaster.fs.layout.show()).shares.some(({ node, partitions }) => node === 1 && partitions > 0))
        await disaster.world.sleep(1000);
      const mend = disaster.breakMethod("FindPieces", 4);
      await disaster.restart(1);
      await disaster.world.sleep(10_000);
      assert.equal(disaster.node(1).volume.files.size, names.length, "the copies are gone");
      assert.match((await syncOf(disaster, 1)).obstacle, /has a bug/);
      mend();
      await inSync(disaster);
      assert.equal(disaster.node(1).volume.files.size, 0);
    }),

  "a comparison of chunks that ends in an internal error is reported, and puts no node in sync": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await disaster.kill(3);
      const mend = disaster.breakMethod("CompareChunks", 1, 2);
      await disaster.restart(3);
      await disaster.world.sleep(20_000);
      assert.notEqual((await syncOf(disaster, 3)).state, "in_sync", "the error has passed for agreement");
      const { jobs } = await disaster.fs.jobs.list({ nodes: [3] });
      assert.match(jobs.find(({ name }) => name === "catch-up").lastError.message, /has a bug/);
      mend();
      await inSync(disaster);
    }),

  "a copy that has moved away stays until every replica has it, also across a restart": () =>
    play(three, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await disaster.node(1).stop();
      await drainFirst(disaster);
      while ((await disaster.fs.layout.show()).shares.some(({ node, partitions }) => node === 1 && partitions > 0))
        await disaster.world.sleep(1000);
      await disaster.node(4).stop();
      disaster.node(4).volume.loseChunks();
      disaster.node(4).volume.refusesFiles = true;
      await disaster.restart(4, 1);
      await disaster.world.sleep(10_000);
      await disaster.kill(1);
      await disaster.restart(1);
      await disaster.world.sleep(5000);
      assert.equal(disaster.node(1).volume.files.size, names.length, "the copies are gone");
      assert.match((await syncOf(disaster, 1)).obstacle, /cannot hand over/);
      disaster.node(4).volume.refusesFiles = false;
      await inSync(disaster);
      assert.equal(disaster.node(1).volume.files.size, 0);
    }),

  "the shards of a lost node are reported, and rebuilt on a successor that holds another one": () =>
    play(four, async (disaster) => {
      await create(disaster, { store: { scheme: "3+1", afterMs: 0 } });
      for (const name of names) await disaster.fs.put(name, codable);
      await disaster.world.sleep(15_000);
      await disaster.kill(4);
      const [{ spare, chunks }] = (await disaster.fs.status()).coding.degraded;
      assert.deepEqual({ spare, chunks }, { spare: 0, chunks: names.length });
      await disaster.fs.layout.remove(4, { lost: true });
      await disaster.untilLayoutSettled();
      await disaster.world.sleep(2000);
      const shards = [1, 2, 3].reduce((sum, node) => sum + disaster.node(node).volume.files.size, 0);
      assert.equal(shards, 4 * names.length, "shards are missing");
    }),

  "a node that has left is no peer, though the table of a scheme that is no longer used names it": () =>
    play({ ...three, replicas: 1, partitions: 6 }, async (disaster) => {
      const { fs } = disaster;
      await create(disaster, coded);
      await fs.buckets.setStore("box", { scheme: "default" });
      for (const node of [3, 2]) {
        await fs.layout.remove(node);
        await disaster.untilLayoutSettled();
      }
      await disaster.world.sleep(5000);
      assert.equal((await syncOf(disaster, 1)).state, "in_sync", "the node waits for peers that have left");
    }),

  "a move does not wait for a former holder of shards to say that a chunk is gone": () =>
    play(four, async (disaster) => {
      const { fs, world } = disaster;
      await create(disaster, { store: { scheme: "3+1", afterMs: 0 } });
      await fs.buckets.setStore("box", { scheme: "default" });
      await fs.layout.remove(4);
      await disaster.untilLayoutSettled();
      await fill(disaster);
      await drainFirst(disaster, () => void (disaster.node(5).volume.refusesFiles = true));
      await world.sleep(5000);
      await disaster.kill(5);
      for (const name of names) await fs.delete(name);
      await world.sleep(15_000);
      disaster.node(5).volume.refusesFiles = false;
      await disaster.restart(5);
      await world.sleep(20_000);
      assert.equal((await syncOf(disaster, 5)).joiningPartitions, 0, "the move hangs");
    }),

  "an owed chunk is fetched while the versions of its file are purged one after the other": () =>
    play(three, async (disaster) => {
      const { fs, world } = disaster;
      await create(disaster, { versioning: "enabled" });
      const versionIds: string[] = [];
      for (let count = 0; count < 40; count += 1)
        versionIds.push((await fs.put(names[0], large("old"))).file.versionId);
      const { volume } = disaster.node(3);
      volume.refusesFiles = true;
      await fs.put(names[0], large("missed"));
      await world.sleep(100);
      volume.refusesFiles = false;
      for (const untilMs = world.nowMs + 1200; world.nowMs < untilMs;) {
        versionIds.push((await fs.put(names[0], large("new"))).file.versionId);
        await fs.delete(names[0], { versionId: versionIds.shift() });
      }
      const isFetched = [...volume.files.values()].some((file) => file.includes("missed;"));
      assert(isFetched, "the fetch has starved");
    }),

  "no coded chunk is looked at again when a node restarts": () =>
    play(four, async (disaster) => {
      await create(disaster, coded);
      for (const name of names) await disaster.fs.put(name, codable);
      await disaster.world.sleep(15_000);
      const mentions = countMentions(disaster);
      await disaster.kill(4);
      await disaster.restart(4);
      await inSync(disaster);
      assert.equal(mentions.count, 0, "chunks were reviewed");
    }),

  "no file is read again after its write, or after a restart, even if a start is cut short": () =>
    play(four, async (disaster) => {
      await create(disaster);
      await fill(disaster);
      await disaster.world.sleep(3000);
      const mentions = countMentions(disaster);
      await disaster.world.sleep(15_000);
      await disaster.kill(4);
      const identity = () => JSON.stringify([...disaster.node(4).volume.rows("node").entries()]);
      const before = identity();
      void disaster.node(4).start();
      while (identity() === before) await disaster.world.sleep(0.02);
      await disaster.kill(4);
      await disaster.restart(4);
      await disaster.world.sleep(30_000);
      assert.equal((await syncOf(disaster, 4)).state, "in_sync");
      assert.equal(mentions.count, 0, "files were read");
    }),
};
