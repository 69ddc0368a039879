import { describe, expect, it } from "@jest/globals";
import type { Ballot, Register, Value } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Deadlines } from "../../../src/vote/coordinator/deadlines.js";
import { Hedges } from "../../../src/vote/coordinator/hedges.js";
import { KeptPromises } from "../../../src/vote/coordinator/kept-promises.js";
import { PeerLatency } from "../../../src/cluster/peer-latency.js";
import { Pauses } from "../../../src/vote/coordinator/pauses.js";
import { CountingRandom } from "../../support/small-cluster.js";

const ballot = (counter: number, node = 1) => ({ counter, node, incarnation: 1 });
const wrote = (counter: number) => ({ chosen: ballot(counter), next: ballot(counter + 1) });

function holding(accepted: Ballot): () => Register {
  const value: Value = {
    kind: "live",
    version: accepted,
    size: 3,
    etag: new Uint8Array(32),
    modifiedAtMs: 0,
    content: { kind: "omitted" },
    attributes: new Map(),
    ring: [],
  };
  return () => ({ promised: accepted, accepted, value });
}

describe("promises that a coordinator keeps for its next write of a file", () => {
  it("are handed out once: a ballot is never used twice", () => {
    const promises = new KeptPromises();
    promises.put("f", wrote(1));
    expect(promises.take("f", holding(ballot(1)))).toMatchObject({ next: ballot(2), current: { version: ballot(1) } });
    expect(promises.take("f", holding(ballot(1)))).toBeUndefined();
  });

  it("are evicted for the least recently written files", () => {
    const promises = new KeptPromises(2);
    promises.put("a", wrote(1));
    promises.put("b", wrote(2));
    promises.put("a", wrote(3));
    promises.put("c", wrote(4));
    const next = (file: string, counter: number) => promises.take(file, holding(ballot(counter)))?.next.counter;
    expect([next("a", 3), next("b", 2), next("c", 4)]).toEqual([4, undefined, 5]);
  });

  it.each([
    ["missed the write", holding(ballot(4))],
    ["holds another node's value with the same counter", holding(ballot(5, 2))],
    ["holds a value of this node's earlier run with the same counter", holding({ ...ballot(5), incarnation: 0 })],
    ["has no record", () => undefined],
  ])("are not used if the local replica %s", (_case, register) => {
    const promises = new KeptPromises();
    promises.put("f", wrote(5));
    expect(promises.take("f", register)).toBeUndefined();
  });
});

describe("deadlines", () => {
  it("expire the operations that are due, and leave no timer running when none is watched", async () => {
    const clock = new VirtualClock();
    const deadlines = new Deadlines(clock);
    const expired: string[] = [];
    const watch = (name: string, deadlineMs: number) => {
      const slot = deadlines.watch({
        deadlineMs,
        expire: () => {
          expired.push(name);
          deadlines.forget(slot);
        },
      });
      return slot;
    };
    watch("soon", 100);
    deadlines.forget(watch("forgotten", 100));
    watch("later", 500);
    await clock.advance(200);
    expect(expired).toEqual(["soon"]);
    await clock.advance(1000);
    expect(expired).toEqual(["soon", "later"]);
    expect(clock.timers).toBe(0);
  });

  it("reuse a released slot", () => {
    const deadlines = new Deadlines(new VirtualClock());
    const never = { deadlineMs: Infinity, expire: () => undefined };
    const [first, second] = [deadlines.watch(never), deadlines.watch(never)];
    deadlines.forget(first);
    expect([deadlines.watch(never), deadlines.watch(never)]).toEqual([first, second + 1]);
  });
});

