import { expect, test } from "@jest/globals";
import { connectionsToShed, nextScale, planThreads, scaleOf } from "../../src/threads/scaling.js";

const gib = 2 ** 30;

/** The number of threads after each phase. `cores` is the S3 work on offer, and `dataNode` other work of the main thread. */
function countsAfter(phases, range = { min: 1, max: 7 }) {
  let scale = scaleOf(range.min);
  return phases.map(({ seconds, cores, connections = 64, dataNode = 0 }) => {
    for (let second = 0; second < seconds; second += 1) {
      const { count } = scale;
      const each = { busy: Math.min(1, cores / count), activeConnections: connections / count };
      const loads =
        count === 1
          ? { main: { ...each, busy: Math.min(1, cores + dataNode) }, others: [] }
          : { main: { busy: dataNode, activeConnections: 0 }, others: Array.from({ length: count }, () => each) };
      scale = nextScale(scale, loads, range);
    }
    return scale.count;
  });
}

const full = (seconds: number) => ({ seconds, cores: 20 });
const idle = (seconds: number) => ({ seconds, cores: 0, connections: 0 });

test("threads double after three busy seconds, up to the maximum, and end after two idle minutes", () => {
  expect(countsAfter([full(2), full(1), full(3), full(60), idle(119), idle(1)])).toEqual([1, 2, 4, 7, 7, 1]);
});

test("short bursts start no thread, but keep those that run", () => {
  expect(countsAfter([full(2), idle(1), full(2)])).toEqual([1, 1, 1]);
  expect(countsAfter([full(9), idle(100), full(1), idle(100)]).at(-1)).toBe(7);
});

test("a lighter load keeps the threads that its busiest second needs", () => {
  expect(countsAfter([full(9), { seconds: 1, cores: 1 }, idle(119)]).at(-1)).toBe(3);
});

test("neither a single connection nor a busy DataNode starts a thread", () => {
  expect(
    countsAfter([
      { ...full(60), connections: 1 },
      { ...idle(60), dataNode: 1 },
    ]),
  ).toEqual([1, 1]);
});

test("under any steady load, the number of threads settles", () => {
  for (const dataNode of [0, 0.3, 0.9]) {
    for (let cores = 0.05; cores < 8; cores += 0.15) {
      const counts = countsAfter(Array.from({ length: 500 }, () => ({ seconds: 1, cores, dataNode })));
      expect(new Set(counts.slice(250)).size).toBe(1);
    }
  }
});

test("a fixed number stays, whatever the load", () => {
  expect(countsAfter([full(60), idle(600)], { min: 4, max: 4 })).toEqual([4, 4]);
});

test.each([
  [2, 24, 1],
  [4, 24, 3],
  [64, 256, 16],
  [16, 0.5, 1],
  [16, 1, 1],
  [16, 2, 5],
])("%d cores and %d GiB allow %d threads", (cores, memoryGib, max) => {
  const machine = { cores, memoryBytes: memoryGib * gib };
  expect(planThreads("auto", machine)).toEqual({ min: 1, max });
});

test.each([
  [[32, 32, 0, 0], 1, [16, 16, 0, 0]],
  [[2, 1, 1, 0], 1, [1, 0, 0, 0]],
  [[2, 1, 1, 1], 1, [0, 0, 0, 0]],
  [[66, 62], 1, [0, 0]],
  [[32, 0], 0.05, [0, 0]],
])("threads with %j connections that are busy for %d of the time end %j", (counts, busy, shed) => {
  const loads = counts.map((activeConnections) => ({ activeConnections, busy }));
  expect(loads.map((own) => connectionsToShed(own, loads))).toEqual(shed);
});
