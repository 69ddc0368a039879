import { afterEach, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { MemoryDisk, settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import type { ScrubWalk, WalkStep } from "../../../src/maintain/scrub/walks.js";
import { bytesPerSecondFloor, bytesPerSecondMin, Scrub } from "../../../src/maintain/scrub/scrub.js";

const mebibyte = 1024 * 1024;
const dayMs = 86_400_000;

/** A walk over items of equal size that records which were checked, and when. */
class FakeWalk implements ScrubWalk {
  readonly checked: { readonly item: number; readonly atMs: number }[] = [];
  readonly #clock: VirtualClock;
  readonly #itemBytes: number;
  items: number;
  failures = 0;
  /** Each step waits for this. */
  gate: Promise<void> = Promise.resolve();

  constructor(clock: VirtualClock, options: { readonly items: number; readonly itemBytes?: number }) {
    this.#clock = clock;
    this.items = options.items;
    this.#itemBytes = options.itemBytes ?? mebibyte;
  }

  get order(): readonly number[] {
    return this.checked.map(({ item }) => item);
  }

  bytes(): number {
    return this.items * this.#itemBytes;
  }

  async step(after: Uint8Array): Promise<WalkStep> {
    const item = after[0] ?? 0;
    await this.gate;
    if (this.failures > 0) {
      this.failures -= 1;
      throw new Error("the disk does not answer just now");
    }
    if (item >= this.items) return { records: 0, chunks: 0, bytes: 0, after: undefined };
    this.checked.push({ item, atMs: this.#clock.nowMs() });
    return { records: 1, chunks: 0, bytes: this.#itemBytes, after: Uint8Array.of(item + 1) };
  }
}

interface Subject {
  readonly scrub: Scrub;
  readonly walk: FakeWalk;
  readonly clock: VirtualClock;
  readonly disk: MemoryDisk;
  readonly completed: number[];
}

const opened: Scrub[] = [];
afterEach(async () => {
  for (const scrub of opened.splice(0)) await scrub.close();
});

function open(
  options: {
    readonly items?: number;
    readonly itemBytes?: number;
    readonly clock?: VirtualClock;
    readonly disk?: MemoryDisk;
    readonly walk?: FakeWalk;
    readonly periodMs?: number;
    readonly isBusy?: () => boolean;
  } = {},
): Subject {
  const { clock = new VirtualClock(), disk = new MemoryDisk(), periodMs = 14 * dayMs, isBusy = () => false } = options;
  const { items = 10, itemBytes = mebibyte, walk = new FakeWalk(clock, { items, itemBytes }) } = options;
  const completed: number[] = [];
  const events = { notice: () => undefined };
  const onScrubbed = () => completed.push(clock.nowMs());
  const ports = { disk, clock, log: silentLog };
  const jobs = new Jobs({ ...ports, isBusy });
  const scrub = new Scrub({ walks: [walk], ...ports, periodMs, jobs, events, onScrubbed });
  opened.push(scrub);
  jobs.start();
  return { scrub, walk, clock, disk, completed };
}

const slowly = { bytesPerSecond: mebibyte, restart: false };
const byPeriod = { bytesPerSecond: 0, restart: false };

describe("scrub: when a pass begins", () => {
  test("a non-empty store that was never scrubbed is scrubbed at once", async () => {
    const { walk, clock, scrub } = open();
    await clock.advance(60_000);
    expect(walk.order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(scrub.report).toMatchObject({
      state: "idle",
      progress: { records: 10, bytes: 10 * mebibyte, bytesTotal: 10 * mebibyte },
    });
  });

  test("an empty store is scrubbed one period after its creation, and every period after that", async () => {
    const { walk, clock, scrub } = open({ items: 0, periodMs: dayMs });
    await clock.advance(0.9 * dayMs);
    expect(scrub.report.progress.startedAtMs).toBe(0);
    walk.items = 2;
    await clock.advance(0.2 * dayMs);
    expect(walk.order).toEqual([0, 1]);
    await clock.advance(dayMs);
    expect(walk.order).toEqual([0, 1, 0, 1]);
  });

  test("the period continues across restarts", async () => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    const first = open({ items: 0, periodMs: dayMs, clock, disk });
    await clock.advance(0.6 * dayMs);
    await first.scrub.close();
    const second = open({ items: 3, periodMs: dayMs, clock, disk });
    await clock.advance(0.3 * dayMs);
    expect(second.walk.order).toEqual([]);
    await clock.advance(0.2 * dayMs);
    expect(second.walk.order).toEqual([0, 1, 2]);
  });

  test("setting the clock back by a year does not delay the next pass", async () => {
    const { walk, clock } = open({ items: 0, periodMs: dayMs });
    await clock.advance(0.1 * dayMs);
    const startMs = clock.wallMs() - 365 * dayMs;
    clock.wallMs = () => startMs + clock.nowMs();
    walk.items = 2;
    await clock.advance(0.9 * dayMs);
    expect(walk.order).toEqual([0, 1]);
  });

  test("with period 0, a pass runs only on request", async () => {
    const { walk, clock, scrub } = open({ periodMs: 0 });
    await clock.advance(100 * dayMs);
    expect(walk.order).toEqual([]);
    await scrub.start(byPeriod);
    await clock.advance(60_000);
    expect(walk.order).toHaveLength(10);
  });

  test("an idle scrub checks the clock at most once an hour", async () => {
    const { clock, scrub } = open({ items: 0 });
    await settle();
    expect(clock.timers).toBe(1);
    await scrub.pause();
    await clock.advance(3_600_000);
    expect(clock.timers).toBe(0);
  });
});

describe("scrub: rate", () => {
  test("matches the requested rate to within one step", async () => {
    const { walk, clock, scrub } = open({ items: 100, periodMs: 0 });
    await scrub.start({ bytesPerSecond: 4 * mebibyte, restart: false });
    await clock.advance(10_000);
    expect(walk.checked.length).toBeGreaterThanOrEqual(40);
    expect(walk.checked.length).toBeLessThanOrEqual(41);
  });

  test("accumulates short waits for small items instead of skipping them", async () => {
    const { walk, clock, scrub } = open({ items: 200, itemBytes: 1024, periodMs: 0 });
    await scrub.start({ bytesPerSecond: 100 * 1024, restart: false });
    await clock.advance(1000);
    expect(walk.checked.length).toBeGreaterThanOrEqual(99);
    expect(walk.checked.length).toBeLessThanOrEqual(103);
  });

  test("spreads a pass over the period by default, subject to a minimum rate", async () => {
    const itemBytes = 1024 ** 4;
    const { walk, clock, scrub } = open({ items: 14, itemBytes, periodMs: 14 * dayMs });
    await settle();
    expect(scrub.report.bytesPerSecond).toBe(Math.ceil((14 * itemBytes) / (14 * 86_400)));
    await clock.advance(6.5 * dayMs);
    expect(walk.checked).toHaveLength(7);
    expect(open({ items: 1 }).scrub.report.bytesPerSecond).toBe(bytesPerSecondFloor);
  });

  test("applies a requested rate to one pass only", async () => {
    const { clock, scrub } = open({ periodMs: dayMs });
    await scrub.start({ bytesPerSecond: 100 * mebibyte, restart: true });
    expect(scrub.report.bytesPerSecond).toBe(100 * mebibyte);
    await clock.advance(1.5 * dayMs);
    expect(scrub.report.bytesPerSecond).toBe(bytesPerSecondFloor);
  });

  test("slows down, but does not stop, while the node is busy", async () => {
    let busy = true;
    const { walk, clock, scrub } = open({ items: 100, periodMs: 0, isBusy: () => busy });
    await scrub.start(slowly);
    await clock.advance(25_000);
    expect(walk.checked.length).toBeGreaterThanOrEqual(5);
    expect(walk.checked.length).toBeLessThanOrEqual(6);
    busy = false;
    await clock.advance(10_000);
    expect(walk.checked.length).toBeGreaterThanOrEqual(15);
  });
});

describe("scrub: pause and restart", () => {
  test("a pass resumes where the previous process stopped", async () => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    const first = open({ clock, disk });
    await first.scrub.start(slowly);
    await clock.advance(3500);
    await first.scrub.close();
    const second = open({ clock, disk });
    await clock.advance(60_000);
    expect([...first.walk.order, ...second.walk.order]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(second.scrub.report.progress).toMatchObject({ records: 10, bytes: 10 * mebibyte, isUnderWay: false });
  });

  test("a crash repeats only a few seconds of scrubbing", async () => {
    const clock = new VirtualClock();
    const first = open({ items: 60, clock });
    await first.scrub.start(slowly);
    await clock.advance(30_500);
    const second = open({ items: 60, clock, disk: first.disk.crash() });
    await settle();
    expect(second.walk.order[0]).toBeGreaterThanOrEqual(25);
  });

  test("progress is committed rarely, however small the steps", async () => {
    const { clock, disk, scrub } = open({ items: 250, itemBytes: 16 * 1024, periodMs: 0 });
    await scrub.start({ bytesPerSecond: 128 * 1024, restart: false });
    const before = disk.commits;
    await clock.advance(30_000);
    expect(disk.commits - before).toBeLessThanOrEqual(7);
  });

  test("a paused scrub reads nothing until it is started, even after a restart", async () => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    const first = open({ clock, disk });
    await clock.advance(3500);
    expect(await first.scrub.pause()).toMatchObject({ state: "paused" });
    const before = first.walk.order.length;
    await clock.advance(60_000);
    expect(first.walk.order).toHaveLength(before);

    const second = open({ clock, disk: disk.crash() });
    await clock.advance(5 * dayMs);
    expect(second.walk.order).toEqual([]);
    expect(second.scrub.report).toMatchObject({ state: "paused", progress: { records: before } });
    await second.scrub.start(byPeriod);
    await clock.advance(60_000);
    expect([...first.walk.order, ...second.walk.order]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test("concurrent pauses or starts act as one, and each item is still checked once", async () => {
    const { clock, scrub, walk } = open();
    await clock.advance(2500);
    expect(await Promise.all([scrub.pause(), scrub.pause()])).toMatchObject([{ state: "paused" }, { state: "paused" }]);
    await Promise.all([scrub.start(slowly), scrub.start(slowly), scrub.start(slowly)]);
    expect(scrub.report.state).toBe("running");
    await clock.advance(60_000);
    expect(walk.order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test("the restart option starts from the beginning with fresh counts", async () => {
    const { clock, scrub, walk } = open();
    await clock.advance(2500);
    const { progress } = await scrub.start({ bytesPerSecond: 0, restart: true });
    expect(progress.records).toBeLessThanOrEqual(1);
    await clock.advance(60_000);
    expect(walk.order).toEqual([0, 1, 2, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test.each([
    ["one flipped bit is corrected, and the pass continues", 1, [7, 8, 9]],
    ["worse damage discards it, and the pass starts over", 3, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]],
  ])("recovers from a damaged progress row: %s", async (_what, bytes, order) => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    const first = open({ clock, disk });
    await clock.advance(6500);
    await first.scrub.close();
    const table = disk.table("upkeep");
    const [row] = table.rows;
    if (!row) throw new Error("no progress was stored");
    for (let at = 20; at < 20 + bytes; at += 1) row.value[at] = (row.value[at] ?? 0) ^ 1;
    const second = open({ clock, disk });
    await clock.advance(60_000);
    expect(second.walk.order).toEqual(order);
  });
});

test.each([1, bytesPerSecondMin - 1, 0.5, -1, Number.NaN])("a rate of %p is refused", async (bytesPerSecond) => {
  const { scrub } = open();
  await expect(scrub.start({ bytesPerSecond, restart: false })).rejects.toMatchObject({ code: "invalid_argument" });
});

test("a failed step is retried later, and nothing is skipped", async () => {
  const { walk, clock, completed } = open({ items: 3 });
  walk.failures = 2;
  await clock.advance(1000);
  expect(walk.order).toEqual([]);
  await clock.advance(200_000);
  expect(walk.order).toEqual([0, 1, 2]);
  expect(completed).toHaveLength(1);
});

test("the end of a pass is reported once", async () => {
  const { clock, completed } = open();
  await clock.advance(dayMs);
  expect(completed).toHaveLength(1);
});

test("close waits for the running step, which uses the disk", async () => {
  const { walk, clock, scrub } = open();
  await clock.advance(1500);
  let release: () => void = () => undefined;
  walk.gate = new Promise((resolve) => (release = resolve));
  await clock.advance(1000);
  let isClosed = false;
  const closing = scrub.close().then(() => (isClosed = true));
  await settle();
  expect(isClosed).toBe(false);
  release();
  await closing;
  expect(walk.order).toEqual([0, 1, 2]);
});
