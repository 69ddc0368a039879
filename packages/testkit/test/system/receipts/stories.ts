/** Hand-written ways to misuse a receipt, or to lose its chunk (PROTOCOL.md, "Receipts"). */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { chunkKeyBytes, ReceiptCheck, ReceiptIssuer, receiptsIn } from "@quorumfs/test-support/datanode-internals";
import { large, play } from "../recovery/disaster.js";
import { Uploader } from "./uploader.js";

/** A vote that fails leaves the holders as ignorant as one that is still under way. */
export const failing = { condition: { test: { $case: "ifVersion", value: 7 } } };

/** Plays a story on three nodes. Node 1 has just been given the keys. */
export function withKeys(story, dataNode = {}): Promise<void> {
  return play(
    { nodes: 3, replicas: 3, partitions: 2, dataNode: { scrubPeriodMs: 0, ...dataNode } },
    async (disaster) => {
      const { id } = await disaster.fs.buckets.create("box");
      const user = await Uploader.connect(disaster.cluster);
      const newChunk = () => user.newChunk(id);
      const sleep = (ms: number) => disaster.world.sleep(ms);
      const fetchKeys = async () => {
        const chunk = newChunk();
        assert.equal(await user.put(1, chunk, await user.write(chunk)), "done");
        await sleep(20);
      };
      /** Whether node 1 asks the holders during a put. */
      const asks = async (...put) => {
        const before = user.questions;
        await user.put(1, ...put);
        return user.questions > before;
      };
      /** A chunk whose receipts node 1 has relied on. */
      const reliedOn = async () => {
        const chunk = newChunk();
        assert(!(await asks(chunk, await user.write(chunk), failing)), "the receipts were not accepted");
        return chunk;
      };
      await sleep(1000);
      // The first put opens the lanes.
      await fetchKeys();
      await sleep(5000);
      await fetchKeys();
      await story({ disaster, user, newChunk, sleep, fetchKeys, asks, reliedOn });
    },
  );
}

/** One holder and one coordinator, whose surroundings the story changes. */
async function pair() {
  const world = { nowMs: 0, wallMs: 0, layout: 1, connection: {} };
  const clock = { nowMs: () => world.nowMs, wallMs: () => world.wallMs };
  const holderClock = { nowMs: () => 0 };
  const random = { bytes: (length: number) => Buffer.alloc(length, 7) };
  const issuer = new ReceiptIssuer({
    self: () => 2,
    newUploads: new Set(),
    validityMs: 3000,
    clock: holderClock,
    random,
  });
  const pieces = { connectionTo: () => world.connection, receiptKey: async () => issuer.keyFor(1) };
  const store = {
    view: {
      layout: {
        get number() {
          return world.layout;
        },
      },
    },
  };
  const piece = { owner: { bucket: 1, path: "a" }, upload: new Uint8Array(16), index: 0 };
  const content = { size: 10, checksum: 1 };
  const issue = () => receiptsIn(issuer.issue({ keyBytes: chunkKeyBytes(piece), content }));
  const startCoordinator = async () => {
    const check = new ReceiptCheck({ pieces, store, clock, validityMs: 3000 });
    check.redeem(issue(), 2, piece, content);
    for (let step = 0; step < 5; step += 1) await Promise.resolve();
    return check;
  };
  const check = await startCoordinator();
  const accepts = (receipts = issue()) => check.redeem(receipts, 2, piece, content);
  assert(accepts());
  return { world, issue, accepts, startCoordinator };
}

async function refusedAfter(change: (world) => unknown): Promise<void> {
  const { world, accepts } = await pair();
  change(world);
  assert(!accepts(), "the receipt was accepted");
}

const lost = "a put was acknowledged without its chunk";
const deleted = "an abort has deleted what a vote may rely on";

