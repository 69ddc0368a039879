/** Scenarios for PROTOCOL.md, "Snapshots". Each fails by throwing. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { noop } from "@quorumfs/core";
import {
  FileServiceService,
  ListVersionsRequest,
  PutRequest,
  ReadVersionRequest,
  SnapshotServiceService,
} from "@quorumfs/proto";
import { recordKey } from "@quorumfs/test-support/datanode-internals";
import { all, large, play } from "../recovery/disaster.js";

const dataNode = { witnessWaitMs: 0, retireAfterMs: 1000 };
const three = { nodes: 3, replicas: 3, dataNode };
/** Each file is on one of two nodes, so no vote tells one node of the other's epoch. */
const apart = { nodes: 2, replicas: 1, dataNode };
const single = { nodes: 1, replicas: 1, dataNode };
const hourMs = 3_600_000;

const take = (it, name = "s", options = {}) => it.fs.snapshots.create("files", { name, ...options });
const names = async (it) => (await it.fs.snapshots.list("files")).map(({ name }) => name).join();
const codeOf = (call) => call.then(() => "done").catch(({ code }) => code);
const inHours = (it, hours) => new Date(it.cluster.superNode.machine.wallMs() + hours * hourMs);
const chunkCount = (it) => it.node(1).volume.files.size;

/** Calls with this node as their coordinator. Each resolves to its result as text, or to its error code. */
async function through(it, node: number) {
  const { process } = await it.cluster.connect();
  const address = `node${node}:7001`;
  const channel = it.cluster.network.of(process).connect({ address, purpose: "control", identity: new Map() });
  const call = (method, request, toText) =>
    channel.unary(FileServiceService[method], request, { timeoutMs: 8000 }).then(toText, ({ code }) => code);
  const shown = { bucket: "files", snapshot: "s" };
  return {
    put(path: string, text: string) {
      const etag = hash("sha256", text, "buffer");
      const request = { bucket: "files", path, content: Buffer.from(text), etag };
      return call("put", PutRequest.create({ ...request, mutation: { requestId: etag.subarray(16) } }), () => "done");
    },
    read: (path: string) =>
      call("readVersion", ReadVersionRequest.create({ ...shown, path, withContent: true }), ({ content }) =>
        Buffer.from(content).toString(),
      ),
    list: () => call("listVersions", ListVersionsRequest.create(shown), () => "done"),
  };
}

/** Runs `act` when the first message of this call arrives. */
function when(it, method: string, act: () => unknown): void {
  it.cluster.network.observe = (path) => {
    if (!path.endsWith(`/${method}`)) return;
    it.cluster.network.observe = noop;
    it.world.after(0, act);
  };
}

/** @returns the closed epochs of all attempts from now on */
function attemptsOf(it): Set<number> {
  const attempts = new Set<number>();
  const { network } = it.cluster;
  const { observe } = network;
  network.observe = (path, message) => {
    if (message?.pausedEpoch) attempts.add(message.pausedEpoch);
    observe(path, message);
  };
  return attempts;
}

function cutOff(it, node: number): () => void {
  const heals = it.cluster.dataNodes.map((other) => it.separate(it.node(node), other));
  return () => heals.forEach((heal) => heal());
}

/** Leaves node 3 as the only one that has voted for a new content of `a`, and for a new file `b`. */
async function voteAlone(it): Promise<() => void> {
  const [first, third] = [await through(it, 1), await through(it, 3)];
  await it.world.sleep(5000);
  await first.put("c", "opens the connections");
  for (const text of ["older", "old"]) await third.put("a", text);
  // The coordinator of a new file votes last, and that of an old one first.
  const rejoin = it.separate(it.node(1), it.node(2));
  it.cluster.network.links.block(it.node(3).machine, it.node(1).machine);
  void first.put("b", "new b");
  await it.world.sleep(200);
  const heal = cutOff(it, 3);
  await third.put("a", "new a");
  // The connections break, and lose what they hold.
  await it.world.sleep(15_000);
  rejoin();
  await it.world.sleep(3000);
  return heal;
}

async function shownBy(it, node: number): Promise<string[]> {
  const coordinator = await through(it, node);
  return [await coordinator.read("a"), await coordinator.read("b")];
}

async function returnWithUndecidedVotes(it, { hearsOfIt }): Promise<void> {
  const heal = await voteAlone(it);
  const tell = it.separate(it.cluster.superNode, it.node(3));
  await it.world.sleep(4000);
  await take(it);
  assert.deepEqual(await shownBy(it, 1), ["old", "not_found"]);
  await it.kill(1);
  if (hearsOfIt) tell();
  await it.world.sleep(3000);
  heal();
  await it.world.sleep(5000);
  assert.doesNotMatch((await shownBy(it, 2)).join(), /new/, "the snapshot has changed");
  tell();
  await it.restart(1);
  await it.world.sleep(15_000);
  await it.kill(1);
  assert.deepEqual(await shownBy(it, 2), ["old", "not_found"]);
}

