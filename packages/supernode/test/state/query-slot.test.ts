import { expect, it, jest } from "@jest/globals";
import { CancelSource, noop } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { QuerySlot } from "../../src/state/query-slot.js";

it("a query cancels its calls to fifty DataNodes, by a signal that does not take them for a leak", () => {
  const caller = new CancelSource();
  const { signal } = new QuerySlot({ clock: new VirtualClock(), caller, release: noop });
  // Node.js warns at the eleventh listener of one.
  expect(signal).not.toBeInstanceOf(AbortSignal);
  const cancel = jest.fn();
  for (let node = 1; node <= 50; node += 1) signal.addEventListener("abort", () => cancel());
  caller.abort();
  expect(cancel).toHaveBeenCalledTimes(50);
});
