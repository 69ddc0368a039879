import { describe, expect, test } from "@jest/globals";
import { SubRangeSet, subRangeDigestsBytes } from "@quorumfs/core";
import type { DigestDifference } from "../../../src/maintain/resync/compare-digests.js";
import { SeenDifferences } from "../../../src/maintain/resync/seen-differences.js";

/** A partition in which some sub-ranges differ; `state` stands for its contents. */
function difference(partition: number, subRanges: readonly number[], state = 1): DigestDifference {
  const ours = new Uint8Array(subRangeDigestsBytes);
  const theirs = new Uint8Array(subRangeDigestsBytes);
  for (const subRange of subRanges) theirs[subRange * 8] = state;
  return { partition, layout: 1, subRanges: SubRangeSet.of(subRanges), ours, theirs };
}

function shown({ confirmed, pending }: ReturnType<SeenDifferences["confirm"]>) {
  return { confirmed: confirmed.map(({ partition, subRanges }) => [partition, ...subRanges]), pending };
}

const later = { skipConfirmation: false };

describe("a digest difference", () => {
  test("is treated as a write in flight if seen only once", () => {
    const seen = new SeenDifferences();
    expect(shown(seen.confirm([difference(3, [1, 2])], later))).toEqual({ confirmed: [], pending: true });
    expect(shown(seen.confirm([difference(3, [7])], later))).toEqual({ confirmed: [], pending: true });
    expect(shown(seen.confirm([], later))).toEqual({ confirmed: [], pending: false });
  });

  test("is confirmed in the sub-ranges that two consecutive comparisons share", () => {
    const seen = new SeenDifferences();
    seen.confirm([difference(3, [1, 2]), difference(4, [9])], later);
    const second = seen.confirm([difference(3, [2, 5]), difference(4, [9])], later);
    expect(shown(second)).toEqual({
      confirmed: [
        [3, 2],
        [4, 9],
      ],
      pending: true,
    });
  });

  test("is confirmed immediately with skipConfirmation", () => {
    const seen = new SeenDifferences();
    expect(shown(seen.confirm([difference(3, [1])], { skipConfirmation: true }))).toEqual({
      confirmed: [[3, 1]],
      pending: false,
    });
  });

  test("is not pulled again until it changes, if pulling it found nothing", () => {
    const seen = new SeenDifferences();
    seen.markFruitless([difference(3, [1, 2])]);
    expect(shown(seen.confirm([difference(3, [1, 2])], { skipConfirmation: true }))).toEqual({
      confirmed: [],
      pending: false,
    });
    const changed = seen.confirm([difference(3, [1, 2], 5)], { skipConfirmation: true });
    expect(shown(changed)).toEqual({ confirmed: [[3, 1, 2]], pending: false });
    seen.markFruitless([difference(3, [1])]);
    seen.forget();
    expect(shown(seen.confirm([difference(3, [1])], { skipConfirmation: true }))).toEqual({
      confirmed: [[3, 1]],
      pending: false,
    });
  });
});
