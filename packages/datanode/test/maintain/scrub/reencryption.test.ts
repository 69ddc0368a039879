import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import type { Rewritable } from "@quorumfs/storage";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import { startReencryption } from "../../../src/maintain/scrub/reencryption.js";
import { StoreMeter } from "../../../src/observe/store-meter.js";

const mebibyte = 2 ** 20;

/** A store that needs this many steps; `failingStep` fails once. */
function storeOf(steps: number, failingStep?: number): Rewritable & { done: number } {
  let hasFailed = false;
  const store = {
    done: 0,
    rewriteSome: async () => {
      if (store.done === failingStep && !hasFailed) {
        hasFailed = true;
        throw new QuorumError({ code: "resource_exhausted", message: "the disk is full" });
      }
      if (store.done === steps) return undefined;
      store.done += 1;
      return { bytes: 8 * mebibyte, share: store.done / steps };
    },
  };
  return store;
}

let jobs: Jobs;

function portsOf(clock: VirtualClock) {
  jobs = new Jobs({ clock, log: silentLog });
  return { clock, log: silentLog, jobs, node: { lostChunks: 0 } };
}

function keyRing(isComplete = false) {
  const ring = { isComplete, completed: 0, complete: () => void (ring.completed += 1), plainStores: () => [] };
  return ring;
}

test("encrypts older records, then chunks, at 32 MiB a second, and retries after a failure", async () => {
  const clock = new VirtualClock();
  const [records, chunks, ring, meter] = [storeOf(4), storeOf(8, 4), keyRing(), new StoreMeter()];
  startReencryption({ records, chunks, keyRing: ring, meter, ...portsOf(clock) });
  await clock.advance(900);
  expect([records.done, chunks.done]).toEqual([4, 0]);
  expect(meter.encrypted).toEqual({ records: 1, chunks: 0 });
  await clock.advance(1400);
  expect([chunks.done, ring.completed]).toEqual([4, 0]);
  expect(meter.encrypted).toEqual({ records: 1, chunks: 0.5 });
  await clock.advance(62_000);
  expect([chunks.done, ring.completed]).toEqual([8, 1]);
  expect(meter.encrypted).toEqual({ records: 1, chunks: 1 });
  await jobs.close();
});

test("no chunk is rewritten while the disk's reserve is in use", async () => {
  const clock = new VirtualClock();
  const [chunks, ring, room] = [storeOf(2), keyRing(), { isReserveInUse: true }];
  const stores = { records: storeOf(0), chunks, keyRing: ring, meter: new StoreMeter() };
  startReencryption({ ...stores, ...portsOf(clock), node: { lostChunks: 0, room } });
  await clock.advance(10_000);
  expect([chunks.done, ring.completed]).toEqual([0, 0]);
  room.isReserveInUse = false;
  await clock.advance(120_000);
  expect([chunks.done, ring.completed]).toEqual([2, 1]);
  await jobs.close();
});

test("a node closed during re-encryption keeps the keys that it still needs", async () => {
  const clock = new VirtualClock();
  const ring = keyRing();
  const records = storeOf(4);
  startReencryption({
    records,
    chunks: storeOf(0),
    keyRing: ring,
    meter: new StoreMeter(),
    ...portsOf(clock),
  });
  await settle();
  await jobs.close();
  expect(records.done).toBeLessThan(4);
  expect(ring.completed).toBe(0);
});

test("the old keys stay while chunk files are missing, since their volume may return", async () => {
  const clock = new VirtualClock();
  const [store, ring, node] = [storeOf(0), keyRing(), { lostChunks: 2 }];
  const stores = { records: store, chunks: store };
  startReencryption({ ...stores, keyRing: ring, meter: new StoreMeter(), ...portsOf(clock), node });
  await clock.advance(61_000);
  expect(ring.completed).toBe(0);
  node.lostChunks = 0;
  await clock.advance(61_000);
  expect(ring.completed).toBe(1);
  await jobs.close();
});

test("scans nothing if all data is already encrypted", async () => {
  const [records, meter] = [storeOf(4), new StoreMeter()];
  const clock = new VirtualClock();
  startReencryption({
    records,
    chunks: records,
    keyRing: keyRing(true),
    meter,
    ...portsOf(clock),
  });
  await clock.advance(10_000);
  expect(records.done).toBe(0);
  expect(meter.encrypted).toEqual({ records: 1, chunks: 1 });
  await jobs.close();
});
