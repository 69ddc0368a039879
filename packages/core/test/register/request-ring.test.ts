import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { ballot, live } from "@quorumfs/test-support/register-values";
import { type RequestMark, type Value, findMark, isRefusal, mayBeForgotten, ringSizeMax } from "../../src/index.js";
import { refusalOf, withMark } from "../../src/register/request-ring.js";

function id(number: number): Uint8Array {
  return Uint8Array.from({ length: 16 }, (_, index) => (index === 0 ? number : 0));
}

/** @param firstVersion the file's version before these marks */
function valueAfter(marks: readonly RequestMark[], firstVersion = 0): Value {
  return marks.reduce(
    (value, mark) =>
      live({ ring: withMark(value, mark), version: isRefusal(mark) ? value.version : ballot(mark.counter) }),
    live({ version: ballot(firstVersion) }),
  );
}

/** What happened to a file: applied mutations with growing counters, and refusals in between. */
const anyMarks = fc
  .array(fc.record({ step: fc.integer({ min: 1, max: 3 }), refused: fc.boolean() }), { maxLength: 20 })
  .map((steps) => {
    let counter = 0;
    return steps.map(({ step, refused }, index): RequestMark => {
      counter += step;
      return refused ? refusalOf(id(index)) : { requestId: id(index), counter };
    });
  });

describe("request ring", () => {
  test("holds the most recent mutations, oldest first", async () => {
    await fc.assert(
      fc.property(anyMarks, (marks) => {
        expect(valueAfter(marks).ring).toEqual(marks.slice(-ringSizeMax));
      }),
    );
  });

  test("finds a mutation by its request id", () => {
    const value = valueAfter([{ requestId: id(1), counter: 4 }, refusalOf(id(2))]);
    expect(findMark(value, id(1))).toEqual({ requestId: id(1), counter: 4 });
    expect(findMark(value, id(2))?.counter).toBe(0);
    expect(findMark(value, id(3))).toBeUndefined();
    expect(findMark(undefined, id(1))).toBeUndefined();
  });

  test("never concludes that a mutation has not run when it has", async () => {
    await fc.assert(
      fc.property(anyMarks, (marks) => {
        const value = valueAfter(marks);
        for (const mark of marks.slice(0, -ringSizeMax).filter((one) => !isRefusal(one))) {
          expect(mayBeForgotten({ value, erased: 0, lowest: mark.counter })).toBe(true);
          expect(mayBeForgotten({ value, erased: 0, lowest: 1 })).toBe(true);
        }
      }),
    );
  });

  test("treats a mutation as possibly run if its mark may have been erased with a collected tombstone", async () => {
    await fc.assert(
      fc.property(anyMarks, fc.integer({ min: 1, max: 30 }), (marks, floor) => {
        const since = marks.map((mark) => (isRefusal(mark) ? mark : { ...mark, counter: mark.counter + floor }));
        // A re-created file gets a version above the floor.
        expect(mayBeForgotten({ value: valueAfter(since, floor + 1), erased: floor, lowest: floor })).toBe(true);
      }),
    );
  });

  const refusals = Array.from({ length: ringSizeMax }, (_, index) => refusalOf(id(index)));
  const counters = (...list: number[]) => valueAfter(list.map((counter) => ({ requestId: id(counter), counter })));
  test.each([
    ["an absent file with no erasures rules an earlier attempt out", undefined, 0, 1, false],
    ["an absent file erased before the first attempt rules it out", undefined, 4, 5, false],
    ["an absent file erased since the first attempt leaves it in doubt", undefined, 5, 5, true],
    ["a short ring with no erasures rules an earlier attempt out", counters(6, 7), 0, 5, false],
    ["a short ring leaves an attempt in doubt if the file was erased since", counters(6, 7), 5, 5, true],
    [
      "a short ring that reaches back to the first attempt rules it out, despite erasures",
      counters(3, 7),
      100,
      5,
      false,
    ],
    [
      "a full ring that does not reach back to the first attempt leaves it in doubt",
      counters(6, 7, 8, 9, 10, 11, 12, 13),
      0,
      5,
      true,
    ],
    ["a ring full of refusals rules an attempt out if there is no new version", valueAfter(refusals, 4), 0, 5, false],
    [
      "a ring full of refusals leaves an attempt in doubt if there is a new version",
      valueAfter(refusals, 5),
      0,
      5,
      true,
    ],
    [
      "a full ring that reaches back to the first attempt rules it out",
      counters(5, 7, 8, 9, 10, 11, 12, 13),
      0,
      5,
      false,
    ],
  ])("%s", (_, value, erased, lowest, expected) => {
    expect(mayBeForgotten({ value, erased, lowest })).toBe(expected);
  });
});
