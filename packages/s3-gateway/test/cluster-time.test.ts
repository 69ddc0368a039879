import { expect, jest, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { followClusterTime } from "../src/cluster-time.js";

test("a gateway goes by the cluster's time, and by its machine's only while that is unknown", async () => {
  const machine = new VirtualClock();
  const trueMs = () => 1e12 + machine.nowMs();
  const now = jest.fn(async () => new Date(trueMs()));
  const stop = new AbortController();
  machine.wallMs = trueMs;
  const clock = followClusterTime({ time: { now }, machine, log: silentLog, signal: stop.signal });
  await machine.advance(60_000);
  expect(now).toHaveBeenCalledTimes(1);

  machine.wallMs = () => trueMs() + 1e11;
  await machine.advance(20_000);
  expect(clock.wallMs()).toBe(trueMs());

  now.mockRejectedValue(new Error("the only machine's clock has leapt"));
  await machine.advance(20_000);
  expect(clock.wallMs()).toBe(machine.wallMs());
  stop.abort();
});
