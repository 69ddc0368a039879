import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { Activity, type ActivitySample, AdminServiceService, NodeState, OperationKind } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
});
afterEach(() => fixture.stop());

/** The activity that a node reports in one heartbeat. */
function activityWith(answered: number): Activity {
  return Activity.fromPartial({
    spanMs: 500,
    operations: [{ kind: OperationKind.OPERATION_KIND_GET, answered, failed: 1, latencyCounts: [0, answered] }],
    buckets: [{ bucket: "files", reads: answered, bytesRead: 10 * answered }],
    hotFiles: [{ bucket: "files", path: "a", readsPerSecond: answered }],
    chunkBytesRead: 7,
  });
}

function watch(historySeconds: number) {
  const over = new AbortController();
  const messages: ActivitySample[][] = [];
  const done = (async () => {
    const stream = fixture.channel.serverStream(
      AdminServiceService.watchActivity,
      { historySeconds },
      { signal: over.signal },
    );
    for await (const { samples } of stream) messages.push(samples);
  })().catch(() => undefined);
  return { messages, end: () => (over.abort(), done) };
}

describe("activity", () => {
  test("a watch begins with the history, then sends a sample each second", async () => {
    await fixture.clock.advance(5000);
    const watching = watch(3);
    await fixture.clock.advance(4000);
    expect(watching.messages.map((samples) => samples.length)).toEqual([3, 1, 1, 1, 1]);
    const times = watching.messages.flat().map(({ atMs }) => atMs);
    expect(times.map((atMs, index) => atMs - (times[index - 1] ?? atMs - 1000))).toEqual(times.map(() => 1000));
    await watching.end();
  });

  test("a watch gets all available history, or an empty first message if it asks for none", async () => {
    const fromStart = watch(900);
    await fixture.clock.advance(20_000);
    await fromStart.end();
    const [all, none] = [watch(900), watch(0)];
    await fixture.clock.advance(1000);
    const timesOf = (samples: ActivitySample[]) => samples.map(({ atMs }) => atMs);
    expect(all.messages[0].length).toBeGreaterThanOrEqual(20);
    expect(timesOf(all.messages[0])).toEqual(timesOf(fromStart.messages.flat()));
    expect(none.messages.map((samples) => samples.length)).toEqual([0, 1]);
    await all.end();
    await none.end();
  });

  test("the heartbeats of one second are added up per node", async () => {
    fixture.node(2).activity = activityWith(10);
    const watching = watch(0);
    await fixture.clock.advance(3000);
    const sample = watching.messages.at(-1)?.[0];
    expect(sample?.nodes.map(({ node, activity }) => [node, activity?.spanMs])).toEqual([
      [1, undefined],
      [2, 1000],
      [3, undefined],
    ]);
    expect(sample?.nodes[1]?.activity).toMatchObject({
      operations: [{ kind: OperationKind.OPERATION_KIND_GET, answered: 20, failed: 2, latencyCounts: [0, 20] }],
      buckets: [{ bucket: "files", reads: 20, bytesRead: 200 }],
      hotFiles: [{ bucket: "files", path: "a", readsPerSecond: 10 }],
      chunkBytesRead: 14,
    });
    await watching.end();
  });

  test("a silent node appears with its state, but without load or activity", async () => {
    fixture.node(1).activity = activityWith(10);
    await fixture.clock.advance(1000);
    await fixture.node(1).kill();
    const watching = watch(0);
    await fixture.clock.advance(5000);
    const gone = watching.messages.at(-1)?.[0]?.nodes[0];
    expect(gone).toMatchObject({ node: 1, state: NodeState.NODE_STATE_DOWN, load: undefined, activity: undefined });
    await watching.end();
  });

  test("the history keeps the counts, but not buckets and hot files", async () => {
    fixture.node(1).activity = activityWith(10);
    await fixture.clock.advance(3000);
    const watching = watch(1);
    await settle();
    const node = watching.messages[0]?.[0]?.nodes[0];
    expect(node?.activity).toMatchObject({ buckets: [], hotFiles: [], operations: [{ answered: 20 }] });
    expect(node?.load).toMatchObject({ inFlight: 1, sync: undefined, damage: undefined });
    await watching.end();
  });

  test("a lone SuperNode commits at most twice a minute while idle, and each second while a node works", async () => {
    const commitsIn = async (durationMs: number): Promise<number> => {
      fixture.disk.commitsLeft = 1000;
      await fixture.clock.advance(durationMs);
      return 1000 - fixture.disk.commitsLeft;
    };
    for (const node of fixture.nodes) node.activity = Activity.fromPartial({ spanMs: 500 });
    await fixture.clock.advance(5000);
    expect(await commitsIn(120_000)).toBeLessThanOrEqual(4);

    fixture.node(1).activity = activityWith(10);
    await fixture.clock.advance(1000);
    expect(await commitsIn(5000)).toBeGreaterThanOrEqual(5);
  });

  test("the samples of an idle cluster survive a restart", async () => {
    for (const node of fixture.nodes) node.activity = Activity.fromPartial({ spanMs: 500 });
    await fixture.clock.advance(10_000);
    const before = watch(900);
    await settle();
    await before.end();

    await fixture.restart();
    const after = watch(900);
    await settle();
    expect(before.messages[0]?.length).toBeGreaterThanOrEqual(10);
    expect(after.messages[0]).toEqual(before.messages[0]);
    await after.end();
  });

  test("the history is bounded", async () => {
    await fixture.clock.advance(910_000);
    const watching = watch(2000);
    await settle();
    expect(watching.messages[0]).toHaveLength(900);
    await watching.end();
  });

  test("oversized lists in a node's report are dropped", async () => {
    const buckets = Array.from({ length: 5000 }, (_, index) => ({ bucket: `bucket-${index}`, reads: 1 }));
    fixture.node(1).activity = Activity.fromPartial({ spanMs: 500, chunkBytesRead: 3, buckets });
    const watching = watch(0);
    await fixture.clock.advance(2000);
    expect(watching.messages.at(-1)?.[0]?.nodes[0]?.activity).toMatchObject({ buckets: [], chunkBytesRead: 6 });
    await watching.end();
  });

  test("200 watchers all get every sample", async () => {
    const watching = Array.from({ length: 200 }, () => watch(0));
    await fixture.clock.advance(2000);
    expect(new Set(watching.map(({ messages }) => messages.length))).toEqual(new Set([3]));
    await Promise.all(watching.map(({ end }) => end()));
  });
});
