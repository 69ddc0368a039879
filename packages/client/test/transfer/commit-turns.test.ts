import { afterEach, beforeEach, expect, test } from "@jest/globals";
import type { QuorumFs } from "../../src/index.js";
import { FakeCluster, resultOf } from "../fakes/fake-cluster.js";
import { pattern } from "../fakes/pattern.js";

const content = pattern(132_000);

let cluster: FakeCluster;
let fs: QuorumFs;

beforeEach(async () => {
  cluster = new FakeCluster();
  fs = await cluster.connect();
});

afterEach(() => fs.close());

async function failuresOf(count: number, options: { timeoutMs: number; signal?: AbortSignal }): Promise<unknown[]> {
  const puts = Array.from({ length: count }, (_, index) => fs.put(`files/${index}`, content, options));
  const outcomes = await cluster.clock.settle(Promise.allSettled(puts));
  return outcomes.flatMap((outcome): unknown[] => (outcome.status === "rejected" ? [outcome.reason] : []));
}

test("uploads that finish together queue for longer than their timeout", async () => {
  let busyUntilMs = 0;
  cluster.react = (_node, request) => {
    busyUntilMs = Math.max(busyUntilMs, cluster.clock.nowMs()) + 5;
    return { afterMs: busyUntilMs - cluster.clock.nowMs(), result: resultOf(request) };
  };
  expect((await failuresOf(200, { timeoutMs: 500 })).length).toBe(0);
}, 120_000);

test("in an outage, queued uploads fail together, and give their turns back", async () => {
  cluster.react = () => "hang";
  const startMs = cluster.clock.nowMs();
  expect(await failuresOf(200, { timeoutMs: 500 })).toHaveLength(200);
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(1500);
  cluster.react = (_node, request) => resultOf(request);
  expect(await failuresOf(1, { timeoutMs: 30_000 })).toEqual([]);
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(5000);
}, 120_000);

test("an upload that is cancelled in the queue never votes", async () => {
  cluster.react = () => "hang";
  const controller = new AbortController();
  cluster.clock.after(200, () => controller.abort());
  const failures = await failuresOf(65, { timeoutMs: 30_000, signal: controller.signal });
  expect(failures).toContainEqual(expect.objectContaining({ code: "cancelled" }));
}, 120_000);