export const stories = {
  "the SDK's puts of one chunk mostly ask no holder": () =>
    withKeys(async ({ disaster, user }) => {
      const before = user.questions;
      for (let file = 0; file < 40; file += 1) await disaster.fs.put(`box/${file}`, large("x"));
      assert(user.questions - before <= 20, `${user.questions - before} questions`);
      assert.equal(await disaster.read("box/39"), large("x").toString());
    }),

  "receipts prove nothing about another file, upload, chunk or content": () =>
    withKeys(async ({ user, newChunk }) => {
      const other = newChunk();
      const changes = [{ owner: other.owner }, { upload: other.upload }, { index: 1 }, { bytes: other.bytes }];
      for (const change of changes) {
        const chunk = newChunk();
        assert.equal(await user.put(1, { ...chunk, ...change }, await user.write(chunk)), "unavailable", lost);
      }
    }),

  "one holder's receipt is no quorum, however it is repeated, renamed or cut": () =>
    withKeys(async ({ user, newChunk }) => {
      const chunk = newChunk();
      const [receipt, ofOthers] = [await user.write(chunk, [2]), await user.write(newChunk(), [1, 3])];
      const renamed = Buffer.from(receipt).fill(3, 3, 4);
      const receipts = Buffer.concat([receipt, receipt, renamed, ofOthers, receipt.subarray(0, 9)]);
      assert.equal(await user.put(1, chunk, receipts), "unavailable", lost);
    }),

  "a receipt counts once, and not for a retry": () =>
    withKeys(async ({ user, newChunk, asks }) => {
      const chunk = newChunk();
      const receipts = await user.write(chunk);
      assert(await asks(chunk, receipts, { ...failing, mayHaveRun: true }), "the receipt was accepted");
      assert(!(await asks(chunk, receipts, failing)));
      assert(await asks(chunk, receipts), "the receipt was accepted");
    }),

  "an abort before the put frees the chunk, and voids its receipts": () =>
    withKeys(async ({ user, newChunk }) => {
      const chunk = newChunk();
      const receipts = await user.write(chunk);
      assert.equal(await user.abort(chunk), 3);
      assert.equal(await user.put(1, chunk, receipts), "unavailable", lost);
    }),

  "a node that gets the key after an abort does not accept the receipts": () =>
    withKeys(async ({ user, newChunk, sleep, fetchKeys }) => {
      await sleep(5000);
      const chunk = newChunk();
      const receipts = await user.write(chunk);
      assert.equal(await user.abort(chunk), 3);
      await fetchKeys();
      assert.equal(await user.put(1, chunk, receipts), "unavailable", lost);
    }),

  "an abort frees nothing that a coordinator has relied on, now or later": () =>
    withKeys(async ({ user, sleep, reliedOn }) => {
      const [chunk, later] = [await reliedOn(), await reliedOn()];
      assert.equal(await user.abort(chunk), 0, deleted);
      await sleep(65_000);
      assert.equal(await user.abort(later), 0, deleted);
    }),

  "an abort frees nothing while the coordinator is down, nor after its restart": () =>
    withKeys(async ({ disaster, user, reliedOn }) => {
      const [chunk, later] = [await reliedOn(), await reliedOn()];
      await disaster.kill(1);
      assert.equal(await user.abort(chunk, [2, 3]), 0, deleted);
      await disaster.restart(1);
      assert.equal(await user.abort(later), 0, deleted);
    }),

  "an abort frees nothing after the holder's restart": () =>
    withKeys(async ({ disaster, user, sleep, reliedOn }) => {
      const chunk = await reliedOn();
      await sleep(2500);
      await disaster.kill(2);
      await disaster.restart(2);
      assert.equal(await user.abort(chunk, [2]), 0, deleted);
    }),

  "an upload that is abortable on disk gets no receipt": () =>
    withKeys(async ({ user, newChunk, sleep }) => {
      const chunk = newChunk();
      await sleep(5000);
      await user.write({ ...chunk, index: 1 });
      await sleep(2500);
      assert.equal((await user.write(chunk)).length, 0, "it has a receipt");
    }),

  "an abort that races a put leaves the put without effect, or its chunk on W nodes": () =>
    withKeys(async ({ disaster, user, newChunk, sleep }) => {
      const outcomes = new Set<string>();
      const delay = () => sleep(disaster.world.random.between(0, 6));
      for (let round = 0; round < 40; round += 1) {
        const chunk = newChunk();
        const receipts = await user.write(chunk);
        const putting = delay().then(() => user.put(1 + (round % 3), chunk, receipts));
        const freed = await Promise.all([1, 2, 3].map((node) => delay().then(() => user.abort(chunk, [node]))));
        const outcome = await putting;
        outcomes.add(outcome);
        assert(outcome === "unavailable" || freed.filter(Boolean).length <= 1, deleted);
      }
      assert.deepEqual([...outcomes].sort(), ["done", "unavailable"]);
    }),

  "receipts are void when their lease has ended": () =>
    withKeys(
      async ({ disaster, user, newChunk, sleep }) => {
        const before = disaster.node(2).volume.files.size;
        const chunk = newChunk();
        const receipts = await user.write(chunk);
        await sleep(90_000);
        assert.equal(disaster.node(2).volume.files.size, before);
        assert.equal(await user.put(1, chunk, receipts), "unavailable", lost);
      },
      { uploadLeaseMs: 12_000, retireAfterMs: 3000 },
    ),

  "the receipt of a holder that has restarted is void": () =>
    withKeys(async ({ disaster, user, newChunk, sleep, asks }) => {
      const chunk = newChunk();
      const receipts = await user.write(chunk, [1, 2]);
      disaster.node(2).kill("killed");
      void disaster.node(2).start();
      await sleep(1000);
      assert(await asks(chunk, receipts), "the receipt was accepted");
    }),

  "a key grows old although the wall clock stands still": () => refusedAfter((world) => (world.nowMs += 3000)),
  "a key grows old while the machine is suspended": () => refusedAfter((world) => (world.wallMs += 3000)),
  "a key ends with its layout": () => refusedAfter((world) => (world.layout += 1)),

  "a coordinator that has restarted does not vouch for what it may have accepted before": async () => {
    const { issue, accepts, startCoordinator } = await pair();
    const receipts = issue();
    assert(accepts(receipts));
    assert(!(await startCoordinator()).withdraw(2, receipts[0]), deleted);
  },
};
