import { describe, expect, test } from "@jest/globals";
import { type Clock, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Lifetime } from "../../src/transfer/lifetime.js";
import { ChunkBuffer } from "../../src/transfer/write/buffers.js";
import { StagedChunk, type SpillFile, Staging } from "../../src/transfer/write/staging.js";
import { pattern } from "../fakes/pattern.js";

const mebibyte = 1024 * 1024;
const content = pattern(3 * mebibyte);
const fragmentBytes = 250_001;
/** So many uploads need more than the 64 MiB that they may take together. */
const crowd = 24;
/** Buffers that are used again, because fresh memory costs more than all else here. */
const targets: Buffer[] = [];

/** How long a source needs for its next fragment. */
type PauseMs = number | (() => number);

/** @param lateMs how long a busy event loop delays the timers of the staging area */
function stagingFor(isSizeKnown: boolean, lateMs = 0) {
  const clock = new VirtualClock();
  const pause = (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve));
  const seen = { files: 0, openFiles: 0, peakBytes: 0 };
  const disk = { isFull: false };
  const newSpillFile = (): SpillFile => {
    const stored: Buffer[] = [];
    seen.files += 1;
    seen.openFiles += 1;
    return {
      append: async (fragments) => {
        await pause(70);
        if (disk.isFull) throw new Error("the disk is full");
        stored.push(Buffer.concat(fragments));
      },
      readInto: async (target) => {
        let at = 0;
        for (const fragment of stored) at += fragment.copy(target, at);
      },
      close: () => void (seen.openFiles -= 1),
    };
  };
  const lateClock = {
    nowMs: () => clock.nowMs(),
    after: (ms: number, action: () => void) => clock.after(ms + lateMs, action),
  } as Clock;
  const staging = new Staging({ clock: lateClock, log: silentLog, newSpillFile });
  const upload = async (index: number, pauseMs: PauseMs, lifetime: Lifetime): Promise<void> => {
    const bytes = content.subarray(index);
    const chunk = new StagedChunk(staging, { lifetime, timeoutMs: 30_000 }, isSizeKnown ? bytes.length : undefined);
    try {
      for (let at = 0; at < bytes.length; at += fragmentBytes) {
        await chunk.append(bytes.subarray(at, at + fragmentBytes));
        seen.peakBytes = Math.max(seen.peakBytes, staging.takenBytes);
        await lifetime.race(pause(typeof pauseMs === "number" ? pauseMs : pauseMs()));
      }
      const memory = targets.pop() ?? Buffer.alloc(content.length);
      const target = memory.subarray(0, chunk.size).fill(0);
      await chunk.moveTo(target);
      expect(target.equals(bytes)).toBe(true);
      targets.push(memory);
    } finally {
      chunk.close();
    }
  };
  const uploads = (count: number, pauseMs: PauseMs, lifetime = new Lifetime()) =>
    Promise.all(Array.from({ length: count }, (_, index) => upload(index, pauseMs, lifetime)));
  return { clock, staging, seen, disk, uploads };
}

