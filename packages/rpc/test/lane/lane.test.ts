import { describe, expect, test } from "@jest/globals";
import type { QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Lane, type LaneOptions } from "../../src/index.js";
import { FakeDuplex } from "../support/fake-duplex.js";
import { evenRandom } from "../support/systems.js";

interface Message {
  id: number;
  readonly text: string;
}
type Stream = FakeDuplex<Message[], Message[]>;
type Options = Partial<LaneOptions<Message, Message, Message[], Message[]>>;

/** A lane whose peer is the test. */
class Harness {
  readonly clock = new VirtualClock({ manualTurns: true });
  readonly streams: Stream[] = [];
  readonly ups: boolean[] = [];
  /** How calls ended: `text: reply`, or `text: code sent|unsent`. */
  readonly ended: string[] = [];
  readonly lane: Lane<Message, Message, Message[], Message[]>;

  constructor(options: Options = {}) {
    this.lane = new Lane({
      peer: "DataNode 2",
      open: () => {
        const stream: Stream = new FakeDuplex();
        this.streams.push(stream);
        return stream;
      },
      pack: (requests) => requests,
      unpack: (frame) => frame,
      bytesOf: ({ text }) => text.length,
      clock: this.clock,
      random: evenRandom,
      onChange: (up) => this.ups.push(up),
      ...options,
    });
  }

  get stream(): Stream {
    const stream = this.streams.at(-1);
    if (stream === undefined) throw new Error("the lane has opened no stream");
    return stream;
  }

  /** The texts in each frame of the current stream, excluding probes. */
  get frames(): string[][] {
    return this.stream.written.filter(({ length }) => length > 0).map((frame) => frame.map(({ text }) => text));
  }

  call(text: string, timeoutMs = 1000): () => void {
    return this.lane.call({ id: 99, text }, { timeoutMs }, (error, response) => {
      this.ended.push(`${text}: ${error ? describeError(error) : response?.text}`);
    });
  }

  /** Makes the calls, then ends the event loop turn. */
  send(...texts: string[]): void {
    for (const text of texts) this.call(text);
    this.clock.endTurns();
  }

  answerProbe(): void {
    this.stream.receive([]);
    this.clock.endTurns();
  }

  /** Answers the n-th request of the current stream. */
  reply(index: number, text: string): void {
    const request = this.stream.written.flat()[index];
    if (request === undefined) throw new Error(`request ${index} was not sent`);
    this.stream.receive([{ id: request.id, text }]);
    this.clock.endTurns();
  }
}

function describeError(error: QuorumError): string {
  return `${error.code} ${error.details.mayHaveRun === true ? "sent" : "unsent"}`;
}

function connectedHarness(options: Options = {}): Harness {
  const harness = new Harness(options);
  harness.lane.open();
  harness.answerProbe();
  return harness;
}

describe("waiting for a larger batch", () => {
  function busyHarness(): Harness {
    const harness = connectedHarness();
    harness.send("a", "b", "c", "d");
    harness.send("e");
    harness.send("f");
    expect(harness.frames).toHaveLength(1);
    return harness;
  }

  test("a few unanswered calls cause no delay", () => {
    const harness = connectedHarness();
    harness.send("a", "b", "c");
    harness.send("d");
    expect(harness.frames.at(-1)).toEqual(["d"]);
  });

  test("calls to a busy peer are sent together when it answers", () => {
    const harness = busyHarness();
    harness.reply(0, "A");
    expect(harness.frames.at(-1)).toEqual(["e", "f"]);
  });

  test("queued calls are sent once there are as many of them as unanswered calls", () => {
    const harness = busyHarness();
    harness.send("g", "h");
    expect(harness.frames.at(-1)).toEqual(["e", "f", "g", "h"]);
  });

  test("queued calls are sent after 5 ms at the latest", () => {
    const harness = busyHarness();
    harness.clock.advanceSync(5);
    expect(harness.frames.at(-1)).toEqual(["e", "f"]);
  });
});

