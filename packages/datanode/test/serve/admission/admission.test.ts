import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Admission, Caller, type OperationKind } from "../../../src/serve/admission/admission.js";

const highLimits = { operationsMax: 4096, contentBytesMax: 1_000_000 };

/** A caller that requests admission. */
function at(admission: Admission, clock: VirtualClock, caller = new Caller()) {
  return {
    enter: (contentBytes = 1, kind: OperationKind = "write") => {
      const visit = { kind, contentBytes, caller, atMs: clock.nowMs() };
      return { refusal: admission.enter(visit), leave: () => admission.leave(visit) };
    },
  };
}

function admissionWith(limits: { operationsMax: number; contentBytesMax: number }) {
  const clock = new VirtualClock();
  const admission = new Admission(limits, clock);
  return { admission, clock, ...at(admission, clock) };
}

describe("admission: fixed bounds", () => {
  it("refuses at the operation limit, and admits again when one finishes", () => {
    const { admission, enter } = admissionWith({ operationsMax: 2, contentBytesMax: 1000 });
    const { refusal, leave } = enter();
    expect(refusal).toBeUndefined();
    expect(enter().refusal).toBeUndefined();
    expect(enter().refusal).toMatchObject({
      code: "resource_exhausted",
      details: { retryAfterMs: 25, mayHaveRun: false },
    });
    leave();
    expect(enter().refusal).toBeUndefined();
    expect({ inFlight: admission.inFlight, finished: admission.finished }).toEqual({ inFlight: 2, finished: 1 });
  });

  it("refuses an operation that would exceed the byte limit", () => {
    const { enter } = admissionWith({ operationsMax: 10, contentBytesMax: 1000 });
    expect(enter(600).refusal).toBeUndefined();
    expect(enter(600).refusal).toMatchObject({ code: "resource_exhausted" });
    expect(enter(400).refusal).toBeUndefined();
  });

  it("admits a single operation of any size", () => {
    expect(admissionWith({ operationsMax: 10, contentBytesMax: 10 }).enter(1000).refusal).toBeUndefined();
  });
});

/** Simulates a node that finishes `perMs` operations per millisecond, in order, while `offeredPerMs` arrive. */
async function run(options: { perMs: number; offeredPerMs: number; forMs: number }) {
  const { perMs, offeredPerMs, forMs } = options;
  const subject = admissionWith(highLimits);
  const { admission, clock, enter } = subject;
  const waiting: { readonly leave: () => void; readonly atMs: number }[] = [];
  const tookMs: number[] = [];
  const hints: number[] = [];
  for (let ms = 0; ms < forMs; ms += 1) {
    for (let count = 0; count < offeredPerMs; count += 1) {
      const { refusal, leave } = enter();
      if (refusal) hints.push(refusal.details.retryAfterMs ?? 0);
      else waiting.push({ leave, atMs: clock.nowMs() });
    }
    await clock.advance(1);
    for (const { leave, atMs } of waiting.splice(0, perMs)) {
      leave();
      tookMs.push(clock.nowMs() - atMs);
    }
  }
  return { admission, tookMs, hints };
}

describe("admission: overload", () => {
  it("keeps full throughput and low latency at five times its capacity", async () => {
    const { tookMs } = await run({ perMs: 4, offeredPerMs: 20, forMs: 2000 });
    expect(tookMs).toHaveLength(8000);
    const settled = tookMs.slice(4000);
    expect(Math.max(...settled)).toBeLessThan(60);
  });

  it("refuses nothing while the node keeps up", async () => {
    const { hints } = await run({ perMs: 4, offeredPerMs: 3, forMs: 1000 });
    expect(hints).toEqual([]);
  });

  it("raises the retry hint while more operations are refused than served", async () => {
    const { hints } = await run({ perMs: 4, offeredPerMs: 20, forMs: 2000 });
    expect(hints[0]).toBe(25);
    expect(hints.at(-1)).toBeGreaterThan(400);
  });

  it("does not lower the limit for one slow file among fast ones", async () => {
    const { admission, clock, enter } = admissionWith(highLimits);
    const before = admission.limitOf("write");
    const slow = Array.from({ length: 100 }, () => enter());
    for (let ms = 0; ms < 1000; ms += 1) {
      const { leave } = enter();
      await clock.advance(1);
      leave();
    }
    for (const { leave } of slow) leave();
    expect(admission.limitOf("write")).toBeGreaterThanOrEqual(before);
  });

  it("after an overload, a light load brings the limit back to where it started", async () => {
    const { admission, clock, enter } = admissionWith(highLimits);
    const before = admission.limitOf("write");
    const load = async ({ rounds, writes, tookMs }: { rounds: number; writes: number; tookMs: number }) => {
      for (let round = 0; round < rounds; round += 1) {
        const entered = Array.from({ length: writes }, () => enter());
        await clock.advance(tookMs);
        for (const { refusal, leave } of entered) if (!refusal) leave();
      }
    };
    await load({ rounds: 20, writes: 300, tookMs: 200 });
    expect(admission.limitOf("write")).toBeLessThan(64);
    await load({ rounds: 200, writes: 1, tookMs: 10 });
    expect(admission.limitOf("write")).toBe(before);
  });

  it("does not lower the read limit when writes wait for the disk", async () => {
    const { admission, clock, enter } = admissionWith(highLimits);
    for (let round = 0; round < 20; round += 1) {
      const writes = Array.from({ length: 300 }, () => enter());
      await clock.advance(200);
      for (const { refusal, leave } of writes) if (!refusal) leave();
    }
    expect(admission.limitOf("write")).toBeLessThan(64);
    expect(admission.limitOf("read")).toBe(512);
  });
});

describe("admission: several callers", () => {
  it("gives a new caller its share even if another caller has used up the limit", () => {
    const { admission, clock, enter } = admissionWith(highLimits);
    while (!enter().refusal);
    const other = at(admission, clock);
    const limit = admission.limitOf("write");
    let letIn = 0;
    while (!other.enter().refusal) letIn += 1;
    expect(letIn).toBe(limit / 2);
    expect(enter().refusal).toBeDefined();
  });
});
