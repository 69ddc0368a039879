import { describe, expect, test } from "@jest/globals";
import { type CancelSignal, QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { type LaneCaller, serveLane, type ServedLane, type ServeLaneOptions } from "../../src/index.js";
import { FakeDuplex } from "../support/fake-duplex.js";
import { recordingLog } from "../support/systems.js";

interface Message {
  id: number;
  readonly text: string;
}
type Reply = (response: Message) => void;
type Options = Partial<ServeLaneOptions<Message, Message, Message[], Message[]>>;

/** A served lane whose peer is the test. */
class Harness {
  readonly clock = new VirtualClock({ manualTurns: true });
  readonly log = recordingLog();
  readonly stream = new FakeDuplex<Message[], Message[]>();
  readonly running: { readonly request: Message; readonly reply: Reply; readonly caller: LaneCaller }[] = [];
  readonly served: ServedLane;

  constructor(options: Options = {}) {
    this.served = serveLane(this.stream, {
      unpack: (frame) => frame,
      pack: (responses) => responses,
      bytesOf: ({ text }) => text.length,
      dispatch: (request, reply, caller) => this.running.push({ request, reply, caller }),
      refuse: ({ id }, error) => ({ id, text: error.code }),
      clock: this.clock,
      log: this.log,
      ...options,
    });
  }

  get frames(): string[][] {
    return this.stream.written.map((frame) => frame.map(({ id, text }) => `${id}:${text}`));
  }

  receive(...ids: number[]): void {
    this.stream.receive(ids.map((id) => ({ id, text: "request" })));
    this.clock.endTurns();
  }

  replyAll(text = "ok"): void {
    for (const { request, reply } of this.running.splice(0)) reply({ id: request.id, text });
    this.clock.endTurns();
  }

  signalOf(index: number): CancelSignal {
    const running = this.running[index];
    if (running === undefined) throw new Error(`request ${index} is not running`);
    return running.caller.signalOf(running.request);
  }
}

describe("replies", () => {
  test("from one event loop turn share a frame, whose size is reported", () => {
    const sizes: number[] = [];
    const harness = new Harness({ onFrame: (responses) => sizes.push(responses) });
    harness.receive(1, 2, 3);
    harness.replyAll();
    expect(harness.frames).toEqual([["1:ok", "2:ok", "3:ok"]]);
    expect(sizes).toEqual([3]);
  });

  test("are batched under backpressure, and split at batchBytesMax", () => {
    const harness = new Harness({ batchBytesMax: 5 });
    harness.stream.free = false;
    harness.receive(1, 2, 3, 4);
    harness.replyAll("xx");
    expect(harness.frames).toEqual([["1:xx", "2:xx"]]);
    harness.stream.drain();
    expect(harness.frames).toEqual([
      ["1:xx", "2:xx"],
      ["3:xx", "4:xx"],
    ]);
  });

  test("an empty frame gets an empty reply, but only one while the peer is not reading", () => {
    const harness = new Harness();
    harness.stream.receive([]);
    expect(harness.frames).toEqual([[]]);
    harness.stream.free = false;
    for (let probe = 0; probe < 1000; probe += 1) harness.stream.receive([]);
    expect(harness.frames).toHaveLength(2);
    harness.stream.drain();
    expect(harness.frames).toHaveLength(3);
  });

  test("a handler that throws gets an error reply, and is logged if it is a bug", () => {
    const harness = new Harness({
      dispatch: ({ id }) => {
        if (id === 1) throw new QuorumError({ code: "invalid_argument", message: "no" });
        throw new TypeError("bug");
      },
    });
    harness.receive(1, 2, 0);
    expect(harness.frames).toEqual([["1:invalid_argument", "2:internal"]]);
    expect(harness.log.events).toEqual(["lane.handler-failed", "lane.handler-failed"]);
  });
});

describe("bounds", () => {
  test("reading stops at inFlightMax and resumes at half of it", () => {
    const harness = new Harness({ inFlightMax: 4 });
    harness.receive(1, 2, 3);
    expect(harness.stream.paused).toBe(false);
    harness.receive(4);
    expect(harness.stream.paused).toBe(true);
    const [first, ...others] = harness.running.splice(0);
    first?.reply({ id: 1, text: "ok" });
    harness.clock.endTurns();
    expect(harness.stream.paused).toBe(true);
    for (const { request, reply } of others) reply({ id: request.id, text: "ok" });
    harness.clock.endTurns();
    expect(harness.stream.paused).toBe(false);
  });

  test("reading stops while large replies wait, however few they are", () => {
    const harness = new Harness();
    harness.stream.free = false;
    harness.receive(1);
    harness.replyAll();
    harness.receive(2, 3, 4);
    expect(harness.stream.paused).toBe(false);
    harness.replyAll("x".repeat(4 * 1024 * 1024));
    expect(harness.stream.paused).toBe(true);
    harness.stream.drain();
    expect(harness.stream.paused).toBe(false);
  });

  test("a peer that sends tens of thousands of requests in one frame is cut off", () => {
    const harness = new Harness();
    harness.receive(...Array.from({ length: 20_000 }, (_, index) => index + 1));
    expect(harness.stream.cancelled).toBe(true);
    expect(harness.running).toEqual([]);
  });

  test("stops reading from a peer that never reads, and eventually cuts it off", () => {
    const harness = new Harness({ inFlightMax: 4, stallTimeoutMs: 1000 });
    harness.stream.free = false;
    harness.receive(1, 2, 3, 4);
    harness.replyAll();
    harness.receive(5, 6, 7, 8);
    harness.replyAll();
    expect(harness.frames).toHaveLength(1);
    expect(harness.stream.paused).toBe(true);
    harness.clock.advanceSync(1000);
    expect(harness.stream.cancelled).toBe(true);
    expect(harness.log.events).toEqual(["lane.stalled"]);
  });

  test("one-way messages do not count towards inFlightMax", () => {
    const harness = new Harness({ inFlightMax: 2 });
    harness.receive(0, 0, 0, 0);
    expect(harness.stream.paused).toBe(false);
    expect(harness.running).toHaveLength(4);
  });
});

describe("the peer cancels or disconnects", () => {
  test("running requests are cancelled, and their replies are dropped", () => {
    const harness = new Harness();
    harness.receive(1, 2);
    const signal = harness.signalOf(0);
    let heard = 0;
    signal.addEventListener("abort", () => {
      heard += 1;
    });
    harness.stream.finish(new Error("gone"));
    expect(signal.aborted).toBe(true);
    expect(heard).toBe(1);
    expect(harness.signalOf(1).aborted).toBe(true);
    harness.replyAll();
    expect(harness.frames).toEqual([]);
  });

  test("cancelling one request aborts only its own signal", () => {
    const harness = new Harness({
      cancelledId: ({ text }) => (text.startsWith("cancel ") ? Number(text.slice(7)) : undefined),
    });
    harness.receive(1, 2);
    const [first, second] = [harness.signalOf(0), harness.signalOf(1)];
    harness.stream.receive([{ id: 0, text: "cancel 1" }]);
    expect([first.aborted, second.aborted]).toEqual([true, false]);
    harness.replyAll();
    expect(harness.frames).toEqual([["1:ok", "2:ok"]]);
  });

  test("after the peer half-closes, running requests are still answered, and then the stream ends", () => {
    const harness = new Harness();
    harness.receive(1);
    harness.stream.finish();
    expect(harness.stream.halfClosed).toBe(false);
    harness.replyAll();
    expect(harness.frames).toEqual([["1:ok"]]);
    expect(harness.stream.halfClosed).toBe(true);
  });
});

describe("drain", () => {
  test("refuses new requests, answers running ones, then ends the stream", async () => {
    const harness = new Harness();
    harness.receive(1);
    const drained = harness.served.drain();
    harness.receive(2);
    expect(harness.running).toHaveLength(1);
    expect(harness.stream.halfClosed).toBe(false);
    harness.replyAll();
    await drained;
    expect(harness.stream.halfClosed).toBe(true);
    expect(harness.frames).toEqual([["1:ok"]]);
    await harness.served.drain();
  });
});
