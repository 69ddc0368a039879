/** Hand-written ends of uploads (PROTOCOL.md, "When an upload ends"). */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { chunkBytesMax, newOwnUpload, noop, silentLog } from "@quorumfs/core";
import { fixture } from "@quorumfs/test-support/datanode-fixtures";
import { EndedUploads, Jobs } from "@quorumfs/test-support/datanode-internals";
import { failing, withKeys } from "../receipts/stories.js";
import { Uploader } from "../receipts/uploader.js";
import { all, large, play } from "../recovery/disaster.js";
import { idOf, rowsIn, sendParts, untilCopies } from "./bed.js";

const noReceipts = new Uint8Array(0);
const retired = "needed chunks were retired";
const uploadId = idOf(1);
const versionAt = (counter: number) => ({ counter, node: 1, incarnation: 1 });

function withBox({ nodes = 3, retireAfterMs = 600_000, ...settings }, story): Promise<void> {
  const dataNode = { scrubPeriodMs: 0, retireAfterMs };
  return play({ nodes, replicas: Math.min(nodes, 3), dataNode }, async (disaster) => {
    const { id } = await disaster.fs.buckets.create("box", settings);
    await disaster.world.sleep(1000);
    await story(disaster, disaster.fs, id);
  });
}

async function abortAfterRefusal(disaster, fs): Promise<void> {
  await fs.put("box/a", "there already");
  const parts = await sendParts(fs, "box/a", uploadId, [large("one")]);
  await assert.rejects(fs.uploads.complete("box/a", { uploadId, parts, ifAbsent: true }), {
    code: "precondition_failed",
  });
  await fs.uploads.abort("box/a", { uploadId });
  await untilCopies(disaster, 0);
}

async function abortAfterLatePart(disaster, fs): Promise<void> {
  await fs.uploads.complete("box/a", { uploadId, parts: await sendParts(fs, "box/a", uploadId, [large("one")]) });
  await disaster.world.sleep(1000);
  await sendParts(fs, "box/a", uploadId, [large("late")]);
  await fs.uploads.abort("box/a", { uploadId });
  await untilCopies(disaster, 1, 30_000);
  assert.equal(await disaster.read("box/a"), large("one").toString());
}

/** Begins a write whose source stalls after the first chunk. @returns a function that lets it finish */
async function stalledWrite(disaster, write: (source: AsyncIterable<Uint8Array>) => Promise<unknown>) {
  const { promise: stall, resolve: goOn } = Promise.withResolvers();
  async function* source() {
    yield Buffer.alloc(chunkBytesMax + 1, 1);
    await stall;
  }
  const written = write(source());
  written.catch(noop);
  await disaster.world.sleep(2000);
  return () => (goOn(), written);
}

/** One holder with an aborted chunk that a coordinator has counted. `answer` stands for all coordinators. */
async function staysDespiteAbort(answer): Promise<void> {
  const { TestStore, bytesOf, keyOf, owner } = fixture;
  const node = await TestStore.open();
  const { store: chunks, clock } = node;
  const abort = () => chunks.abortUpload(owner, fixture.uploadId(1));
  const count = () => chunks.stat(owner, [fixture.range(1, 0, 1)], { renew: true, forVote: true });
  await node.put(keyOf(1, 0), bytesOf(1, 100));
  await abort();
  const jobs = new Jobs({ clock, log: silentLog });
  const version = { counter: 1, node: 1, incarnation: 1 };
  let questions = 0;
  new EndedUploads({
    chunks,
    jobs,
    isLocal: () => false,
    store: { view: { revision: 2, nodes: new Map([[2, { state: "up" }]]) } },
    pieces: { listRunningPuts: () => ((questions += 1), answer({ abort, count })) },
    ownerWalks: { settle: (file, _signal, ended) => chunks.keep(file, version, [], { ended }) },
  }).schedule();
  jobs.start();
  await clock.advance(100);
  const isHere = chunks.has(keyOf(1, 0));
  await Promise.all([jobs.close(), chunks.close()]);
  assert.equal(questions, 1);
  assert(isHere, retired);
}