async function takePartWithUndecidedVotes(it, { restarts }): Promise<void> {
  const heal = await voteAlone(it);
  if (restarts) {
    await it.kill(3);
    await it.restart(3);
  }
  heal();
  await take(it);
  const rejoin = cutOff(it, 3);
  const first = await shownBy(it, 1);
  rejoin();
  await it.kill(1);
  assert.deepEqual(await shownBy(it, 3), first, "the snapshot has changed");
}

/** Writes one file after the other while a snapshot is taken that node 2 hears of late. */
async function expectPointInTime(it): Promise<void> {
  it.cluster.network.links.delay(it.cluster.superNode.machine, it.node(2).machine, 450);
  const written = [];
  let outcome;
  void codeOf(take(it)).then((code) => (outcome = code));
  while (!outcome) {
    written.push(String(written.length + 1000));
    await it.fs.put(`files/${written.at(-1)}`, "next");
    await it.world.sleep(20);
  }
  assert.equal(outcome, "done");
  const shown = (await all(it.fs.list("files--s"))).map(({ path }) => path);
  assert.deepEqual(shown, written.slice(0, shown.length), "it has a write, but lacks an earlier one");
}

async function keepAndRelease(it): Promise<void> {
  const replace = async (text: string, { versionId }) => {
    const { file } = await it.fs.put("files/a", large(text));
    if (versionId && versionId !== "null") await it.fs.delete("files/a", { versionId });
    return file;
  };
  const first = await replace("first", {});
  await it.fs.put("files/b", "deleted");
  await take(it, "one");
  const second = await replace("second", first);
  await take(it, "two");
  await replace("fourth", await replace("third", second));
  await it.fs.delete("files/b");
  await it.world.sleep(20_000);
  assert(large("first").toString() === (await it.read("files--one/a")), "the snapshot has lost a file");
  assert.equal(chunkCount(it), 3);

  await it.fs.snapshots.delete("files", "one");
  // The next leader has to finish the work.
  it.cluster.superNode.kill("killed");
  await it.cluster.superNode.start();
  await it.world.sleep(20_000);
  assert(large("second").toString() === (await it.read("files--two/a")), "the other snapshot has lost a file");
  assert.equal(await it.read("files--two/b"), "deleted");
  assert.equal(chunkCount(it), 2, "the space was not freed");
}

/** A node without replicas begins to read a snapshot whose deletion it has not heard of. */
async function readDeleted(it, read): Promise<void> {
  await it.fs.put("files/a", "old");
  await take(it);
  await it.add(1);
  const [first, fourth] = [await through(it, 1), await through(it, 4)];
  await read(fourth);
  const tell = it.separate(it.cluster.superNode, it.node(4));
  await it.fs.snapshots.delete("files", "s");
  await first.put("a", "new");
  it.world.after(500, tell);
  assert.equal(await read(fourth), "precondition_failed");
}

/** Damages the only head of a file that a snapshot has preserved. */
async function loseHead(it, goOn: () => Promise<unknown>): Promise<void> {
  await it.fs.put("files/a", large("old"));
  await take(it);
  await it.fs.put("files/a", "lost");
  const key = Buffer.from(recordKey((await it.fs.buckets.info("files")).id, "a").bytes).toString("latin1");
  await it.node(1).stop();
  it.node(1).volume.rows("records").set(key, Buffer.alloc(0));
  await it.restart(1);
  assert.equal(await it.read("files--s/a"), "corrupt");
  await it.world.sleep(3000);
  await goOn();
  await it.world.sleep(20_000);
  assert(large("old").toString() === (await it.read("files--s/a")), "the snapshot has lost the file");
}

