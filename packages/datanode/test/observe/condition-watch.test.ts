import { beforeEach, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { SyncState, SyncStatus } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { ConditionWatch } from "../../src/observe/condition-watch.js";
import { EventOutbox } from "../../src/observe/event-outbox.js";
import { OperationMeter } from "../../src/observe/operation-meter.js";

let clock: VirtualClock;
let events: EventOutbox;
let meter: OperationMeter;
let isFull: boolean;
let sync: SyncStatus;
let watch: ConditionWatch;

beforeEach(() => {
  clock = new VirtualClock();
  events = new EventOutbox({ clock, log: silentLog });
  meter = new OperationMeter();
  isFull = false;
  sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_IN_SYNC });
  watch = new ConditionWatch({ events, meter, isFull: () => isFull, sync: () => sync, clock });
  watch.start();
});

/** The events since the last call. */
function newEvents(): readonly string[] {
  const due = events.due();
  events.delivered(due.at(-1)?.sequence ?? 0);
  return due.map(({ kind, message }) => `${kind}: ${message}`);
}

function refuse(count: number): void {
  const refused = { kind: "get", bucket: "files", outcome: "refused", ms: 0, bytesRead: 0, bytesWritten: 0 } as const;
  for (let index = 0; index < count; index += 1) meter.ended(refused);
}

describe("overload events", () => {
  test("a minute of overload emits one event at its start and one at its end", async () => {
    for (let second = 0; second < 60; second += 1) {
      refuse(1000);
      await clock.advance(1000);
    }
    expect(newEvents()).toEqual(["overload.refusing: overloaded: 1000 requests refused in the last second"]);
    await clock.advance(60_000);
    expect(newEvents()).toEqual(["overload.over: no longer overloaded; 60000 requests were refused in 60.0 s"]);
  });

  test("overload with pauses of a few seconds counts as one episode", async () => {
    for (let round = 0; round < 10; round += 1) {
      refuse(100);
      await clock.advance(10_000);
    }
    expect(newEvents()).toHaveLength(1);
  });

  test("occasional refusals emit no event", async () => {
    for (let second = 0; second < 100; second += 1) {
      refuse(3);
      await clock.advance(1000);
    }
    expect(newEvents()).toEqual([]);
  });
});

describe("disk space events", () => {
  test("a full disk is reported at once, and free space only after it has lasted a while", async () => {
    isFull = true;
    await clock.advance(1000);
    expect(newEvents()).toEqual(["node.full: the disk is nearly full; accepting no new content"]);
    for (let round = 0; round < 10; round += 1) {
      isFull = round % 2 === 0;
      await clock.advance(5000);
    }
    expect(newEvents()).toEqual([]);
    await clock.advance(15_000);
    expect(newEvents()).toEqual(["node.has-room: the disk has space again; accepting new content"]);
  });
});

describe("damage events", () => {
  test("the first damage is reported within a second, and a burst that follows is reported as one total", async () => {
    watch.found("record", "a/b of bucket number 1");
    await clock.advance(1000);
    expect(newEvents()).toEqual(["damage.found: a record was found damaged: a/b of bucket number 1"]);
    for (let index = 0; index < 4000; index += 1) {
      watch.found("record", `file-${index}`);
      watch.repaired("record", `file-${index}`);
    }
    await clock.advance(1000);
    expect(newEvents()).toEqual(["damage.repaired: 4000 records were repaired: file-0, and others"]);
    await clock.advance(60_000);
    expect(newEvents()).toEqual(["damage.found: 4000 records were found damaged: file-0, and others"]);
  });

  test("records and chunks are reported separately", async () => {
    watch.found("record", "a");
    watch.found("chunk", "chunk 3 of a");
    await clock.advance(1000);
    expect(newEvents()).toHaveLength(2);
  });
});

describe("catch-up events", () => {
  test("a catch-up emits a start event, and an end event with the amount fetched", async () => {
    watch.fetching();
    sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_CATCHING_UP, behindRecords: 500, behindBytes: 1e6 });
    await clock.advance(3000);
    watch.fetched(500);
    sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_IN_SYNC });
    await clock.advance(1000);
    expect(newEvents()).toEqual([
      "repair.started: catching up: 500 records to fetch from other replicas",
      "repair.completed: back in sync; fetched 500 records in 4.0 s",
    ]);
  });

  test("a catch-up that ends between two checks is still reported", async () => {
    watch.fetching();
    watch.fetched(3);
    await clock.advance(1000);
    expect(newEvents().map((text) => text.split(":")[0])).toEqual(["repair.started", "repair.completed"]);
  });

  test("fetching from several replicas in turn counts as one repair", async () => {
    for (let replica = 0; replica < 3; replica += 1) {
      sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_CATCHING_UP, behindRecords: 10 });
      watch.fetching();
      await clock.advance(2000);
      watch.fetched(10);
      sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_COMPARING });
      await clock.advance(2000);
    }
    sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_IN_SYNC });
    await clock.advance(1000);
    const messages = newEvents();
    expect(messages).toHaveLength(2);
    expect(messages[1]).toContain("fetched 30 records");
  });

  test("fetching only chunks also counts as a repair", async () => {
    sync = SyncStatus.fromPartial({ state: SyncState.SYNC_STATE_CATCHING_UP, behindChunks: 7 });
    await clock.advance(1000);
    expect(newEvents()).toEqual(["repair.started: catching up: 0 records and 7 chunks to fetch from other replicas"]);
  });
});

test("nothing is checked after close", async () => {
  watch.close();
  isFull = true;
  await clock.advance(10_000);
  expect(newEvents()).toEqual([]);
});