describe("batching", () => {
  test("the calls of one event loop turn share a frame, and replies are matched in any order", () => {
    const harness = connectedHarness();
    harness.send("a", "b", "c");
    expect(harness.frames).toEqual([["a", "b", "c"]]);
    harness.reply(2, "C");
    harness.reply(0, "A");
    harness.reply(1, "B");
    expect(harness.ended).toEqual(["c: C", "a: A", "b: B"]);
    expect(harness.lane.pending).toBe(0);
  });

  test("under backpressure, calls are batched into one frame", () => {
    const harness = connectedHarness();
    harness.stream.free = false;
    harness.send("a");
    harness.send("b");
    harness.send("c");
    expect(harness.frames).toEqual([["a"]]);
    harness.stream.drain();
    harness.clock.endTurns();
    expect(harness.frames).toEqual([["a"], ["b", "c"]]);
  });

  test("frames are split at batchBytesMax, and a larger request travels alone", () => {
    const harness = connectedHarness({ batchBytesMax: 5 });
    harness.send("aaa", "bb", "c", "dddddddd", "e");
    expect(harness.frames).toEqual([["aaa", "bb"], ["c"], ["dddddddd"], ["e"]]);
  });

  test("one-way messages keep their order among the calls and need no reply", () => {
    const harness = connectedHarness();
    harness.call("a");
    expect(harness.lane.post({ id: 5, text: "post" })).toBe(true);
    harness.call("b");
    harness.clock.endTurns();
    expect(harness.frames).toEqual([["a", "post", "b"]]);
    expect(harness.stream.written.flat()[1]?.id).toBe(0);
    expect(harness.lane.pending).toBe(2);
  });

  test("reports frame sizes and the numbers of pending calls", () => {
    const sizes: number[] = [];
    const harness = connectedHarness({ onFrame: (requests) => sizes.push(requests), inFlightMax: 2 });
    harness.send("a", "b", "c");
    expect([harness.lane.inFlight, harness.lane.queued, harness.lane.pending]).toEqual([2, 1, 3]);
    harness.reply(0, "A");
    harness.reply(1, "B");
    harness.reply(2, "C");
    expect([harness.lane.inFlight, harness.lane.queued]).toEqual([0, 0]);
    expect(sizes).toEqual([2, 1]);
  });
});

describe("bounds", () => {
  test("at most inFlightMax calls are in flight, and the others are sent as replies arrive", () => {
    const harness = connectedHarness({ inFlightMax: 2 });
    harness.send("a", "b", "c", "d");
    expect(harness.frames).toEqual([["a", "b"]]);
    harness.reply(0, "A");
    expect(harness.frames).toEqual([["a", "b"], ["c"]]);
  });

  test("a call beyond queuedMax is refused asynchronously", () => {
    const harness = connectedHarness({ inFlightMax: 1, queuedMax: 2 });
    harness.send("a");
    harness.call("b");
    harness.call("c");
    harness.call("d");
    expect(harness.ended).toEqual([]);
    expect(harness.lane.post({ id: 0, text: "e" })).toBe(false);
    harness.clock.endTurns();
    expect(harness.ended).toEqual(["d: resource_exhausted unsent"]);
  });

  test("calls that have been sent no longer count towards queuedMax", () => {
    const harness = connectedHarness({ inFlightMax: 1, queuedMax: 4 });
    for (let index = 0; index < 100; index += 1) {
      harness.send(`call ${index}`);
      harness.reply(index, "ok");
    }
    expect(harness.ended).toHaveLength(100);
    expect(harness.ended.every((end) => end.endsWith(": ok"))).toBe(true);
  });
});

