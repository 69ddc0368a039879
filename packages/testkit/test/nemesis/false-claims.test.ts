import { describe, expect, test } from "@jest/globals";
import { GreenWatch, SyncWatch } from "../../src/nemesis/audit/false-claims.js";

describe("a health check", () => {
  /** One character for each second: `#` stands for green, or for a request that is served. @returns when it is reported */
  function reportsOf(check: string, requests: string): readonly number[] {
    const watch = new GreenWatch();
    return Array.from(check, (_, second) => second).filter((second) => {
      watch.noteCheck(check[second] === "#", 1000 * second);
      return watch.noteRequest(requests[second] === "#", 1000 * second);
    });
  }
  const [yes, no] = [(seconds: number) => "#".repeat(seconds), (seconds: number) => ".".repeat(seconds)];

  test.each([
    ["is reported once if it is green through 15 s of failures", yes(40), yes(2) + no(38), [17]],
    ["is reported for each outage", yes(40), no(16) + yes(1) + no(23), [15, 32]],
    ["may take 14 s to turn red", yes(15) + no(25), no(40), []],
    ["is reported if it turns green while requests still fail", no(10) + yes(30), no(40), [25]],
    ["may be green while a request succeeds now and then", yes(45), (no(14) + yes(1)).repeat(3), []],
    ["may be red while requests succeed", no(40), yes(40), []],
  ])("%s", (_name, check, requests, expected) => {
    expect(reportsOf(check, requests)).toEqual(expected);
  });

  test("is not blamed for a time without requests", () => {
    const watch = new GreenWatch();
    watch.noteCheck(true, 0);
    expect([0, 20_000].map((nowMs) => watch.noteRequest(false, nowMs))).toEqual([false, false]);
  });
});

describe("a claim to be in sync", () => {
  const lack = { node: 2, file: "files/a", acknowledgedAtMs: 0 };

  /** Each round is the second of the claim, and the nodes that make it. @returns the rounds that report node 2 */
  function reportsOf(...rounds: readonly (readonly [number, readonly number[]])[]): readonly number[] {
    const watch = new SyncWatch();
    return rounds.flatMap(([second, inSync]) =>
      watch.noteRound({ inSync, claimedAtMs: 1000 * second, lacks: [lack] }).map(() => second),
    );
  }

  test("is reported once if the node lacks a write of 15 s ago in two rounds", () => {
    expect(reportsOf([13, [2]], [14, [2]], [15, [2]], [16, [2]], [17, [2]])).toEqual([16]);
  });

  test("may be a heartbeat old", () => {
    expect(reportsOf([20, [2]], [21, []], [22, [2]], [23, []])).toEqual([]);
  });

  test("is not held against a node for what another one lacks", () => {
    expect(reportsOf([20, [1, 3]], [21, [1, 3]])).toEqual([]);
  });
});