describe("hedges", () => {
  it("fire in order and on time, using a single timer", async () => {
    const clock = new VirtualClock();
    const hedges = new Hedges(clock);
    const fired: string[] = [];
    hedges.add({ hedge: () => void fired.push(`a@${clock.nowMs()}`) }, 10);
    await clock.advance(5);
    hedges.add({ hedge: () => void fired.push(`b@${clock.nowMs()}`) }, 10);
    expect(clock.timers).toBe(1);
    await clock.advance(100);
    expect(fired).toEqual(["a@10", "b@15"]);
    expect(clock.timers).toBe(0);
  });

  it("do not let a long wait delay a short one", async () => {
    const clock = new VirtualClock();
    const hedges = new Hedges(clock);
    const fired: string[] = [];
    hedges.add({ hedge: () => void fired.push(`long@${clock.nowMs()}`) }, 100);
    hedges.add({ hedge: () => void fired.push(`short@${clock.nowMs()}`) }, 4);
    await clock.advance(1000);
    expect(fired).toEqual(["short@5", "long@160"]);
  });
});

describe("latency of a peer", () => {
  const timed = (latency: PeerLatency, clock: VirtualClock) => latency.begin(clock) ?? -1;

  it("rises while a vote is pending, before the peer answers", async () => {
    const clock = new VirtualClock();
    const latency = new PeerLatency();
    const since = timed(latency, clock);
    await clock.advance(300);
    expect(latency.expectedMs(clock.nowMs())).toBe(300);
    latency.end(since, clock.nowMs());
    expect(latency.expectedMs(clock.nowMs())).toBeGreaterThan(50);
  });

  it("is measured for only one vote in eight while another measurement is pending", () => {
    const clock = new VirtualClock();
    const latency = new PeerLatency();
    const begun = Array.from({ length: 81 }, () => latency.begin(clock));
    expect(begun.filter((since) => since !== undefined)).toHaveLength(11);
  });

  it("gives old samples less weight, so that a slow peer is asked again", async () => {
    const clock = new VirtualClock();
    const latency = new PeerLatency();
    for (let vote = 0; vote < 20; vote += 1) {
      const since = timed(latency, clock);
      await clock.advance(500);
      latency.end(since, clock.nowMs());
    }
    const expectedMs = latency.expectedMs(clock.nowMs());
    expect(expectedMs).toBeGreaterThan(400);
    expect(latency.p95Ms).toBeGreaterThan(200);
    await clock.advance(20_000);
    expect(latency.expectedMs(clock.nowMs())).toBeLessThan(1);
  });

  it("ignores a vote that was never sent", async () => {
    const clock = new VirtualClock();
    const latency = new PeerLatency();
    const since = timed(latency, clock);
    await clock.advance(300);
    latency.drop(since);
    expect(latency.expectedMs(clock.nowMs())).toBeLessThanOrEqual(1);
  });
});

describe("waits for slow replicas", () => {
  it("adapt to the peers' latency, within fixed bounds", () => {
    const pauses = new Pauses(new CountingRandom());
    expect(pauses.patienceMs).toBe(5);
    for (let sample = 0; sample < 100; sample += 1) pauses.observe(10);
    expect(pauses.patienceMs).toBeCloseTo(30, 0);
    for (let sample = 0; sample < 100; sample += 1) pauses.observe(1000);
    expect(pauses.patienceMs).toBe(50);
  });

  it("the hedge delay is the usual response time, within fixed bounds", () => {
    const pauses = new Pauses(new CountingRandom());
    expect([1, 30, 1000, Infinity].map((p95Ms) => pauses.hedgeMs(p95Ms))).toEqual([5, 30, 100, 100]);
  });

  it("the back-off after a slow attempt grows to three times its length, or 5 s", () => {
    const pauses = new Pauses({ fraction: () => 1 });
    expect([1, 2, 3, 4].map((attempt) => pauses.backOffMs(attempt, 1000))).toEqual([1001, 2001, 3001, 3001]);
    expect(pauses.backOffMs(1, 60_000)).toBe(5001);
  });

  it("the back-off is random, and grows with each attempt", () => {
    const pauses = new Pauses(new CountingRandom());
    for (let attempt = 1; attempt <= 10; attempt += 1) {
      const backOffMs = pauses.backOffMs(attempt);
      expect(backOffMs).toBeGreaterThanOrEqual(1);
      expect(backOffMs).toBeLessThanOrEqual(1 + Math.min(200, 3 * 2 ** attempt));
    }
  });
});