describe("deadlines and cancelling", () => {
  test("a call without a reply ends at its deadline, and a late reply is ignored", () => {
    const harness = connectedHarness();
    harness.call("slow", 300);
    harness.call("slower", 400);
    harness.clock.endTurns();
    harness.clock.advanceSync(299);
    expect(harness.ended).toEqual([]);
    harness.clock.advanceSync(6);
    expect(harness.ended).toEqual(["slow: unavailable sent"]);
    harness.reply(0, "late");
    harness.clock.advanceSync(100);
    expect(harness.ended).toEqual(["slow: unavailable sent", "slower: unavailable sent"]);
    harness.clock.advanceSync(2000);
    harness.answerProbe();
    harness.clock.advanceSync(1000);
    expect(harness.clock.timers).toBe(0);
  });

  test("a call that could not be sent in time is reported as having had no effect", () => {
    const harness = connectedHarness({ inFlightMax: 1 });
    harness.call("a", 1000);
    harness.call("b", 100);
    harness.clock.advanceSync(106);
    expect(harness.ended).toEqual(["b: unavailable unsent"]);
    harness.reply(0, "A");
    expect(harness.frames).toEqual([["a"]]);
  });

  test.each([
    [true, []],
    [false, ["a: unavailable sent"]],
  ])("with excusesStalls %s, a stall of the caller ends these calls: %j", (excusesStalls, ended) => {
    const harness = connectedHarness({ excusesStalls });
    harness.send("a");
    harness.clock.block(20_000);
    harness.clock.advanceSync(500);
    expect(harness.ended).toEqual(ended);
    expect(harness.lane.up).toBe(true);
    harness.clock.advanceSync(10_000);
    expect(harness.ended).toEqual(["a: unavailable sent"]);
  });

  test("a later call with a shorter deadline still times out on time", () => {
    const harness = connectedHarness();
    harness.call("long", 10_000);
    harness.call("short", 50);
    harness.clock.advanceSync(56);
    expect(harness.ended).toEqual(["short: unavailable sent"]);
  });

  test("cancelling drops an unsent call, and notifies the peer of a sent one", () => {
    const harness = connectedHarness({ cancelRequest: (id) => ({ id: 0, text: `cancel ${id}` }) });
    const cancelFirst = harness.call("first");
    const cancelSecond = harness.call("second");
    cancelFirst();
    harness.clock.endTurns();
    expect(harness.frames).toEqual([["second"]]);
    cancelSecond();
    cancelSecond();
    harness.clock.endTurns();
    expect(harness.frames).toEqual([["second"], [`cancel ${harness.stream.written.flat()[0]?.id}`]]);
    harness.clock.advanceSync(2000);
    expect(harness.ended).toEqual([]);
  });
});

