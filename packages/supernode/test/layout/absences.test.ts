import { describe, expect, test } from "@jest/globals";
import { nodeId } from "@quorumfs/core";
import { Absences } from "../../src/layout/absences.js";

const [a, b] = [nodeId(1), nodeId(2)];

describe("absences", () => {
  test("an absence is counted from when the node is first seen to be down", () => {
    const absences = new Absences();
    absences.update([], 0);
    absences.update([a], 1000);
    for (const nowMs of [2000, 3000, 4000]) absences.update([a, b], nowMs);
    expect(absences.longerThan(3000)).toEqual([a]);
    expect(absences.longerThan(2000)).toEqual([a, b]);
  });

  test("a node's absence starts from zero once it has returned", () => {
    const absences = new Absences();
    for (const nowMs of [0, 1000, 2000]) absences.update([a], nowMs);
    absences.update([], 3000);
    for (const nowMs of [4000, 5000]) absences.update([a], nowMs);
    expect(absences.longerThan(1001)).toEqual([]);
  });

  test("when a machine returns, the timeout restarts once for those of its nodes that are still down", () => {
    const absences = new Absences();
    for (const nowMs of [0, 3000]) absences.update([a, b], nowMs, [[a, b]]);
    absences.update([b], 4000, [[a, b]]);
    expect(absences.longerThan(3000)).toEqual([]);
    absences.update([b], 7000, [[a, b]]);
    expect(absences.longerThan(3000)).toEqual([b]);
  });

  test("time during which this process was paused does not count", () => {
    const absences = new Absences();
    for (const nowMs of [0, 1000, 900_000, 901_000]) absences.update([a], nowMs);
    expect(absences.longerThan(2000)).toEqual([a]);
    expect(absences.longerThan(2001)).toEqual([]);
  });
});
