import { expect, test } from "@jest/globals";
import { SyncStatus } from "@quorumfs/proto";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { Admission, Caller } from "../../../src/serve/admission/admission.js";
import { LoadMeter } from "../../../src/serve/admission/load-meter.js";
import { openReplica } from "../../vote/replica/fixture.js";

const usage = { chunks: 3, bytes: 400, reclaimableBytes: 20, uploadingBytes: 10 };
const damage = { recordsDamaged: 1, recordsRepaired: 0, chunksDamaged: 2, chunksRepaired: 2 };
const sync = SyncStatus.fromPartial({ behindRecords: 7 });

function subject() {
  const clock = new VirtualClock();
  const admission = new Admission({ operationsMax: 100, contentBytesMax: 1000 }, clock);
  const disk = new MemoryDisk();
  const process = { eventLoopDelayMs: 1, cpuFraction: 0.25, residentBytes: 5 };
  const { replica } = openReplica(disk);
  const store = { usage: () => usage, room: { isFull: true } };
  const ports = { disk, clock, probe: { sample: () => ({ ...process }) } };
  const counts = { damage: () => damage, sync: () => sync };
  const transfers = { bytesRead: 0, bytesWritten: 0 };
  const meter = new LoadMeter({ admission, transfers, replica, chunks: store, ...counts, ...ports });
  return { meter, admission, process, transfers, clock };
}

test("a load sample reports storage use and damage", () => {
  expect(subject().meter.sample()).toMatchObject({
    cpuFraction: 0.25,
    records: 0,
    chunks: 3,
    chunkBytes: 400,
    reclaimableBytes: 20,
    uploadingBytes: 10,
    full: true,
    damage,
    sync,
  });
});

test("the node is busy when operations queue up", () => {
  const { meter, admission } = subject();
  expect(meter.isBusy).toBe(false);
  const visit = { kind: "read", contentBytes: 0, caller: new Caller(), atMs: 0 } as const;
  for (let count = 0; count < 32; count += 1) admission.enter({ ...visit });
  expect(meter.isBusy).toBe(true);
  admission.leave(visit);
  expect(meter.isBusy).toBe(false);
});

test("lag does not make a node busy that has had no client for five seconds", async () => {
  const { meter, process, transfers, clock } = subject();
  process.eventLoopDelayMs = 25;
  transfers.bytesWritten = 1;
  meter.sample();
  await clock.advance(5000);
  meter.sample();
  expect(meter.isBusy).toBe(false);
});

test("the node is busy when the last sample showed event loop lag", () => {
  const { meter, process, transfers } = subject();
  process.eventLoopDelayMs = 25;
  transfers.bytesRead = 1;
  expect(meter.isBusy).toBe(false);
  meter.sample();
  expect(meter.isBusy).toBe(true);
  process.eventLoopDelayMs = 3;
  meter.sample();
  expect(meter.isBusy).toBe(false);
});

test("the node remembers for ten seconds that it was busy, unless that was a single lag", async () => {
  const { meter, process, transfers, clock } = subject();
  expect(meter.wasBusy).toBe(false);
  process.eventLoopDelayMs = 25;
  transfers.bytesRead = 1;
  meter.sample();
  expect(meter.wasBusy).toBe(false);
  meter.sample();
  meter.sample();
  process.eventLoopDelayMs = 3;
  await clock.advance(9000);
  meter.sample();
  expect([meter.isBusy, meter.wasBusy]).toEqual([false, true]);
  await clock.advance(1000);
  expect(meter.wasBusy).toBe(false);
});
