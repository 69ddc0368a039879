import { afterEach, expect, jest, test } from "@jest/globals";
import { CancelSource, type ChunkRange, type Route, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { type ChunkCall, type ChunkReply, ChunkServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { ChunkLane } from "../../../src/cluster/chunk-lane.js";
import { ClusterView } from "../../../src/cluster/cluster-view.js";
import { ChunkTraffic } from "../../../src/observe/chunk-traffic.js";
import { FileAudit } from "../../../src/serve/audit/file-audit.js";
import { chunkRoutes } from "../../../src/serve/chunks/chunk-routes.js";
import { bytesOf, contentOf, keyOf, owner, range, TestStore } from "../../store/chunks/fixture.js";
import { trusted } from "../../support/trusted.js";
import { context } from "../../vote/replica/fixture.js";

const network = grpcNetwork({ log: silentLog });
const closing: (() => void | Promise<void>)[] = [];
const member: Record<string, string> = { "quorumfs-cluster": "test-cluster", "quorumfs-node": "2" };
const options = { timeoutMs: 30_000 };
const bytes = bytesOf(1, 1000);
const version = { counter: 1, node: 1, incarnation: 1 };

afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

const statOf = (...ranges: ChunkRange[]) => ({ owner: { ...owner }, ranges, renew: true, forVote: true });

/** Starts a node that holds one chunk, and connects a peer to it. */
async function start({ serves = (_route: Route): boolean => true, identity = member } = {}) {
  const node = await TestStore.open();
  await node.put(keyOf(1, 0), bytes);
  const { store, clock } = node;
  const served = chunkRoutes({
    chunks: store,
    context,
    clock: systemClock(),
    traffic: new ChunkTraffic(),
    audit: new FileAudit({ audit: undefined, view: () => ClusterView.empty, clock }),
    log: silentLog,
  });
  const listener = await network.listen({ host: "127.0.0.1", port: 0, routes: trusted(served.routes.filter(serves)) });
  const { address } = listener;
  const channel = network.connect({ address, purpose: "votes", identity: new Map(Object.entries(identity)) });
  const ownCalls = { count: 0 };
  const bulk = () => ((ownCalls.count += 1), channel);
  const lane = new ChunkLane({ peer: "DataNode 1", channel, bulk, clock: systemClock(), random: systemRandom() });
  closing.push(
    () => store.close(),
    () => listener.close(0),
    () => channel.close(),
    () => lane.close(),
  );
  const untilUp = async () => {
    do {
      ownCalls.count = 0;
      await lane.stat(statOf(range(1, 0, 1)), options);
    } while (ownCalls.count > 0);
  };
  return { store, served, channel, lane, ownCalls, untilUp };
}

async function exchange({ channel }: Awaited<ReturnType<typeof start>>, calls: ChunkCall[]): Promise<ChunkReply[]> {
  const stream = channel.duplex(ChunkServiceService.exchangeCalls, options);
  const replies: ChunkReply[] = [];
  stream.onMessage((frame) => replies.push(...frame.replies));
  stream.write({ calls });
  stream.end();
  const error = await new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
  if (error) throw error;
  return replies.sort((a, b) => a.id - b.id);
}

test("calls for up to 64 chunks share the lane, and larger ones are sent separately", async () => {
  const { store, lane, ownCalls, untilUp } = await start();
  await untilUp();
  const { chunks } = await lane.stat(statOf(range(1, 1, 63), range(1, 0, 1)), options);
  expect(chunks.findIndex(({ size }) => size > 0)).toBe(63);
  expect(chunks[63]).toEqual({ size: 1000, crc32c: contentOf(bytes).checksum });
  await lane.keep([{ owner: { ...owner }, version, ranges: [range(1, 0, 1)] }], options);
  expect(store.usage()).toMatchObject({ bytes: 1000, uploadingBytes: 0 });
  expect(ownCalls.count).toBe(0);
  expect((await lane.stat(statOf(range(1, 0, 65)), options)).chunks).toHaveLength(65);
  expect(ownCalls.count).toBe(1);
});

test("falls back to standalone calls while the lane is down", async () => {
  const { store, lane, ownCalls } = await start({
    serves: ({ method }) => method.path !== ChunkServiceService.exchangeCalls.path,
  });
  for (let call = 0; call < 20; call += 1) await lane.stat(statOf(range(1, 0, 1)), options);
  await lane.keep([{ owner: { ...owner }, version, ranges: [range(1, 0, 1)] }], options);
  expect(store.usage()).toMatchObject({ uploadingBytes: 0 });
  expect(ownCalls.count).toBe(21);
});

test("a refused or cancelled call does not disturb other calls on the lane", async () => {
  const { lane, ownCalls, untilUp } = await start();
  await untilUp();
  const signal = new CancelSource();
  const outcomes = Promise.allSettled([
    lane.keep([{ owner: { ...owner }, version: undefined, ranges: [] }], options),
    lane.stat(statOf(range(1, 0, 1)), { ...options, signal }),
    lane.stat(statOf(range(1, 0, 1)), options),
  ]);
  signal.abort(undefined);
  expect(await outcomes).toMatchObject([
    { reason: { code: "invalid_argument", message: "a notice must have a version" } },
    { reason: { code: "cancelled" } },
    { value: { chunks: [{ size: 1000 }] } },
  ]);
  expect(ownCalls.count).toBe(0);
});

test("calls that are empty or too large are refused, and one without an id is not run", async () => {
  const server = await start();
  const replies = await exchange(server, [
    { id: 0, call: { $case: "keep", value: { owner: { ...owner }, version, ranges: [range(1, 0, 1)] } } },
    { id: 1, call: undefined },
    { id: 2, call: { $case: "stat", value: statOf(range(1, 0, 65)) } },
  ]);
  expect(replies.map(({ id, reply }) => [id, reply?.$case])).toEqual([
    [1, "refused"],
    [2, "refused"],
  ]);
  expect(server.store.usage()).toMatchObject({ uploadingBytes: 1000 });
});

test.each([{}, { ...member, "quorumfs-node": "9" }, { ...member, "quorumfs-cluster": "other" }])(
  "only DataNodes of this cluster get a lane: %j",
  async (identity) => {
    await expect(exchange(await start({ identity }), [])).rejects.toMatchObject({ code: "permission_denied" });
  },
);

test("a node closes its lanes when it stops", async () => {
  const { served, channel } = await start();
  const stream = channel.duplex(ChunkServiceService.exchangeCalls, options);
  const ended = new Promise<Error | undefined>((resolve) => stream.onEnd(resolve));
  stream.write({ calls: [] });
  await new Promise((resolve) => stream.onMessage(resolve));
  await served.drain();
  expect(await ended).toBeUndefined();
});

test("the notices of one frame share a commit, and an invalid one fails alone", async () => {
  const node = await start();
  const keepOf = (id: number, more = {}): ChunkCall => {
    const value = { owner: { ...owner, path: `file${id}` }, version, ranges: [range(1, 0, 1)], ...more };
    return { id, call: { $case: "keep", value } };
  };
  const keepAll = jest.spyOn(node.store, "keepAll");
  await exchange(node, [keepOf(1), keepOf(2), keepOf(3)]);
  expect(keepAll).toHaveBeenCalledTimes(1);
  const replies = await exchange(node, [keepOf(4), keepOf(5, { version: undefined })]);
  expect(replies.map(({ id, reply }) => `${id} ${reply?.$case}`).sort()).toEqual(["4 keep", "5 refused"]);
});
