import { expect, jest, test } from "@jest/globals";
import { machineClock } from "../src/index.js";

test("the clock shows the machine's time, even if the process is paused while the clock is created", () => {
  const pausedMs = performance.now() + 500;
  const paused = jest.spyOn(performance, "now").mockReturnValue(pausedMs);
  const clock = machineClock();
  paused.mockRestore();
  const machineMs = () => Number(process.hrtime.bigint()) / 1e6;
  const [before, shown, after] = [machineMs(), clock.nowMs(), machineMs()];
  expect([before - 0.01 <= shown, shown <= after + 0.01]).toEqual([true, true]);
});