describe("connecting", () => {
  test("the first calls wait until the peer has answered the probe", () => {
    const harness = new Harness();
    expect(harness.streams).toHaveLength(0);
    harness.send("a");
    expect(harness.stream.written).toEqual([[]]);
    expect(harness.lane.up).toBe(false);
    harness.answerProbe();
    expect(harness.lane.up).toBe(true);
    expect(harness.frames).toEqual([["a"]]);
  });

  test("waiting calls fail with no effect if the connection cannot be made", () => {
    const harness = new Harness();
    harness.send("a");
    harness.stream.finish(new Error("connection refused"));
    expect(harness.ended).toEqual(["a: unavailable unsent"]);
  });

  test("a lost stream fails sent calls as possibly executed, and queued ones as not executed", () => {
    const harness = connectedHarness({ inFlightMax: 1 });
    harness.send("sent", "queued");
    harness.stream.finish(new Error("connection reset"));
    expect(harness.ended).toEqual(["sent: unavailable sent", "queued: unavailable unsent"]);
    expect(harness.ups).toEqual([true, false]);
  });

  test("calls fail at once while the peer is down, and the lane reconnects with back-off", () => {
    const harness = connectedHarness();
    harness.stream.finish(new Error("connection reset"));
    harness.send("early");
    expect(harness.ended).toEqual(["early: unavailable unsent"]);
    const openedAtMs: number[] = [];
    for (let attempt = 0; attempt < 9; attempt += 1) {
      const before = harness.streams.length;
      while (harness.streams.length === before) harness.clock.advanceSync(1);
      openedAtMs.push(harness.clock.nowMs());
      harness.stream.finish(new Error("connection refused"));
    }
    const pauses = openedAtMs.map((atMs, index) => atMs - (openedAtMs[index - 1] ?? 0));
    expect(pauses).toEqual([38, 75, 150, 300, 600, 750, 750, 750, 750]);
    harness.clock.advanceSync(750);
    harness.answerProbe();
    harness.send("back");
    expect(harness.frames).toEqual([["back"]]);
    expect(harness.ups).toEqual([true, false, true]);
  });

  test("calls that fail at once tell why the peer has refused the last stream", () => {
    const harness = new Harness();
    harness.send("first");
    harness.stream.finish(new Error("it waits for DataNode 3"));
    let message;
    harness.lane.call({ id: 0 }, { timeoutMs: 1000 }, (error) => (message = error?.message));
    harness.clock.advanceSync(1);
    expect(message).toMatch(/ is not available: it waits for DataNode 3$/);
  });

  test("abandons and reopens a stream that the peer accepts but never answers", () => {
    const harness = new Harness();
    harness.call("a", 10_000);
    harness.clock.advanceSync(3000);
    expect(harness.streams[0]?.cancelled).toBe(true);
    expect(harness.ended).toEqual(["a: unavailable unsent"]);
    harness.clock.advanceSync(50);
    expect(harness.streams).toHaveLength(2);
  });

  test("probes a silent peer with calls outstanding, and drops it if it does not answer", () => {
    const harness = connectedHarness();
    harness.call("a", 60_000);
    harness.clock.advanceSync(999);
    expect(harness.stream.written).toHaveLength(2);
    harness.clock.advanceSync(1);
    expect(harness.stream.written.slice(2)).toEqual([[]]);
    harness.answerProbe();
    harness.clock.advanceSync(2999);
    expect(harness.lane.up).toBe(true);
    harness.clock.advanceSync(1);
    expect(harness.streams[0]?.cancelled).toBe(true);
    expect(harness.ended).toEqual(["a: unavailable sent"]);
    expect(harness.ups).toEqual([true, false]);
  });

  test("drops a peer that stays silent while short calls time out", () => {
    const harness = connectedHarness();
    for (let elapsedMs = 0; elapsedMs < 3000; elapsedMs += 500) {
      expect(harness.lane.up).toBe(true);
      harness.call("a", 200);
      harness.clock.advanceSync(500);
    }
    expect(harness.lane.up).toBe(false);
  });

  test("waits for a slow peer that answers probes", () => {
    const harness = connectedHarness();
    harness.call("a", 60_000);
    for (let elapsedMs = 0; elapsedMs < 30_000; elapsedMs += 100) {
      const frames = harness.stream.written.length;
      harness.clock.advanceSync(100);
      if (harness.stream.written.length > frames) harness.answerProbe();
    }
    expect(harness.lane.up).toBe(true);
    harness.reply(0, "A");
    expect(harness.ended).toEqual(["a: A"]);
  });

  test("keeps a silent peer that has no unanswered calls", () => {
    const harness = connectedHarness();
    harness.send("a");
    harness.reply(0, "A");
    harness.clock.advanceSync(60_000);
    expect(harness.lane.up).toBe(true);
    expect(harness.stream.written).toHaveLength(2);
    expect(harness.clock.timers).toBe(0);
  });

  test("ignores messages from an earlier stream", () => {
    const harness = connectedHarness();
    harness.send("a");
    const [old] = harness.streams;
    const id = old?.written.flat()[0]?.id ?? 0;
    old?.finish(new Error("connection reset"));
    harness.clock.advanceSync(50);
    harness.answerProbe();
    harness.send("b");
    old?.receive([{ id: id + 1, text: "from the past" }]);
    old?.finish(new Error("again"));
    old?.drain();
    expect(harness.ended).toEqual(["a: unavailable sent"]);
    expect(harness.lane.up).toBe(true);
  });
});

describe("close", () => {
  test("ends the stream, all calls and all timers; later calls fail", () => {
    const harness = connectedHarness({ inFlightMax: 1 });
    harness.send("a", "b");
    harness.lane.close();
    harness.lane.close();
    expect(harness.stream.cancelled).toBe(true);
    expect(harness.ended).toEqual(["a: cancelled sent", "b: cancelled unsent"]);
    expect(harness.clock.timers).toBe(0);
    harness.send("c");
    expect(harness.ended.at(-1)).toBe("c: cancelled unsent");
    expect(harness.ups).toEqual([true, false]);
  });
});
