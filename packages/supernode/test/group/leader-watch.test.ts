import { expect, test } from "@jest/globals";
import { CancelSource, pause } from "@quorumfs/core";
import { Group } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { ElectionBackOff } from "../../src/group/election-back-off.js";
import { LeaderWatch } from "../../src/group/leader-watch.js";
import { overdueMs, silenceMs } from "../../src/group/timing.js";

const members = [1, 2, 3].map((id) => ({ id, address: `host${id}:7000` }));
const voter = {
  state: { id: 2, promised: { node: 1 }, group: { ...Group.decode(new Uint8Array()), members, voters: [1, 2, 3] } },
};

test.each([
  ["at once if its leader has died", [false], 0],
  ["when a heartbeat is overdue if its leader was only about to stop", [true, false], overdueMs],
  ["after the whole timeout if its leader runs", [true, true], silenceMs],
])("when the stream of heartbeats ends, a follower takes over %s", async (_name, answers, waitMs) => {
  const clock = new VirtualClock();
  const peers = { ask: async () => (answers.shift() ? {} : undefined) };
  const watch = new LeaderWatch({ voter, peers, clock, backOff: new ElectionBackOff(clock) });
  const turnAtMs = watch.awaitTurn(new AbortController().signal).then(() => clock.nowMs());
  const stream = new CancelSource();
  for (let beat = 0; beat < 10; beat++) {
    await clock.settle(pause(clock, 250));
    watch.resetTimeout(stream);
  }
  const endedAtMs = clock.nowMs();
  stream.abort(undefined);
  expect((await clock.settle(turnAtMs)) - endedAtMs).toBe(waitMs);
  expect(answers).toEqual([]);
});

test("a leader that has asked for time is not probed between its rarer heartbeats", async () => {
  const clock = new VirtualClock();
  const probedAtMs = [];
  const peers = { ask: async () => probedAtMs.push(clock.nowMs()) };
  const watch = new LeaderWatch({ voter, peers, clock, backOff: new ElectionBackOff(clock) });
  const turn = watch.awaitTurn(new AbortController().signal);
  for (let beat = 0; beat < 10; beat++) {
    watch.resetTimeout(undefined, 1000);
    await clock.settle(pause(clock, 450));
  }
  const lastBeatMs = clock.nowMs() - 450;
  await clock.settle(turn);
  expect(probedAtMs).toEqual([lastBeatMs + overdueMs + 600]);
  expect(clock.nowMs()).toBe(lastBeatMs + silenceMs + 1000);
});