describe.each([true, false])("with a known size: %s", (isSizeKnown) => {
  const setUp = (lateMs = 0) => stagingFor(isSizeKnown, lateMs);

  test("fast sources take turns in bounded memory, and never touch the disk", async () => {
    const { clock, seen, uploads } = setUp();
    await clock.settle(uploads(crowd, 1));
    expect(seen.files).toBe(0);
    expect(seen.peakBytes).toBeLessThan(64 * mebibyte);
  });

  test("sources that deliver in every turn of a busy event loop are not taken for slow", async () => {
    const { clock, seen, uploads } = setUp(100);
    await clock.settle(uploads(crowd, 100));
    expect(seen.files).toBe(0);
    expect(seen.peakBytes).toBeLessThan(64 * mebibyte);
  });

  test("sources that share a fast link are not taken for slow", async () => {
    const { clock, seen, uploads } = setUp();
    // 60 MiB/s in all, so that sixteen need 800 ms for their chunks.
    let freeAtMs = 0;
    const pauseMs = () => (freeAtMs = Math.max(freeAtMs, clock.nowMs()) + 4) - clock.nowMs();
    await clock.settle(uploads(16, pauseMs));
    await clock.settle(uploads(crowd, pauseMs));
    expect(seen.files).toBe(0);
    expect(seen.peakBytes).toBeLessThan(64 * mebibyte);
  });

  test("a chunk that is complete does not count as slow while it waits to be sent", async () => {
    const { clock, staging, seen, uploads } = setUp();
    const chunk = new StagedChunk(staging, { lifetime: new Lifetime(), timeoutMs: 30_000 });
    await chunk.append(content);
    await clock.advance(1000);
    chunk.markComplete();
    await clock.settle(uploads(20, 1));
    expect(seen.files).toBe(0);
  });

  test.each([100, 1000])("sources that pause for %i ms are spilled, and get their bytes back", async (pauseMs) => {
    const { clock, staging, seen, uploads } = setUp();
    await clock.settle(uploads(crowd, pauseMs));
    await clock.quiet();
    expect(seen.files).toBeGreaterThan(0);
    expect(seen.peakBytes).toBeLessThan(64 * mebibyte);
    expect([seen.openFiles, staging.takenBytes]).toEqual([0, 0]);
  });

  test("a fast source does not wait among slow ones, and cancelled ones leave nothing behind", async () => {
    const { clock, staging, seen, uploads } = setUp();
    const lifetime = new Lifetime();
    const slow = uploads(crowd, 1000, lifetime).catch(() => undefined);
    await clock.advance(8900);
    await clock.settle(uploads(1, 0));
    expect(clock.nowMs()).toBe(8900);
    lifetime.end(new Error("cancelled"));
    await slow;
    await clock.advance(1000);
    expect([seen.openFiles, staging.takenBytes]).toEqual([0, 0]);
  });

  test("nothing is lost while the disk is full for a while", async () => {
    const { clock, disk, uploads } = setUp();
    disk.isFull = true;
    clock.after(7000, () => (disk.isFull = false));
    await expect(clock.settle(uploads(30, 1000))).resolves.toHaveLength(30);
  });

  test("an upload that finds room neither in memory nor on disk fails after its timeout", async () => {
    const { clock, disk, uploads } = setUp();
    disk.isFull = true;
    await expect(clock.settle(uploads(200, 60_000))).rejects.toMatchObject({ code: "resource_exhausted" });
    expect(clock.nowMs()).toBe(30_000);
  });
});

test("a chunk of known size is sent from the memory in which it arrived", async () => {
  const { staging } = stagingFor(true);
  const chunk = new StagedChunk(staging, { lifetime: new Lifetime(), timeoutMs: 30_000 }, content.length);
  await chunk.append(content);
  const buffer = new ChunkBuffer(content.length);
  const own = buffer.bytes;
  await chunk.fill(buffer);
  expect(buffer.bytes.buffer === own.buffer && buffer.bytes.byteOffset === own.byteOffset).toBe(false);
  expect(Buffer.compare(buffer.bytes, content)).toBe(0);
  expect(staging.takenBytes).toBe(0);
});

test("sources that have reserved memory and then stall delay nobody, and keep their bytes", async () => {
  const { clock, staging, seen, uploads } = stagingFor(true);
  const scope = { lifetime: new Lifetime(), timeoutMs: 30_000 };
  const stalled = Array.from({ length: 20 }, () => new StagedChunk(staging, scope, 4 * mebibyte));
  for (const [index, chunk] of stalled.entries()) await chunk.append(Buffer.of(index));
  await clock.settle(uploads(14, 0));
  expect([clock.nowMs(), seen.files]).toEqual([0, 0]);
  const bytes = Buffer.alloc(stalled.length);
  for (const [index, chunk] of stalled.entries()) await chunk.moveTo(bytes.subarray(index));
  expect([...bytes]).toEqual([...stalled.keys()]);
  expect(staging.takenBytes).toBe(0);
});
