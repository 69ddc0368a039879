import { describe, expect, test } from "@jest/globals";
import { Erasures } from "../../../src/vote/replica/erasures.js";

const file = (name: string, partition = 1) => ({ name, partition });

describe("the counters of erased records", () => {
  test("apply only to the erased file", () => {
    const erasures = new Erasures();
    erasures.note(file("a"), 7);
    expect([erasures.highestOf(file("a")), erasures.highestOf(file("b"))]).toEqual([7, 0]);
  });

  test("apply to every file of the partition if the records were erased before startup", () => {
    const erasures = new Erasures();
    erasures.noteAny(1, 9);
    erasures.note(file("a"), 7);
    expect([erasures.highestOf(file("a")), erasures.highestOf(file("b")), erasures.highestOf(file("c", 2))]).toEqual([
      9, 9, 0,
    ]);
  });

  test("apply to the whole partition once the files' names are evicted from memory", () => {
    const erasures = new Erasures();
    erasures.note(file("old", 3), 12);
    for (let index = 0; index < 70_000; index += 1) erasures.note(file(`x${index}`), 5);
    expect([erasures.highestOf(file("old", 3)), erasures.highestOf(file("other", 3))]).toEqual([12, 12]);
  });

  test("are forgotten for dropped partitions", () => {
    const erasures = new Erasures();
    erasures.note(file("a"), 7);
    erasures.noteAny(1, 3);
    erasures.forget(new Set([1]));
    expect(erasures.highestOf(file("a"))).toBe(0);
  });
});
