import { createServer, type Server } from "node:http";
import { connect, type Socket } from "node:net";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import type { LiveSample } from "../../src/api/index.js";
import { Hub } from "../../src/live/hub.js";
import { historySeconds, SampleHistory } from "../../src/live/sample-history.js";
import { waitingBytesMax } from "../../src/live/tab.js";
import { EventStream } from "../support/event-stream.js";

const quiet = { answeredPerSecond: 0, errorsPerSecond: 0, refusedPerSecond: 0, p50Ms: null, p95Ms: null, p99Ms: null };

function sampleAt(atMs: number): LiveSample {
  return { atMs, total: quiet, kinds: {}, bytesReadPerSecond: 0, bytesWrittenPerSecond: 0, nodes: [] };
}

let clock: VirtualClock;
let hub: Hub;
let server: Server;
let url: string;
let told: string[];

beforeEach(async () => {
  told = [];
  clock = new VirtualClock();
  hub = new Hub({ clock, onWatched: () => told.push("watched"), onUnwatched: () => told.push("unwatched") });
  server = createServer((_request, response) => hub.join(response));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const bound = server.address();
  url = `http://127.0.0.1:${typeof bound === "object" && bound !== null ? bound.port : 0}`;
});

afterEach(async () => {
  hub.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const real = systemClock();

/** A tab that connects and never reads. */
async function stalledTab(): Promise<Socket> {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  socket.pause();
  socket.on("error", () => undefined);
  const before = hub.tabs;
  socket.write("GET /api/stream HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await waitUntil("the tab is connected", () => hub.tabs > before);
  return socket;
}

describe("hub", () => {
  test("drops a tab that never reads once its buffer is full, and keeps the others", async () => {
    const socket = await stalledTab();
    await using reader = await EventStream.open(url);
    const events = { events: [], more: false };
    const fields = { text: "x".repeat(64 * 1024) };
    const event = { id: 1, atMs: 1, kind: "node.joined", severity: "info", node: 1, message: "", fields } as const;
    let sent = 0;
    // The kernel buffers a few MiB per connection before anything queues up here.
    while (hub.tabs === 2 && sent < 64 * 2 ** 20) {
      hub.publishDelta("events", { events: [event], more: false }, events);
      sent += fields.text.length;
      const before = reader.told.length;
      await waitUntil("the reader has the event", () => reader.told.length > before);
    }
    expect(hub.tabs).toBe(1);
    expect(sent).toBeGreaterThan(waitingBytesMax);
    expect(reader.ended).toBe(false);
    socket.destroy();
  });

  test("drops a tab that reads nothing for 30 seconds, however little is buffered", async () => {
    const socket = await stalledTab();
    const fields = { text: "x".repeat(256 * 1024) };
    const event = { id: 1, atMs: 1, kind: "node.joined", severity: "info", node: 1, message: "", fields } as const;
    // Send until the kernel's buffer is full and data queues up.
    for (let round = 0; round < 40 && hub.tabs === 1; round += 1) {
      hub.publishDelta("events", { events: [event], more: false }, { events: [], more: false });
      await new Promise<void>((resolve) => void real.after(1, resolve));
    }
    clock.advanceSync(31_000);
    expect(hub.tabs).toBe(0);
    socket.destroy();
  });

  test("stops watching the cluster after 30 seconds without tabs, and resumes for a new tab", async () => {
    const first = await EventStream.open(url);
    expect(told).toEqual(["watched"]);
    await first[Symbol.asyncDispose]();
    await waitUntil("the tab is gone", () => hub.tabs === 0);
    clock.advanceSync(29_000);
    // A page that reloads finds the upstream still running.
    const second = await EventStream.open(url);
    clock.advanceSync(60_000);
    expect(told).toEqual(["watched"]);
    await second[Symbol.asyncDispose]();
    await waitUntil("the tab is gone", () => hub.tabs === 0);
    clock.advanceSync(31_000);
    expect(told).toEqual(["watched", "unwatched"]);
    await using third = await EventStream.open(url);
    expect(third.ended).toBe(false);
    expect(told).toEqual(["watched", "unwatched", "watched"]);
  });

  test("sends the latest value to a new tab, and never repeats an unchanged one", async () => {
    hub.publish("workload", { current: null, finished: [] });
    await using tab = await EventStream.open(url);
    hub.publish("workload", { current: null, finished: [] });
    hub.sample(sampleAt(1000));
    await waitUntil("the tab has a sample", () => tab.last("sample") !== undefined);
    expect(tab.all("workload")).toHaveLength(1);
  });

  test("resends the history to tabs after a backfill", async () => {
    await using tab = await EventStream.open(url);
    hub.sample(sampleAt(1000));
    hub.backfill([sampleAt(500), sampleAt(1000), sampleAt(2000)]);
    await waitUntil("the tab has the history", () => tab.last("history")?.samples.length === 2);
    expect(tab.last("history")).toMatchObject({ from: 0, more: false, samples: [{ atMs: 1000 }, { atMs: 2000 }] });
  });

  test("restarts the history if the wall clock goes back", async () => {
    await using tab = await EventStream.open(url);
    hub.sample(sampleAt(3_600_000));
    hub.sample(sampleAt(1000));
    await waitUntil("the tab has the history", () => tab.last("history")?.samples.length === 1);
    expect(tab.last("history")?.samples).toMatchObject([{ atMs: 1000 }]);
  });
});

describe("sample history", () => {
  test("keeps fifteen minutes without duplicates, and returns them in fragments of limited size", () => {
    const history = new SampleHistory();
    for (let second = 1; second <= historySeconds + 10; second += 1) history.add(sampleAt(second * 1000));
    expect(history.add(sampleAt((historySeconds + 10) * 1000))).toBe(false);
    expect([history.first, history.end]).toEqual([10, historySeconds + 10]);
    let seen = 0;
    for (let from = history.first; from < history.end;) {
      const { json, to } = history.readFragment(from, 4096);
      const samples = JSON.parse(json) as LiveSample[];
      expect(json.length).toBeLessThan(5000);
      expect(samples[0]?.atMs).toBe((from + 1) * 1000);
      expect(samples).toHaveLength(to - from);
      seen += samples.length;
      from = to;
    }
    expect(seen).toBe(historySeconds);
    expect(history.readFragment(history.first, 1).to).toBe(history.first + 1);
    expect(history.readFragment(history.end, 1)).toEqual({ json: "[]", to: history.end });
  });
});
