import { expect, jest, test } from "@jest/globals";
import { blockBytes, noop } from "@quorumfs/core";
import { settle } from "@quorumfs/test-support/fakes";
import { SlowCalls } from "../../../src/serve/chunks/slow-calls.js";
import { stallMs, WriteCall } from "../../../src/serve/chunks/write-call.js";
import { keyOf, never, TestStore } from "../../store/chunks/fixture.js";

test("a large fragment may take minutes, as long as one of its blocks arrives every 30 s", async () => {
  const { store, clock } = await TestStore.open();
  let deliver;
  const stream = {
    isBulk: true,
    partialBytes: 0,
    onMessage: (listener) => (deliver = listener),
    onEnd: noop,
    write: jest.fn(),
    fail: jest.fn(),
  };
  const begin = (key, content) => store.begin(key, content, never);
  new WriteCall({
    stream,
    signal: never,
    begin,
    clock,
    slowCalls: new SlowCalls(clock),
    counts: {},
    keyOf: () => keyOf(1, 0),
  });
  deliver({ part: { $case: "header", value: { size: 16 * blockBytes, crc32c: 0 } } });
  await settle();

  for (let block = 0; block < 10; block += 1) {
    stream.partialBytes += blockBytes;
    await clock.advance(stallMs);
  }
  expect(stream.fail).not.toHaveBeenCalled();
  expect(stream.write).toHaveBeenLastCalledWith({ step: undefined, received: 10 * blockBytes });

  stream.partialBytes += blockBytes - 1;
  await clock.advance(stallMs);
  expect(stream.fail).toHaveBeenCalledWith(expect.objectContaining({ code: "unavailable" }));
  await store.close();
});