export const stories = {
  "a snapshot keeps what is replaced or deleted, until it is deleted itself": () => play(three, keepAndRelease),

  "so it does with one copy": () => play(single, keepAndRelease),

  "so it does with purged versions": () =>
    play(three, async (it) => {
      await it.fs.buckets.setSettings("files", { versioning: "enabled" });
      await keepAndRelease(it);
    }),

  "a node that was down frees the space of a deleted file, whose delete is reported once": () =>
    play(three, async (it) => {
      const deletes = [];
      const watch = async () => {
        for await (const { type } of it.fs.watch("files")) if (type === "delete") deletes.push(type);
      };
      watch().catch(noop);
      for (const name of ["one", "two"]) {
        await it.fs.put("files/a", large(name));
        await take(it, name);
      }
      await it.world.sleep(3000);
      await it.fs.delete("files/a");
      await it.fs.snapshots.delete("files", "one");
      await it.world.sleep(10_000);
      await it.kill(1);
      await it.fs.snapshots.delete("files", "two");
      await it.world.sleep(10_000);
      assert.equal(deletes.length, 1);
      await it.restart(1);
      await it.world.sleep(30_000);
      assert.equal(chunkCount(it), 0);
    }),

  "a coordinator that has not heard of a snapshot cannot change it": () =>
    play(three, async (it) => {
      const third = await through(it, 3);
      await third.put("a", "old");
      await it.world.sleep(3000);
      const tell = it.separate(it.cluster.superNode, it.node(3));
      await take(it);
      it.world.after(500, tell);
      await third.put("a", "new");
      assert.equal(await it.read("files--s/a"), "old");
    }),

  "it is one moment, although a node hears of it late": () => play(apart, expectPointInTime),

  "it is one moment, although a node restarts in the pause": () =>
    play(apart, (it) => {
      when(it, "FollowSnapshots", async () => {
        await it.world.sleep(30);
        it.node(1).kill("killed");
        await it.node(1).start();
      });
      return expectPointInTime(it);
    }),

  "writes go on if the SuperNode dies in the pause": () =>
    play(three, async (it) => {
      const { superNode } = it.cluster;
      when(it, "FollowSnapshots", () => superNode.kill("killed"));
      await codeOf(take(it, "s", { timeoutMs: 500 }));
      assert.equal(await codeOf(it.fs.put("files/a", "goes on", { timeoutMs: 5000 })), "done");
      await superNode.start();
      await it.world.sleep(5000);
      // A snapshot that is being taken prevents this.
      await it.fs.delete("files/a");
      assert.equal(await codeOf(it.fs.buckets.delete("files")), "done");
    }),

  "a snapshot is taken anew if a node has given up its pause": () =>
    play(three, async (it) => {
      const { volume } = it.cluster.superNode;
      const { syncMs } = volume;
      let attempts;
      when(it, "FollowSnapshots", () => {
        attempts = attemptsOf(it);
        volume.syncMs = { min: 2100, max: 2100 };
        it.world.after(1000, () => (volume.syncMs = syncMs));
      });
      await take(it);
      assert.equal(attempts.size, 2);
    }),

  "a layout change waits for a snapshot": () =>
    play(three, async (it) => {
      await it.world.sleep(3000);
      it.cluster.network.links.delay(it.node(1).machine, it.node(2).machine, 1000);
      await it.add(1);
      await it.fs.layout.apply([]);
      const attempts = attemptsOf(it);
      await codeOf(take(it));
      assert.deepEqual([attempts.size, await names(it)], [1, "s"]);
    }),

  "a node takes part with undecided votes": () =>
    play(three, (it) => takePartWithUndecidedVotes(it, { restarts: false })),

  "a node takes part with undecided votes from before its start": () =>
    play(three, (it) => takePartWithUndecidedVotes(it, { restarts: true })),

  "a node returns with undecided votes": () => play(three, (it) => returnWithUndecidedVotes(it, { hearsOfIt: true })),

  "a node returns with undecided votes, and has not heard of the snapshot": () =>
    play(three, (it) => returnWithUndecidedVotes(it, { hearsOfIt: false })),

  "a node that withholds a vote, and has no peer left, does not spin": () =>
    play(three, async (it) => {
      await voteAlone(it);
      await it.kill(3);
      await take(it);
      await it.kill(1, 2);
      await it.restart(3);
      await it.world.sleep(10_000);
      assert.deepEqual(await shownBy(it, 3), ["quorum_unavailable", "quorum_unavailable"]);
      await it.world.sleep(10_000);
    }),

  "a node that was absent takes part again while another is down": () =>
    play(three, async (it) => {
      await it.fs.put("files/a", "old");
      await it.kill(3);
      await take(it);
      await it.kill(2);
      await it.restart(3);
      await it.world.sleep(10_000);
      assert.equal(await codeOf(take(it, "next")), "done");
    }),

  "a snapshot outlives a damaged head that is overwritten": () =>
    play(single, (it) => loseHead(it, () => it.fs.put("files/a", "new"))),

  "a snapshot outlives a damaged head that is given up": () =>
    play(single, (it) => loseHead(it, () => it.fs.recovery.finish())),

  "a recovery finds what is left of a snapshot, and reports what is unreadable": () =>
    play(apart, async (it) => {
      const paths = Array.from({ length: 24 }, (_, index) => `f${index}`);
      for (const path of paths) await it.fs.put(`files/${path}`, large("old"));
      await take(it);
      for (const path of paths) await it.fs.put(`files/${path}`, "new");
      await it.world.sleep(2000);
      await it.kill(1);
      await it.recover(1);
      await it.untilLayoutSettled();
      const report = await it.report();
      const found = [];
      for (const path of paths) {
        const isListed = (await codeOf(it.fs.stat(`files--s/${path}`))) === "done";
        const isWhole = (await it.read(`files--s/${path}`)) === large("old").toString();
        assert.equal(report[`files--s/${path}`], isListed && !isWhole ? "unreadable" : undefined);
        if (isListed) found.push(await it.read(`files/${path}`));
      }
      assert(found.includes("not_found"), "no file has outlived its head");
    }),

  "a deleted snapshot cannot be read": () => play(three, (it) => readDeleted(it, (node) => node.read("a"))),

  "a deleted snapshot cannot be listed": () => play(three, (it) => readDeleted(it, (node) => node.list())),

  "a restore goes by the chunks of a large file, and not by the hash that its writer claims": () =>
    play(single, async (it) => {
      await it.fs.put("files/a", large("same"));
      await take(it);
      await it.fs.put("files/a", large("same"));
      for (const count of [1, 0]) assert.equal((await it.fs.snapshots.restore("files", "s")).restored, count);
    }),

  "locks leave room for a restore": () =>
    play(single, async (it) => {
      let count = 0;
      while ((await codeOf(take(it, `s${count}`, { lockedUntil: inHours(it, 1) }))) === "done") count += 1;
      await it.fs.put("files/a", "added");
      assert.deepEqual([count, (await it.fs.snapshots.restore("files", "s0")).deleted], [230, 1]);
    }),

  "a lock holds": () =>
    play(three, async (it) => {
      const { snapshots, buckets } = it.fs;
      await take(it, "s", { lockedUntil: inHours(it, 2) });
      assert.equal(await codeOf(snapshots.lock("files", "s", inHours(it, 1))), "permission_denied");
      assert.equal(await codeOf(snapshots.delete("files", "s")), "permission_denied");
      await buckets.create("other");
      await snapshots.create("other");
      assert.equal(await codeOf(buckets.delete("other")), "precondition_failed");
      for (const node of [1, 2]) it.separate(it.cluster.superNode, it.node(node));
      assert.notEqual(await codeOf(snapshots.lock("files", "s", inHours(it, 3))), "done", "no DataNode has the lock");
    }),

  "a repeated request gets no temporary snapshot in place of its own": () =>
    play(single, async (it) => {
      const { process } = await it.cluster.connect();
      const peer = { address: "super:7000", purpose: "control", identity: new Map() };
      const channel = it.cluster.network.of(process).connect(peer);
      const request = { bucket: "files", name: "", lockedUntilMs: 0, requestId: new Uint8Array(16) };
      const create = () => channel.unary(SnapshotServiceService.createSnapshot, request, { timeoutMs: 8000 });
      const { snapshot } = await create();
      await take(it, "fleeting", { temporary: true });
      assert.equal((await create()).snapshot.name, snapshot.name);
    }),

  "a temporary snapshot expires, unless it has been locked": () =>
    play(single, async (it) => {
      for (const name of ["left", "locked"]) await take(it, name, { temporary: true });
      await take(it);
      await it.fs.snapshots.lock("files", "locked", inHours(it, 1));
      const restartIn = async (days: number) => {
        const { superNode } = it.cluster;
        superNode.kill("killed");
        await it.kill(1);
        for (const machine of it.cluster.machines) machine.jump(days * 24 * hourMs);
        await superNode.start();
        await it.restart(1);
        await it.connect();
        await it.world.sleep(70_000);
      };
      await restartIn(6);
      assert.equal(await names(it), "left,locked,s");
      await restartIn(2);
      assert.equal(await names(it), "locked,s");
    }),

  "a SuperNode that went back gets its snapshots from the DataNodes": () =>
    play(three, async (it) => {
      const { superNode } = it.cluster;
      await it.fs.put("files/a", "old");
      await take(it, "first");
      const before = superNode.volume.snapshot();
      await take(it);
      await it.fs.snapshots.lock("files", "first", inHours(it, 1));
      await it.fs.put("files/a", "new");
      superNode.kill("killed");
      await it.kill(1, 2, 3);
      superNode.volume.restore(before);
      await superNode.start();
      await it.connect();
      assert.notEqual(await codeOf(it.fs.snapshots.delete("files", "first", { timeoutMs: 5000 })), "done");
      await it.restart(1, 2, 3);
      await it.world.sleep(3000);
      await it.fs.superNodes.reseed();
      await it.world.sleep(6000);
      assert.equal(await names(it), "first,s");
      assert.equal(await it.read("files--s/a"), "old");
    }),
};
