import { expect, test } from "@jest/globals";
import { blockBytes, chunkBytesMax, fragmentBytesMax } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { readBytesMin, ReadAhead, ReadShare } from "../../src/transfer/read/read-ahead.js";

function shareOf(budget: ReadAhead): ReadShare {
  const share: ReadShare = new ReadShare(budget, () => share.free());
  return share;
}

function usedUpBudget() {
  const clock = new VirtualClock();
  const budget = new ReadAhead(clock);
  const shares = Array.from({ length: 16 }, () => shareOf(budget));
  for (const share of shares) expect(share.take(chunkBytesMax)).toBe(chunkBytesMax);
  return { clock, budget, shares };
}

test("one download cannot take all of the memory", () => {
  const share = shareOf(new ReadAhead(new VirtualClock()));
  expect([1, 2, 3, 4].map(() => share.take(chunkBytesMax) / chunkBytesMax)).toEqual([1, 1, 1, 0]);
});

test("once the budget is used up, only a download with nothing in flight may request a little more", () => {
  const share = shareOf(usedUpBudget().budget);
  expect([share.take(chunkBytesMax), share.take(chunkBytesMax)]).toEqual([readBytesMin, 0]);
});

test("a slow reader loses its read-ahead to a fast one, and then gets only what it consumes", async () => {
  const { clock, budget, shares } = usedUpBudget();
  const [slow] = shares;
  slow.onDelivered(blockBytes);
  await clock.advance(2000);
  expect(shareOf(budget).take(chunkBytesMax)).toBe(chunkBytesMax);
  slow.onRead();
  expect([slow.take(chunkBytesMax), slow.take(chunkBytesMax)]).toEqual([fragmentBytesMax, 0]);
});
