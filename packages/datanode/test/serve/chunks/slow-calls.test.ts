import { expect, jest, test } from "@jest/globals";
import { noop, Semaphore } from "@quorumfs/core";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { ReadCall } from "../../../src/serve/chunks/read-call.js";
import { slowAfterMs, slowBytesMax, SlowCalls } from "../../../src/serve/chunks/slow-calls.js";
import { never } from "../../store/chunks/fixture.js";

test("a read whose caller takes nothing gives its slot back, and goes on", async () => {
  const clock = new VirtualClock();
  const reads = new Semaphore({ unitsMax: 1 });
  const stream = { onMessage: (deliver) => deliver({}), onEnd: noop, write: noop, end: noop, fail: jest.fn() };
  async function* read() {
    yield { data: new Uint8Array(1), checksums: [], offset: 0 };
  }
  const sourceOf = () => ({ reads, read });
  new ReadCall({ stream, signal: never, clock, slowCalls: new SlowCalls(clock), counts: {}, sourceOf });
  await settle();
  expect(reads.taken).toBe(1);
  await clock.advance(slowAfterMs);
  expect(reads.taken).toBe(0);
  expect(stream.fail).not.toHaveBeenCalled();
});

test("a call keeps its slot while it waits for the disk, or while slow calls hold all of their memory", async () => {
  const clock = new VirtualClock();
  const slowCalls = new SlowCalls(clock);
  const released = [];
  const [, endFirst] = ["disk", "first", "second"].map((name) =>
    slowCalls.watch({
      bytes: slowBytesMax,
      isWaitingForCaller: () => name !== "disk",
      releaseSlot: () => released.push(name),
    }),
  );
  await clock.advance(slowAfterMs);
  expect(released).toEqual(["first"]);
  endFirst();
  await clock.advance(slowAfterMs);
  expect(released).toEqual(["first", "second"]);
});
