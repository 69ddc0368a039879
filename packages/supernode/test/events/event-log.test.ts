import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { nodeId, silentLog } from "@quorumfs/core";
import { type Event, NoticedEvent, Severity } from "@quorumfs/proto";
import { MemoryDisk, settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { EventLog, eventsKept } from "../../src/events/event-log.js";

const all = (): boolean => true;
const node = nodeId(7);

let disk: MemoryDisk;
let clock: VirtualClock;
let log: EventLog;

beforeEach(() => {
  disk = new MemoryDisk();
  clock = new VirtualClock();
  open();
});
afterEach(() => log.close());

function open(): void {
  disk = new MemoryDisk(disk);
  log = new EventLog({ disk, clock, log: silentLog });
}

/** Simulates a crash that loses all unwritten events, and reopens the log. */
async function crash(): Promise<void> {
  disk.fail();
  await log.close();
  open();
}

function kinds(): readonly string[] {
  return log.list({ matches: all, beforeId: 0, limit: 1000 }).events.map(({ kind }) => kind);
}

function messages(): readonly string[] {
  return log.list({ matches: all, beforeId: 0, limit: 1000 }).events.map(({ message }) => message);
}

function noticed(first: number, last: number, kind = "damage.found"): NoticedEvent[] {
  return Array.from({ length: last - first + 1 }, (_, index) => {
    const sequence = first + index;
    return NoticedEvent.fromPartial({
      sequence,
      kind,
      message: `number ${sequence}`,
      severity: Severity.SEVERITY_ERROR,
    });
  });
}

describe("the SuperNode's own events", () => {
  test("are durable before they are visible, and have a severity, a node and fields", async () => {
    log.notice("node.down", "DataNode 3 is down", { node: 3, fields: { zone: "b", away_ms: 5 } });
    expect(log.size).toBe(0);
    await settle();
    await crash();
    const [event] = log.list({ matches: all, beforeId: 0, limit: 10 }).events;
    expect({ ...event, fields: Object.fromEntries(event?.fields ?? []) }).toEqual({
      id: 1,
      atMs: clock.wallMs(),
      kind: "node.down",
      severity: Severity.SEVERITY_ERROR,
      node: 3,
      message: "DataNode 3 is down",
      fields: { zone: "b", away_ms: "5" },
    });
  });

  test("share one commit if they occur in one turn of the event loop", async () => {
    const before = disk.commits;
    for (let count = 0; count < 20; count += 1) log.notice("bucket.created", `bucket ${count}`);
    await settle();
    expect(log.size).toBe(20);
    expect(disk.commits).toBe(before + 1);
  });

  test("get increasing ids across restarts", async () => {
    log.notice("bucket.created", "one");
    await settle();
    await crash();
    log.notice("bucket.created", "two");
    await settle();
    expect(log.list({ matches: all, beforeId: 0, limit: 10 }).events.map(({ id }) => id)).toEqual([2, 1]);
  });

  test("are written when the log is closed", async () => {
    log.notice("bucket.created", "last");
    await log.close();
    open();
    expect(kinds()).toEqual(["bucket.created"]);
  });

  test("are written even if they occur during another write", async () => {
    log.notice("bucket.created", "one");
    for (let turn = 0; turn < 10; turn += 1) {
      await Promise.resolve();
      log.notice("bucket.deleted", `in turn ${turn}`);
    }
    await settle();
    expect(log.size).toBe(11);
  });

  test("are rate-limited, and a later event says how many were dropped", async () => {
    for (let count = 0; count < 1000; count += 1) log.notice("node.suspected", `number ${count}`, { node: 3 });
    await settle();
    expect(log.size).toBe(30);
    expect(log.leftOut).toBe(970);
    await clock.advance(300_000);
    expect(messages()[0]).toBe("970 more events of this kind were not recorded");
    expect(log.size).toBe(31);
  });
});

describe("bounds", () => {
  test("keeps only the newest events, also after a restart", async () => {
    // Use different nodes, to avoid the rate limit.
    const count = eventsKept + 500;
    for (let index = 0; index < count; index += 1) {
      log.notice("node.joined", `number ${index}`, { node: 1 + index });
      if (index % 500 === 499) await settle();
    }
    await settle();
    expect(log.size).toBe(eventsKept);
    expect(disk.table("events").count()).toBe(eventsKept);
    await crash();
    expect(log.size).toBe(eventsKept);
    expect(log.newestId).toBe(count);
    expect(log.list({ matches: all, beforeId: 502, limit: 10 }).events.map(({ id }) => id)).toEqual([501]);
  });

  test("truncates oversized events from a DataNode", async () => {
    const fields = new Map(Array.from({ length: 50 }, (_, index) => [`name-${index}`, "x".repeat(10_000)]));
    const [event] = noticed(1, 1);
    void log.take(node, 1, [{ ...(event ?? NoticedEvent.fromPartial({})), message: "m".repeat(100_000), fields }]);
    await settle();
    const [kept] = log.list({ matches: all, beforeId: 0, limit: 1 }).events;
    expect(kept?.message).toHaveLength(1000);
    expect(kept?.fields.size).toBe(20);
    expect([...(kept?.fields.values() ?? [])].every((value) => value.length === 500)).toBe(true);
  });

  test("skips an event with a malformed kind without blocking the others", async () => {
    void log.take(node, 1, [...noticed(1, 1, "<b>"), ...noticed(2, 2, "from-a.newer-version")]);
    await settle();
    expect(kinds()).toEqual(["from-a.newer-version"]);
    expect(log.through(node, 1)).toBe(2);
  });
});

describe("events of DataNodes", () => {
  test("are acknowledged when they are durable", async () => {
    const taken = log.take(node, 1, noticed(1, 3));
    expect(log.through(node, 1)).toBe(0);
    await taken;
    expect(log.through(node, 1)).toBe(3);
    expect(messages()).toEqual(["number 3", "number 2", "number 1"]);
  });

  test("are written once, however often they are resent", async () => {
    await log.take(node, 1, noticed(1, 3));
    expect(log.take(node, 1, noticed(1, 3))).toBeUndefined();
    await log.take(node, 1, noticed(2, 5));
    expect(messages()).toEqual(["number 5", "number 4", "number 3", "number 2", "number 1"]);
  });

  test("report how many earlier events the node had to drop", async () => {
    await log.take(node, 1, noticed(1, 2));
    await log.take(node, 1, noticed(10, 11));
    const { events } = log.list({ matches: all, beforeId: 0, limit: 10 });
    expect(events.map(({ fields }) => fields.get("missed_before"))).toEqual([undefined, "7", undefined, undefined]);
  });

  test("are not duplicated when they are resent after a restart of the SuperNode", async () => {
    await log.take(node, 1, noticed(1, 3));
    await crash();
    expect(log.through(node, 1)).toBe(3);
    await log.take(node, 1, noticed(1, 4));
    expect(messages()).toEqual(["number 4", "number 3", "number 2", "number 1"]);
  });

  test("are not acknowledged if a crash loses them, and are accepted when they are resent", async () => {
    void log.take(node, 1, noticed(1, 3));
    await crash();
    expect(log.through(node, 1)).toBe(0);
    await log.take(node, 1, noticed(1, 3));
    expect(messages()).toHaveLength(3);
  });

  test("are numbered from 1 in each incarnation", async () => {
    await log.take(node, 1, noticed(1, 3));
    expect(log.through(node, 2)).toBe(0);
    await log.take(node, 2, noticed(1, 1));
    expect(messages()).toEqual(["number 1", "number 3", "number 2", "number 1"]);
    expect(log.through(node, 2)).toBe(1);
  });

  test("are accepted on a resend if the queue was full the first time", async () => {
    const many = noticed(1, 1200).map((event, index) => ({ ...event, kind: `kind.${"abcdefghij"[index % 10] ?? ""}` }));
    const nodes = Array.from({ length: 10 }, (_, index) => nodeId(index + 1));
    for (const one of nodes) void log.take(one, 1, many.slice(0, 200));
    await settle();
    for (const one of nodes) void log.take(one, 1, many.slice(0, 200));
    await settle();
    expect(nodes.map((one) => log.through(one, 1))).toEqual(nodes.map(() => 200));
    expect(log.size).toBe(2000);
  });
});

describe("a node's last reported health", () => {
  test("is stored with the event, and deleted with the node", async () => {
    expect(log.reportedHealth(node)).toBe("up");
    log.notice("node.down", "gone", { node });
    log.setReportedHealth(node, "down");
    await settle();
    await crash();
    expect(log.reportedHealth(node)).toBe("down");
    log.forget(node);
    await settle();
    await crash();
    expect(log.reportedHealth(node)).toBe("up");
    expect(disk.table("event-trails").count()).toBe(0);
  });
});

describe("reading", () => {
  beforeEach(async () => {
    for (let index = 1; index <= 9; index += 1) {
      log.notice(index % 3 === 0 ? "node.down" : "bucket.created", `number ${index}`, { node: index % 2 });
    }
    await settle();
  });
  const isDown = ({ kind }: Event): boolean => kind === "node.down";

  test("list() returns pages, newest first", () => {
    expect(log.list({ matches: all, beforeId: 0, limit: 4 })).toMatchObject({
      events: [9, 8, 7, 6].map(withId),
      more: true,
    });
    expect(log.list({ matches: all, beforeId: 6, limit: 5 })).toMatchObject({
      events: [5, 4, 3, 2, 1].map(withId),
      more: false,
    });
    expect(log.list({ matches: isDown, beforeId: 9, limit: 1 })).toMatchObject({ events: [withId(6)], more: true });
  });

  test("after() returns the events that follow an id, oldest first", () => {
    expect(log.after(0, { matches: isDown, limit: 2 })).toMatchObject({ events: [3, 6].map(withId), through: 6 });
    expect(log.after(6, { matches: isDown, limit: 2 })).toMatchObject({ events: [withId(9)], through: 9 });
    expect(log.after(9, { matches: all, limit: 2 })).toEqual({ events: [], through: 9 });
  });

  test("skips a damaged row, and does not reuse any id", async () => {
    await log.close();
    const table = disk.table("events");
    const key = table.rows.at(-2)?.key ?? new Uint8Array();
    await disk.commit([{ table, key, value: new Uint8Array(40).fill(7) }]);
    open();
    expect(log.size).toBe(8);
    expect(log.newestId).toBe(9);
  });
});

function withId(id: number): { readonly id: number } {
  return { id };
}
