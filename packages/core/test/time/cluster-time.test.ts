import { expect, test } from "@jest/globals";
import { ClusterClock } from "../../src/time/cluster-clock.js";
import { byClock, expiryTimeMs, majorityTime } from "../../src/time/cluster-time.js";

test.each([
  ["the nodes at one address share a vote", ["x", "x", "y"], [], [[0, 1], [2]]],
  ["named machines at one address have a vote each", ["x", "x", "x", "y"], ["a", "a", "b"], [[0, 1], [2], [3]]],
  ["on the only host, nodes without a machine have a vote each", ["127.0.0.1", "127.0.0.2"], [], [[0], [1]]],
])("%s", (_, hosts, machines, groups) => {
  const nodes = hosts.map((host, id) => ({ id, address: `${host}:${7001 + id}`, machine: machines[id] }));
  expect(byClock(nodes).map((group) => group.map(({ id }) => id))).toEqual(groups);
});

test.each([
  [[30, 10, 20], 3, 20],
  [[-1e9, 10, 20], 3, 10],
  [[10, 20], 4, undefined],
  [[0, 1e6, 2e6], 3, undefined],
])("the clocks %j of %d machines give the time %s", (clocksMs, machines, timeMs) => {
  expect(majorityTime({ clocksMs, machines })).toBe(timeMs);
});

test("nothing expires by a leap of the monotonic clock", () => {
  let nowMs = 0;
  const clock = new ClusterClock({ nowMs: () => nowMs, wallMs: () => 5000 + nowMs }, 1000);
  clock.set({ originMs: 5000, agreedForMs: 60_000 });
  expect(expiryTimeMs(clock)).toBe(5000);
  nowMs = 1e12;
  expect(expiryTimeMs(clock)).toBe(-Infinity);
});
