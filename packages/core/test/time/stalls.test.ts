import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import {
  afterListening,
  extraGraceMs,
  graceMs,
  graceMsMax,
  listenedMs,
  noop,
  spacedMs,
  Stalls,
} from "../../src/index.js";

function stall(clock, lengthMs) {
  clock.after(0, noop);
  clock.block(lengthMs);
  clock.advanceSync(0);
}

/** Starts a timeout of 3 s, and returns when it has fired, counted from the end of `meanwhile`. */
function firesAfterMs(meanwhile) {
  const clock = new VirtualClock({ manualTurns: true });
  let firedAtMs;
  afterListening(clock, 3000, () => (firedAtMs = clock.nowMs()));
  meanwhile(clock);
  const sinceMs = clock.nowMs();
  clock.advanceSync(60_000);
  return firedAtMs - sinceMs;
}

test("a process that keeps up gives its peers no extra time", () => {
  expect(firesAfterMs(noop)).toBe(3000);
  expect(firesAfterMs((clock) => stall(clock, 50))).toBe(2950);
});

test("a stall adds three times its length, and is forgotten within two minutes", () => {
  const clock = new VirtualClock({ manualTurns: true });
  stall(clock, 550);
  expect(graceMs(clock)).toBe(1500);
  clock.advanceSync(10_000);
  expect(graceMs(clock)).toBe(750);
  clock.advanceSync(110_000);
  expect(graceMs(clock)).toBe(0);
});

test("a peer's request for time and the own grace do not add up", () => {
  const clock = new VirtualClock({ manualTurns: true });
  stall(clock, 550);
  expect([undefined, 1000, 2000, 1e9].map((askedMs) => extraGraceMs(clock, askedMs))).toEqual([0, 0, 500, 3000]);
});

test.each([
  [8, 10_000],
  [0.25, 40_000],
])("with %d cores, the grace halves in %d ms", (cores, halfLifeMs) => {
  const stalls = new Stalls(() => cores);
  stalls.noteTimer(-550, 0);
  expect(stalls.excusedMs(halfLifeMs, halfLifeMs)).toBe(750);
});

test.each([2990, 4000, 600_000])(
  "after a pause of %d ms, a peer has some seconds to answer, and no more",
  (pauseMs) => {
    const waitedMs = firesAfterMs((clock) => clock.block(pauseMs));
    expect(waitedMs).toBeGreaterThan(2000);
    expect(waitedMs).toBeLessThan(3000 + graceMsMax);
  },
);

test("a process that pauses again and again still notices a long silence", () => {
  const clock = new VirtualClock({ manualTurns: true });
  for (let round = 0; round < 20; round += 1) {
    stall(clock, 10_000);
    clock.advanceSync(1000);
  }
  expect(listenedMs(clock, 0)).toBeGreaterThan(20 * 1000);
  expect(listenedMs(clock, 0)).toBeLessThan(20 * 2500);
});

test("a cancelled timeout leaves no timer, also after it was extended", () => {
  const clock = new VirtualClock({ manualTurns: true });
  const cancel = afterListening(clock, 3000, noop);
  stall(clock, 5000);
  cancel();
  expect(clock.timers).toBe(0);
});

test.each([
  [0, 150],
  [190, 150],
  [200, 300],
  [350, 450],
  [60_000, 450],
])("after a stall of %d ms, heartbeats of 150 ms are %d ms apart for a second", (lengthMs, apartMs) => {
  const clock = new VirtualClock({ manualTurns: true });
  stall(clock, lengthMs);
  expect(spacedMs(clock, 150)).toBe(apartMs);
  clock.advanceSync(1000);
  expect(spacedMs(clock, 150)).toBe(150);
});
