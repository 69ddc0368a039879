import { describe, expect, test } from "@jest/globals";
import { type KnownMarks, MarkHistory, type RequestMark, ringSizeMax, withEarlier } from "../../src/index.js";
import { refusalOf } from "../../src/register/request-ring.js";

const id = (number: number) =>
  Uint8Array.from({ length: 16 }, (_, index) => (index < 2 ? (number >> (8 * index)) & 255 : 0));
const mark = (counter: number): RequestMark => ({ requestId: id(counter), counter });
const marks = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, index) => mark(from + index));
const middle = (known: readonly RequestMark[]): KnownMarks => ({ marks: known, fromStart: false });
/** The ring of a file after this many mutations. */
const ringAt = (newest: number) => marks(Math.max(1, newest - ringSizeMax + 1), newest);
const noteRing = (history: MarkHistory, ring: readonly RequestMark[]) =>
  history.note({ marks: ring, fromStart: ring.length < ringSizeMax });

describe("the history of a file's mutations beyond its request ring", () => {
  test("reaches back beyond the ring to the file's creation", () => {
    const history = new MarkHistory();
    for (let newest = 5; newest <= 100; newest += 1) noteRing(history, ringAt(newest));
    expect(withEarlier(ringAt(100), history)).toEqual({ marks: marks(1, 100), fromStart: true });
    // Other coordinators have written meanwhile.
    expect(withEarlier(ringAt(105), history)).toEqual({ marks: marks(1, 105), fromStart: true });
  });

  test("does not claim to reach the file's creation if it began later", () => {
    const history = new MarkHistory();
    for (let newest = 20; newest <= 30; newest += 1) noteRing(history, ringAt(newest));
    expect(withEarlier(ringAt(30), history)).toEqual(middle(marks(13, 30)));
  });

  test("is not needed while the ring is not full", () => {
    expect(withEarlier(marks(1, 7), undefined)).toEqual({ marks: marks(1, 7), fromStart: true });
    expect(withEarlier(marks(1, 8), undefined)).toEqual(middle(marks(1, 8)));
  });

  test("is ignored, and starts over, if there is a gap between it and the ring", () => {
    const history = new MarkHistory();
    noteRing(history, marks(1, 7));
    expect(withEarlier(marks(10, 17), history)).toEqual(middle(marks(10, 17)));
    noteRing(history, marks(10, 17));
    expect([history.marks, history.fromStart]).toEqual([marks(10, 17), false]);
  });

  test("ignores an older value that arrives after a newer one", () => {
    const history = new MarkHistory();
    for (const newest of [7, 10, 9]) noteRing(history, ringAt(newest));
    expect(history.marks).toEqual(marks(1, 10));
  });

  test("does not match a mark with the same counter but another request id", () => {
    const history = new MarkHistory();
    noteRing(history, marks(1, 7));
    const ring = [{ requestId: id(77), counter: 5 }, ...marks(6, 12)];
    expect(withEarlier(ring, history)).toEqual(middle(ring));
  });

  test("keeps the mark of a mutation whose condition failed in its place among the others", () => {
    const history = new MarkHistory();
    history.note(middle([...marks(1, 7), refusalOf(id(50))]));
    history.note(middle([...marks(3, 7), refusalOf(id(50)), mark(8), mark(9)]));
    expect(history.marks).toEqual([...marks(1, 7), refusalOf(id(50)), mark(8), mark(9)]);
  });

  test("is bounded, and keeps the newest marks", () => {
    const history = new MarkHistory();
    for (let newest = 1; newest <= 5_000; newest += 1) noteRing(history, ringAt(newest));
    expect(history.marks.length).toBeLessThan(1_024);
    expect(history.marks.length).toBeGreaterThanOrEqual(512);
    expect([history.marks.at(-1), history.fromStart]).toEqual([mark(5_000), false]);
  });
});
