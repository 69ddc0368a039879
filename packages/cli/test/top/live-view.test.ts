import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { paintWith } from "../../src/output/paint.js";
import type { Screen } from "../../src/terminal.js";
import { liveView } from "../../src/top/live-view.js";
import { eventsOf, sampleOf } from "../fakes/top-data.js";

const plain = paintWith(false);

class FakeScreen implements Screen {
  size = { columns: 80, rows: 24 };
  shown: readonly string[] = [];
  closed = 0;
  press: (key: string) => void = () => undefined;
  resized: () => void = () => undefined;
  draw(lines: readonly string[]): void {
    this.shown = lines;
  }
  onKey(listener: (key: string) => void): void {
    this.press = listener;
  }
  onResize(listener: () => void): void {
    this.resized = listener;
  }
  close(): void {
    this.closed += 1;
  }
}

describe("live view", () => {
  const open = (cluster: MemoryCluster) => {
    const screen = new FakeScreen();
    const clock = new VirtualClock();
    const stopping = new AbortController();
    const running = liveView({ cluster, clock, screen, paint: plain, intervalSeconds: 1, stopping: stopping.signal });
    return { screen, clock, stopping, running };
  };

  it("shows new data, reacts to keys and resizing, and restores the terminal", async () => {
    const cluster = new MemoryCluster();
    cluster.samples.push(sampleOf());
    cluster.happened.push(...eventsOf(2).toReversed());
    const { screen, clock, running } = open(cluster);
    await clock.advance(1500);
    expect(screen.shown[1]).toContain("105 ops/s");
    expect(screen.shown.join("\n")).toContain("event 2 of");
    screen.press("f");
    screen.size = { columns: 60, rows: 10 };
    screen.resized();
    await clock.quiet();
    expect(screen.shown).toHaveLength(10);
    expect(screen.shown[4]).toMatch(/^READS\/S▾/);
    expect(screen.shown[9]).toMatch(/^n nodes/);
    screen.press("q");
    await running;
    expect(screen.closed).toBe(1);
  });

  it("restores the terminal before it throws a cluster error", async () => {
    const cluster = new MemoryCluster();
    cluster.events = () => Promise.reject(new Error("no"));
    const { screen, running } = open(cluster);
    await expect(running).rejects.toThrow("no");
    expect(screen.closed).toBe(1);
  });

  it("ends and restores the terminal when it is aborted", async () => {
    const { screen, stopping, running, clock } = open(new MemoryCluster());
    await clock.quiet();
    stopping.abort();
    await running;
    expect(screen.closed).toBe(1);
  });
});