/** A chunk in an upload of its own, and the fields of the mutation that names it. */
function attemptOf(chunk, number: number) {
  const upload = newOwnUpload(chunk.upload, { bytes: (count) => Buffer.alloc(count, number) });
  return { chunk: { ...chunk, upload }, mutation: { requestId: chunk.upload, upload } };
}

export const stories = {
  "an attempt that comes second frees its own upload, and leaves that of the first": () =>
    withBox({ versioning: "enabled" }, async (disaster, fs) => {
      const attempt = () => fs.put("box/a", large("one"), { requestId: uploadId, ownUpload: {} });
      const { versionId } = (await attempt()).file;
      assert.equal((await attempt()).file.versionId, versionId);
      await fs.put("box/a", "newer");
      assert.equal((await attempt()).file.versionId, versionId);
      await untilCopies(disaster, 3);
      assert.equal(await disaster.read("box/a"), "newer");
      assert(large("one").equals((await fs.get("box/a", { versionId })).content));
    }),

  "holders abort an idle attempt once another has taken effect, and it still gets that success": () =>
    withBox({ retireAfterMs: 1000 }, async (disaster, _fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      const [idle, other] = [attemptOf(chunk, 1), attemptOf(chunk, 2)];
      await Promise.all([user.write(idle.chunk), user.write(other.chunk)]);
      assert.equal(
        await user.put(1, other.chunk, noReceipts, { ...other.mutation, requestId: idle.chunk.upload }),
        "invalid_argument",
      );
      assert.equal(await user.put(1, other.chunk, noReceipts, other.mutation), "done");
      await untilCopies(disaster, 3, 40_000);
      await disaster.world.sleep(3000);
      assert.equal(await user.put(2, idle.chunk, noReceipts, idle.mutation), "done", retired);
    }),

  "an attempt that is still growing keeps its chunks": () =>
    withBox({ nodes: 1 }, async (disaster, _fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      const [first, slow] = [attemptOf(chunk, 1), attemptOf(chunk, 2)];
      assert.equal(await user.put(1, first.chunk, await user.write(first.chunk, [1]), first.mutation), "done");
      for (let index = 0; index < 8; index += 1) {
        await disaster.world.sleep(10_000);
        await user.write({ ...slow.chunk, index }, [1]);
      }
      await untilCopies(disaster, 9);
    }),

  "after a crash, only an upload that can be resumed keeps its space": () =>
    withBox({ nodes: 1 }, async (disaster, fs) => {
      await stalledWrite(disaster, (source) => fs.put("box/plain", source, { keepOnFailure: false }));
      await stalledWrite(disaster, (source) => fs.put("box/resumable", source));
      await disaster.kill(1);
      await disaster.connect();
      await disaster.world.sleep(30_000);
      await disaster.node(1).start();
      await disaster.world.sleep(4 * 60_000);
      await untilCopies(disaster, 2);
      await untilCopies(disaster, 1, 2 * 60_000);
    }),

  "a short lease lasts while its client waits for the source": () =>
    withBox({ nodes: 1 }, async (disaster, fs) => {
      const finish = await stalledWrite(disaster, (source) => fs.put("box/a", source, { keepOnFailure: false }));
      await disaster.world.sleep(6 * 60_000);
      await untilCopies(disaster, 1);
      await finish();
      await untilCopies(disaster, 2);
    }),

  "quick overwrites and deletes leave only the last version": () =>
    withBox({}, async (disaster, fs) => {
      for (let count = 0; count < 12; count += 1) {
        await fs.put("box/a", large(`${count}`));
        await fs.put(`box/${count}`, large("short-lived"));
        await fs.delete(`box/${count}`);
      }
      await untilCopies(disaster, 3);
    }),

  "a node that stops sends its last notices": () =>
    withBox({ nodes: 1 }, async (disaster, fs) => {
      for (let count = 0; count < 16; count += 1) await fs.put("box/a", large(`${count}`));
      await disaster.node(1).stop();
      await untilCopies(disaster, 1);
    }),

  "a notice that another coordinator's has overtaken still ends its upload": () =>
    withBox({}, async (disaster, _fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const first = user.newChunk(bucket);
      const second = { ...user.newChunk(bucket), owner: first.owner };
      await Promise.all([user.write(first), user.write(second)]);
      disaster.cluster.network.links.delay(disaster.node(1).machine, disaster.node(3).machine, 300);
      assert.equal(await user.put(1, first, noReceipts), "done");
      assert.equal(await user.put(2, second, noReceipts), "done");
      await untilCopies(disaster, 3);
    }),

  "a chunk that arrives after its file's deletion goes too": () =>
    withBox({}, async (disaster, fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      disaster.node(3).volume.refusesFiles = true;
      assert.equal(await user.put(1, chunk, await user.write(chunk, [1, 2])), "done");
      await fs.delete(`box/${chunk.owner.path}`);
      await untilCopies(disaster, 0);
      disaster.node(3).volume.refusesFiles = false;
      await user.write(chunk, [3]);
      await untilCopies(disaster, 0, 35_000);
    }),

  "the parts that a completion leaves out go from all nodes, in a versioned bucket too": () =>
    withBox({ nodes: 5, versioning: "enabled" }, async (disaster, fs) => {
      const parts = await sendParts(fs, "box/a", uploadId, ["1", "2", "3", "4", "5"].map(large));
      await fs.uploads.complete("box/a", { uploadId, parts: parts.slice(0, 1) });
      await untilCopies(disaster, 3);
      assert.equal(await disaster.read("box/a"), large("1").toString());
    }),

  "a small completion frees its parts, and can be repeated without them": () =>
    withBox({ retireAfterMs: 1000 }, async (disaster, fs) => {
      const parts = await sendParts(fs, "box/a", uploadId, [Buffer.from("small")]);
      const { file } = await fs.uploads.complete("box/a", { uploadId, parts });
      await untilCopies(disaster, 0);
      await disaster.world.sleep(3000);
      assert.equal(rowsIn(disaster, "chunks"), 0);
      assert.deepEqual((await fs.uploads.complete("box/a", { uploadId, parts })).file, file);
      await fs.put("box/a", "other content");
      const { version, size, etag } = (await fs.uploads.complete("box/a", { uploadId, parts })).file;
      assert.deepEqual([version, size, etag], [file.version, file.size, file.etag]);
    }),

  "a second completion with fewer parts takes none from the first": () =>
    withBox({}, async (disaster, fs) => {
      const parts = await sendParts(fs, "box/a", uploadId, [large("1"), large("2")]);
      await fs.uploads.complete("box/a", { uploadId, parts });
      await assert.rejects(fs.uploads.complete("box/a", { uploadId, parts: parts.toReversed() }), /other parts/);
      await assert.rejects(fs.uploads.complete("box/a", { uploadId, parts: parts.slice(0, 1) }), /other parts/);
      await untilCopies(disaster, 6);
    }),

  "two completions at once leave a versioned file with the parts of one": () =>
    withBox({ nodes: 1, versioning: "enabled" }, async (disaster, fs) => {
      const parts = await sendParts(fs, "box/a", uploadId, ["1", "2", "3"].map(large));
      // These make the next notices wait for each other.
      for (const name of ["box/b", "box/c", "box/d"]) await fs.put(name, large("other"));
      await fs.uploads.complete("box/a", { uploadId, parts: parts.slice(0, 2) });
      await assert.rejects(fs.uploads.complete("box/a", { uploadId, parts: parts.slice(2) }), /other parts/);
      await untilCopies(disaster, 5);
      assert.equal((await disaster.read("box/a")).length, 2 * large("1").length);
    }),

  "the notice of a retry with other chunks closes nothing": () =>
    withBox({ nodes: 1, versioning: "enabled" }, async (disaster, fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      const attempts = [chunk, { ...chunk, index: 1 }];
      for (const attempt of attempts) await user.write(attempt, [1]);
      for (const name of ["box/b", "box/c", "box/d"]) await fs.put(name, large("other"));
      for (const attempt of attempts) assert.equal(await user.put(1, attempt, noReceipts), "done");
      await disaster.world.sleep(1000);
      const retiredKeys = [...disaster.node(1).volume.rows("chunk-retired").entries()];
      assert(!retiredKeys.some(([key]) => key.endsWith("\0")), retired);
    }),

  "a put that reuses the id of an older version takes none of its chunks": () =>
    withBox({ versioning: "enabled" }, async (disaster, fs) => {
      await fs.put("box/a", large("old"), { requestId: uploadId, mayHaveRun: false });
      for (let count = 0; count < 9; count += 1) await fs.put("box/a", "pushes the mark out of the ring");
      const parts = await sendParts(fs, "box/a", uploadId, [large("new")]);
      await fs.uploads.complete("box/a", { uploadId, parts });
      assert.equal((await all(fs.versions("box"))).length, 11);
      await untilCopies(disaster, 6);
    }),

  "an abort frees a part that has arrived after the completion": () => withBox({ nodes: 1 }, abortAfterLatePart),

  "a late part needs no quarantine": () => withBox({ nodes: 1, versioning: "enabled" }, abortAfterLatePart),

  "a late chunk goes into quarantine if no version names its upload": async () => {
    const { TestStore, bytesOf, keyOf, owner, range } = fixture;
    const node = await TestStore.open();
    await node.put(keyOf(1, 0), bytesOf(1, 100));
    await node.store.keep(owner, versionAt(1), [range(1, 0, 2)], { adds: true });
    await node.put(keyOf(1, 1), bytesOf(2, 100));
    await node.store.keep(owner, versionAt(2), [], { quarantines: true });
    const { files } = node.store.quarantine.usage;
    await node.store.close();
    assert.equal(files, 2, retired);
  },

  "a refused completion keeps its parts": () =>
    withBox({}, async (disaster, fs) => {
      await fs.put("box/a", "there already");
      const parts = await sendParts(fs, "box/a", uploadId, [large("one")]);
      await assert.rejects(fs.uploads.complete("box/a", { uploadId, parts, ifAbsent: true }));
      await disaster.world.sleep(35_000);
      await untilCopies(disaster, 3);
      await fs.uploads.complete("box/a", { uploadId, parts });
      assert.equal(await disaster.read("box/a"), large("one").toString());
    }),

  "an abort after a refusal frees the only copy": () => withBox({ nodes: 1 }, abortAfterRefusal),

  "an abort after a refusal sets nothing aside in a versioned bucket": () =>
    withBox({ versioning: "enabled" }, abortAfterRefusal),

  "a refused put is freed, and may be sent again under its id": () =>
    withBox({}, async (disaster, fs) => {
      await fs.put("box/a", "there already");
      const options = { requestId: uploadId, mayHaveRun: false, ifAbsent: true };
      await assert.rejects(fs.put("box/a", large("one"), options), { code: "precondition_failed" });
      await untilCopies(disaster, 0);
      await fs.delete("box/a");
      await fs.put("box/a", large("one"), options);
      await untilCopies(disaster, 3);
    }),

  "an abort waits for a put that is running": () =>
    withBox({ writeQuorum: 3 }, async (disaster, _fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      await user.write(chunk);
      const heal = disaster.separate(disaster.node(1), disaster.node(3));
      const put = user.put(1, chunk, noReceipts);
      await disaster.world.sleep(50);
      await user.abort(chunk, [2]);
      await disaster.world.sleep(800);
      assert.equal(rowsIn(disaster, "chunk-retired"), 0, retired);
      heal();
      assert.equal(await put, "done");
      await untilCopies(disaster, 3);
    }),

  "an abort waits for a coordinator that is cut off, and outlasts a restart": () =>
    withKeys(async ({ disaster, user, sleep, reliedOn }) => {
      const chunk = await reliedOn();
      const heal = disaster.separate(disaster.node(1), disaster.node(2));
      await user.abort(chunk, [2]);
      await sleep(15_000);
      assert.equal(rowsIn(disaster, "chunk-retired"), 0, retired);
      await disaster.kill(2);
      heal();
      await disaster.restart(2);
      await sleep(15_000);
      assert.equal(rowsIn(disaster, "chunk-retired"), 1);
    }),

  "the receipts of an aborted upload are void": () =>
    withKeys(async ({ user, newChunk, sleep, asks }) => {
      const chunk = newChunk();
      const receipts = await user.write(chunk);
      await user.put(2, chunk, noReceipts, failing);
      await user.abort(chunk);
      await sleep(1000);
      assert(await asks(chunk, receipts), retired);
    }),

  "an abort fences off the votes that are under way": () =>
    withKeys(async ({ disaster, user, sleep, reliedOn }) => {
      const chunk = await reliedOn();
      await user.abort(chunk);
      await sleep(2000);
      assert.equal(rowsIn(disaster, "chunk-retired"), 3);
      const { version } = await disaster.fs.explain(`box/${chunk.owner.path}`);
      assert(version?.deleted, `${retired}, with no tombstone to outvote an old proposal`);
    }),

  "a put that begins after the question makes the abort begin again": () =>
    staysDespiteAbort(({ count }) => count().then(() => ({ uploads: [], revision: 2 }))),

  "a second abort needs a question of its own": () =>
    staysDespiteAbort(({ count, abort }) =>
      count()
        .then(abort)
        .then(() => ({ uploads: [], revision: 2 })),
    ),

  "the answer of a coordinator with an older view does not count": () =>
    staysDespiteAbort(async () => ({ uploads: [], revision: 1 })),

  "a holder lets no coordinator count its chunks that it would not ask": () =>
    withBox({}, async (disaster, fs, bucket) => {
      const user = await Uploader.connect(disaster.cluster);
      const chunk = user.newChunk(bucket);
      await user.write(chunk);
      const { clusterId } = await fs.status();
      await user.countAs({ clusterId, node: 2 }, chunk);
      await assert.rejects(user.countAs({ clusterId, node: 4 }, chunk), { code: "permission_denied" }, retired);
    }),

  "a file that is written again right after the purge of its last version needs no quarantine": () =>
    withBox({ nodes: 1, versioning: "enabled" }, async (disaster, fs) => {
      const { file } = await fs.put("box/a", large("purged"));
      await fs.delete("box/a", { versionId: file.versionId });
      await fs.put("box/a", large("new"), { requestId: uploadId });
      await disaster.world.sleep(50);
      // The holder then checks the file, before the sweep has arrived.
      await fs.uploads.abort("box/a", { uploadId });
      await untilCopies(disaster, 1);
    }),

  "a sweep that arrives behind a new version asks for a check": async () => {
    const { TestStore, bytesOf, keyOf, owner, range } = fixture;
    const node = await TestStore.open();
    for (const upload of [1, 3]) {
      await node.put(keyOf(upload, 0), bytesOf(upload, 100));
      await node.store.keep(owner, versionAt(upload), [range(upload, 0, 1)], { adds: true });
    }
    const toCheck = await node.store.keep(owner, versionAt(2), []);
    await node.store.close();
    assert.equal(toCheck.length, 1, "space has not come back");
  },

  "a deleted bucket frees the parts of its open uploads": () =>
    withBox({}, async (disaster, fs) => {
      await fs.buckets.create("other");
      for (const name of ["box/a", "box/b", "other/a"]) await sendParts(fs, name, uploadId, [large("part")]);
      await fs.buckets.delete("box");
      await untilCopies(disaster, 3);
    }),
};
